package revisions

import (
	"testing"
	"testing/synctest"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// A node of another history may run another text under the same number.
func TestANodeCountsOnlyWithTheSameText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Handlers{opts: Options{Views: state.New().Views(), Running: &watch.Value[document.Running]{}}}
		own, other := document.TextSum([]byte("own")), document.TextSum([]byte("other"))
		s.opts.Running.Set(document.Running{Revision: 2, Tried: 2, Text: own})
		for text, want := range map[string]string{own: "", "": "", other: "it has another text as revision 2"} {
			if got := s.applied(t.Context(), 2, 0, text); got.Error != want || got.OK != (want == "") {
				t.Errorf("asked for %q: got %+v, want the error %q", text, got, want)
			}
		}
	})
}
