package offline

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/importer"
)

func TestTheEndOfTheReportSaysWhatIsLeft(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for _, name := range []string{"haproxy", "keepalived"} { // They are only looked for.
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	const counts, suggestion = "0 to decide, 0 changed, 0 dropped\n", "haproxy is installed here: add --verify to compare it with the result\n"
	for _, c := range []struct {
		program      importer.Program
		lacksMembers bool
		verified     []verifiedDoc
		want         string
	}{
		{importer.HAProxy, false, nil, counts + suggestion},
		{importer.HAProxy, false, []verifiedDoc{{Program: "haproxy", Never: "a", Allowed: []allowedDoc{{}}}},
			"not compared: a\nallowed: 1 difference from the table in docs/reference/importing.md (-o json lists them)\n" +
				"0 requests to haproxy and skein: 0 opened, 0 with other differences\n"},
		{importer.Keepalived, false, nil, counts},
		{importer.Keepalived, true, nil, "`members` of node.hcl to fill in, 0 changed, 0 dropped\n"},
	} {
		var report strings.Builder
		tool := New(new(session.Session))
		tool.ErrOut = &report
		res := &importer.Result{Programs: map[string]importer.Program{"a": c.program}, LacksMembers: c.lacksMembers}
		if err := tool.showImport(res, nil, c.verified, nil, false, false); err != nil || !strings.HasSuffix(report.String(), c.want) {
			t.Errorf("got %v and\n%swant the end\n%s", err, &report, c.want)
		}
	}
}
