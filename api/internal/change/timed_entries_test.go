package change

import (
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestTheUseOfAListShowsWhomItRefuses(t *testing.T) {
	const member = `when = in_list(client, "l")` + "\n"
	for use, want := range map[string][2]refusedClients{
		`allow = "l"`: {{others: true}, {}},
		`deny = "l"`:  {{members: true}, {}},
		"route \"r\" {\n" + member + "respond { status = 403 }\n}": {{members: true}, {}},
		"route \"r\" {\n" + member + "respond { status = 200 }\n}": {{}, {others: true}},
		"rule \"r\" {\n" + member + "limit = \"slow\"\n}":          {{}, {members: true}},
	} {
		text := "list \"l\" { cidrs = [\"192.0.2.9\"] }\nlimit \"slow\" { rate = \"1/s\" }\n" +
			"site \"http://a.test\" {\nservers = \"192.0.2.1:80\"\n" + use + "\n}\n"
		c, found := config.Parse("edge.hcl", []byte(text))
		if c == nil {
			t.Fatal(found)
		}
		if outright, hinted := refusedBy(c, "l"); [2]refusedClients{outright, hinted} != want {
			t.Errorf("%s: got %+v and %+v, want %+v", use, outright, hinted, want)
		}
	}
}
