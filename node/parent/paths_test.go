package parent

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/testkit/need"
)

// Each path here begins with the request that it needs.
func TestEveryPathOfBothFilesIsListedOnce(t *testing.T) {
	node, found := config.ParseNode("node.hcl", []byte(`
members       = ["192.0.2.1"]
secret_file   = "/read/secret"
configuration = "/read/edge"
certificate "a" {
  chain = "/read/chain"
  key   = "/read/key"
}
secret "b" { file = "/read/password" }
hook "c" {
  on      = ["held"]
  command = ["/run/hook"]
}
check "d" { command = ["/run/check"] }
check "e" { tcp = "127.0.0.1:1" }
script "f" { command = ["/run/script"] }
`))
	if node == nil {
		t.Fatal(found)
	}
	source := &config.Source{Address: "https://example.com/"}
	source.Access.TokenFile, source.Access.CAFile = "/read/token", "/read/ca"
	conf := &config.Config{
		Log: &config.Log{To: "/append/log"}, GeoIP: &config.GeoIP{File: "/read/geo"},
		Lists: []*config.List{{}, {Source: &config.Source{Address: "/read/list"}}},
		Frontends: []*config.Frontend{{
			Pages:  []*config.Page{{File: "/read/page"}, {File: "/read/./page"}, {File: "/dev/stdout"}},
			Routes: []*config.Route{{Pages: []*config.Page{{File: "/read/route"}}}},
		}},
		Backends: []*config.Backend{
			{Files: &config.Files{Root: "/www", Links: []string{"/linked"}}},
			{FastCGI: &config.FastCGI{Root: "/php"}, Servers: []*config.Server{{Socket: "/socket"}, {Source: source}}},
		},
	}
	var got []string
	for _, p := range Paths(node, conf) {
		got = append(got, strings.TrimPrefix(p.Name, "/"+string(p.op)+"/"))
	}
	want := strings.Fields("secret edge chain key password hook check script log geo list page route /www /linked /php /socket token ca")
	if !slices.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func TestANewPathCountsAtOnceUnlessTheAgentCouldHaveAddedIt(t *testing.T) {
	r := newRig(t)
	read := func(name string) error {
		reply, err := r.client.Run(t.Context(), privsep.Request{Op: privsep.OpRead, Name: r.at(name)})
		privsep.Close(reply.Files...)
		return err
	}
	r.must(read("tokens/a"), os.Chmod(r.NodeFile, 0o666))
	r.write("node.hcl", strings.Replace(nodeText, "DIR/tokens", "DIR/tokens2", 1))
	if err := read("tokens2/a"); !strings.Contains(fmt.Sprint(err), "read_paths") {
		t.Errorf("got %v, want a refusal that names read_paths", err)
	}
	r.must(os.Chmod(r.NodeFile, 0o600), read("tokens2/a"), read("tokens/a"), read("node.hcl"))
}

func TestASwitchIsRefusedOnlyForWhatWorksAsRoot(t *testing.T) {
	need.OtherUser(t)
	r := newRig(t)
	r.Binary, r.node.Scripts = "/bin/true", nil
	r.write("foreign", "")
	r.write("public", "")
	r.write("data/own", "")
	r.must(os.Chown(r.at("foreign"), 12345, 12345), os.Chmod(r.at("public"), 0o644))
	for name, refusals := range map[string]int{"other": 1, "sites/notes": 1, "tokens/detour": 1, "tokens/a": 0, "foreign": 0, "public": 0, "data/own": 0} {
		conf := &config.Config{GeoIP: &config.GeoIP{File: r.at(name)}}
		err := CheckSwitch(r.Options, r.node, conf, conf, nil)
		if (err != nil) != (refusals > 0) || strings.Count(fmt.Sprint(err), r.at(name)+":") != refusals {
			t.Errorf("%s: got %v, want %d refusals", name, err, refusals)
		}
	}
}
