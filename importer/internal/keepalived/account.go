package keepalived

import (
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// Account is as whom a program runs. An empty user is root, and an empty group that of the user.
type Account struct{ User, Group string }

// defaultUser runs keepalived's scripts if the host has such a user.
const defaultUser = "keepalived_script"

// accountOf returns the account that the words of n name from that index on, or else the default
// of the host.
func (r *reader) accountOf(h *host, n node, at int) Account {
	if n.word(at) == "" {
		n, _ = h.global.find("script_user")
		at = 1
	}
	a := Account{n.word(at), n.word(at + 1)}
	if a.User == "" {
		users, _ := r.opts.Read("/etc/passwd") // Without the file, the user is unknown.
		if strings.Contains("\n"+string(users), "\n"+defaultUser+":") {
			a.User = defaultUser
		}
	}
	if a.User == "root" && a.Group == "root" {
		a.Group = ""
	}
	if a.User == "root" {
		a.User = ""
	}
	return a
}

// write has the program of b run as a.
func (a Account) write(b *draft.Block) {
	if a.User != "" {
		b.Set("user", draft.Quote(a.User))
	}
	if a.Group != "" {
		b.Set("group", draft.Quote(a.Group))
	}
}
