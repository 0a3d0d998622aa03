package verify

import (
	"fmt"
	"slices"
	"testing"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
)

func TestAFrontendThatOnlyTheCopyHasIsReported(t *testing.T) {
	frontend := func(port int) string {
		return fmt.Sprintf("frontend \"f%d\" {\nbind = \"127.0.0.1\"\nhttp = %[1]d\nservers = \"192.0.2.1:80\"\n}\n", port)
	}
	var r Report
	r.compareWithCopy(
		&importer.Result{Text: []byte(frontend(80)), Notes: []draft.Note{{Kind: draft.Decide, What: "bind :81"}, {Kind: draft.Changed}}},
		&importer.Result{Text: []byte(frontend(80) + frontend(81))})
	if !slices.Equal(r.Closed, []uint16{81}) || len(r.Omitted) != 1 || r.Omitted[0].What != "bind :81" {
		t.Errorf("got closed ports %v and omitted lines %v, want port 81 in both", r.Closed, r.Omitted)
	}
}

func TestOnlyTheErrorOfAnInternalRouteMayLackHeaders(t *testing.T) {
	const text = "route \"r\" {\n  when = starts_with(path, \"/private/\")\n  internal = true\n}\n"
	for path, want := range map[string]int{"/private/a": 0, "/missing": 1} {
		j := NewJudge(&importer.Result{Text: []byte(text)})
		probes := []Probe{{Line: "GET http://a.test" + path}}
		if got := j.Compare(probes, []string{"404 X-B=2 " + builtIn}, []string{"404 " + builtIn}); len(got) != want {
			t.Errorf("%s: got %v, want %d differences", path, got, want)
		}
	}
}
