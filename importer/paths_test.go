package importer

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

func TestNodeFilePermitsEachLogAndEachPrivateFile(t *testing.T) {
	const nginx = "server {\nlisten 80;\naccess_log /var/log/web/a.log;\naccess_log /var/log/skein/b.log;\nreturn 204;\n}"
	const haproxy = "listen l\nmode http\nbind :81\nserver a 192.0.2.1:80\nerrorfile 500 /open/page\n" +
		"errorfile 502 /open/private\nerrorfile 503 /private/page\nerrorfile 504 /missing\n"
	modes := map[string]fs.FileMode{"/": 0o755, "/open": 0o711, "/open/page": 0o644, "/open/private": 0o640, "/private": 0o754, "/private/page": 0o644}
	const read, write = `read_paths = ["/missing", "/open/private", "/private/page"]`, `write_paths = ["/var/log/web/a.log"]`
	for _, opts := range []Options{{}, {Node: true}, {Node: true, Sites: true}} {
		opts.Read, opts.Glob = func(string) ([]byte, error) { return nil, os.ErrNotExist }, nothing
		opts.Mode = func(path string) (fs.FileMode, error) {
			if m, exists := modes[path]; exists {
				return m, nil
			}
			return 0o777, os.ErrNotExist
		}
		res, err := Import([]File{{"haproxy.cfg", []byte(haproxy)}, {"nginx.conf", []byte(nginx)}}, opts)
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(res.Tasks, "\n")
		if opts.Node {
			got = singleSpaced(res.NodeFiles[0].Data)
		}
		if !strings.Contains(got, read) || !strings.Contains(got, write) || res.LacksMembers != opts.Node {
			t.Errorf("with node.hcl: %v: want %s and %s in\n%s", opts.Node, read, write, got)
		}
		listed := notesAbout(res, draft.Changed, "/var/log/web/a.log")
		if !slices.ContainsFunc(listed, func(n draft.Note) bool { return n.Place == draft.Place{File: "nginx.conf", Line: 3} }) {
			t.Errorf("with node.hcl: %v: the report lacks the log: %v", opts.Node, res.Notes)
		}
	}
}
