package discovery

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestAListAdmitsOrBansInATCPRouteWithoutADefault(t *testing.T) {
	for lines, want := range map[string][2]bool{
		`when = in_list(client, "l");}`:               {true, false},
		`when = !in_list(client, "l");}`:              {false, true},
		`when = in_list(client, "l");};backend = "b"`: {false, false},
	} {
		text := `list "l" { url = "https://lists.example.com/" };backend "b" { servers = "192.0.2.1:1" }
			frontend "f" {;bind = "0.0.0.0";tcp = 1;route "r" {;backend = "b";` + lines + `;}`
		c, problems := config.Parse("edge.hcl", []byte(strings.ReplaceAll(text, ";", "\n")))
		if c == nil {
			t.Fatal(problems)
		}
		if use := useOf(c, "l"); [2]bool{(use.allows || use.trusts), use.bans} != want {
			t.Errorf("%s: got %+v", lines, use)
		}
	}
}
