package main

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/importer"
)

func TestCheckAndImportNameAHiddenPath(t *testing.T) {
	text := []byte("# /root/access.log\nlog { to = \"/root/access.log\" }\n" + `site "http://a.test" { servers = "192.0.2.1:80" }`)
	found := new(cli).checker().File(t.Context(), "edge.hcl", text, false).Found
	if len(found) != 1 || found[0].Pos.Line != 2 || !strings.Contains(found[0].Hint, "ProtectHome") {
		t.Errorf("check: got %+v, want a warning in line 2", found)
	}
	files := []importer.File{{Name: "keepalived.conf", Data: []byte("\n\nscript /root/check.sh")}}
	res := &importer.Result{Text: text, Hosts: []importer.Host{{Text: []byte(`check "a" { command = ["/root/check.sh"] }`)}}}
	if notes := new(cli).pathNotes(t.Context(), files, res); len(notes) != 2 || notes[1].Line != 3 {
		t.Errorf("import: got %+v, want the log, and the script in line 3", notes)
	}
}
