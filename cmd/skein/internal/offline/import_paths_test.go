package offline

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/importer"
)

func TestCheckAndImportNameAHiddenPath(t *testing.T) {
	text := []byte("# /root/access.log\nlog { to = \"/root/access.log\" }\n" + `site "http://a.test" { servers = "192.0.2.1:80" }`)
	found := New(new(session.Session)).proposer.Checker().File(t.Context(), "edge.hcl", text, false).Found
	if len(found) != 1 || found[0].Pos.Line != 2 || !strings.Contains(found[0].Hint, "ProtectHome") {
		t.Errorf("check: got %+v, want a warning in line 2", found)
	}
	files := []importer.File{{Name: "keepalived.conf", Data: []byte("\n\nscript /root/check.sh")}}
	res := &importer.Result{Text: text, Hosts: []importer.Host{{Text: []byte(`check "a" { command = ["/root/check.sh"] }`)}}}
	if notes := New(new(session.Session)).pathNotes(t.Context(), files, res); len(notes) != 2 || notes[1].Line != 3 {
		t.Errorf("import: got %+v, want the log, and the script in line 3", notes)
	}
}

func TestImportNamesLinksFirstAndEachRemarkOnce(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(dir+"/public", 0o755), os.Symlink("..", dir+"/public/storage")); err != nil {
		t.Fatal(err)
	}
	var files []importer.File
	for i := range 6 {
		text := fmt.Sprintf("server {\nlisten 8%d;\nroot %s/public;\netag off;\nlocation /a { etag off; }\n}", i, dir)
		files = append(files, importer.File{Name: fmt.Sprint(i, ".conf"), Data: []byte(text)})
	}
	res, err := importer.Import(files, importer.Options{Read: os.ReadFile})
	if err != nil {
		t.Fatal(err)
	}
	var report strings.Builder
	c := New(new(session.Session))
	c.ErrOut = &report
	res.AddNotes(c.pathNotes(t.Context(), files, res))
	if c.showImport(res, nil, nil, nil, false, false) == nil {
		t.Error("the import has succeeded")
	}
	for _, want := range []string{"\n\ndecide  0.conf:3", `links = ["` + dir + `"]`, "always have an ETag", "(also line 5, 1.conf:4,", "4.conf:4, and 3 more"} {
		if strings.Count(report.String(), want) != 1 {
			t.Errorf("want %q once in\n%s", want, &report)
		}
	}
}
