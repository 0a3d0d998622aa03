package verify

import (
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

// skein refuses a request that the original serves. That is known only if the report has the note,
// and the original refuses the same request with the other final slash in the same way.
func TestOnlyTheSameRefusalExplainsAFinalSlash(t *testing.T) {
	noted := []draft.Note{{Why: draft.FinalSlash.Why}}
	for _, c := range []struct {
		other string
		notes []draft.Note
		known int
	}{
		{"403", noted, 1},
		{"403", nil, 0},
		{"404", noted, 0},
		{"403 X-Server=app", noted, 0},
		{"200 X-Server=app", noted, 0},
	} {
		all := []Difference{{Probe: Probe{Line: "GET http://a.test/b?c=/ | from 192.0.2.1"}, Original: "200", Import: "403"}}
		err := explainFinalSlash(all, c.notes, func(lines []string) ([]string, error) {
			if want := "GET http://a.test/b/?c=/ | from 192.0.2.1"; lines[0] != want {
				t.Errorf("got the request %q, want %q", lines[0], want)
			}
			return []string{c.other}, nil
		})
		var r Report
		r.sort(all, c.notes)
		if err != nil || len(r.Known) != c.known || len(r.Differences) != 1-c.known {
			t.Errorf("%+v: got %v, the known %v and the others %v", c, err, r.Known, r.Differences)
		}
	}
}
