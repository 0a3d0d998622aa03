package haproxy

import (
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// haproxy cannot ask Redis Sentinels. So files have a backend for each Redis server, whose servers
// are the Sentinels and are up while they name it. A `use-server` then counts them.

var (
	countsVotes  = draft.Pattern(`^use-server (\S+) if (?:\{ srv_is_up\((?:\S+/)?(\S+)\) \} )?\{ nbsrv\((\S+)\) (ge|gt) (\d+) \}$`)
	asksSentinel = draft.Pattern(`(?i)^sentinel get-master-addr-by-name (\S+)\r?\n$`)
)

// followsSentinels adds `sentinels` to a check of the Redis primary, if that replaces all
// `use-server` rules of the backend.
func (t *site) followsSentinels(check *draft.Block, servers []*server) bool {
	if len(t.chosen) != len(servers) || check == nil || check.Name != "redis" ||
		!slices.ContainsFunc(check.Items, func(i draft.Item) bool { return i.Value == `"primary"` }) {
		return false
	}
	var common *draft.Block
	var voters, chosen []string
	for _, l := range t.chosen {
		m := countsVotes().FindStringSubmatch(strings.Join(l.words, " "))
		i := slices.IndexFunc(servers, func(s *server) bool { return s.name == l.word(1) })
		if m == nil || i < 0 || m[2] != "" && m[2] != m[1] || t.r.sites[m[3]] == nil || slices.Contains(chosen, m[1]) {
			return false
		}
		votes, _ := number(m[5])
		if m[4] == "gt" {
			votes++
		}
		b := t.r.sites[m[3]].sentinels(servers[i], votes)
		if b == nil || common != nil && b.Text() != common.Text() {
			return false
		}
		common, voters, chosen = b, append(voters, m[3]), append(chosen, m[1])
	}
	bearPauses(check, servers[0])
	check.Add(common)
	t.r.replaced = append(t.r.replaced, voters...)
	t.r.note(t.chosen[0], draft.Changed, "the check asks the Sentinels itself. While no majority names a primary, no server gets clients; haproxy then uses all that call themselves primary", "")
	return true
}

// sentinels returns the block for a backend whose check passes while a Sentinel names that primary.
// It returns nil for any other backend, and if the votes are not a majority.
func (t *site) sentinels(primary *server, votes int) *draft.Block {
	b, named := &draft.Block{Kind: "sentinels"}, false
	host, port, _ := net.SplitHostPort(primary.address)
	servers, steps := t.serversOf(), t.steps()
	if t.asks.word(1) != "tcp-check" || votes != len(servers)/2+1 {
		return nil
	}
	connections := t.connections(steps, servers)
	for _, s := range steps {
		send, expect, plain := s.plain()
		words, m := strings.Fields(send), asksSentinel().FindStringSubmatch(send)
		switch {
		case !plain:
			return nil
		case m != nil && !named && expect != "" && (expect == host || expect == port):
			b.Set("name", draft.Quote(m[1]))
			named = true
		case !slices.ContainsFunc(redisSteps[:2], func(r [2]*regexp.Regexp) bool { return r[0].MatchString(send) && r[1].MatchString(expect) }):
			return nil
		case strings.EqualFold(words[0], "AUTH"):
			t.redisLogin(b, s.send)
		}
	}
	var addresses []string
	for _, s := range servers {
		address, _ := t.at(s)
		if addresses = append(addresses, address); !s.checked || s.checkAt != "" || s.backup || s.size > 0 {
			return nil
		}
	}
	if c := connections[0]; !named || len(connections) > 1 || c != (connection{secure: c.secure}) {
		return nil
	}
	b.Set("addresses", draft.List(addresses))
	if connections[0].secure != connectionOf(primary).secure {
		b.Set("tls", strconv.FormatBool(connections[0].secure))
	}
	return b
}
