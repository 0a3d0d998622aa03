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
