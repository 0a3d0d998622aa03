package api

import (
	"testing"
	"testing/synctest"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// A node of another history may run another text under the same number.
func TestANodeCountsOnlyWithTheSameText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{opts: Options{Views: state.New().Views(), Running: &watch.Value[Running]{}}}
		own, other := TextSum([]byte("own")), TextSum([]byte("other"))
		s.opts.Running.Set(Running{Revision: 2, Tried: 2, Text: own})
		for text, want := range map[string]string{own: "", "": "", other: "it has another text as revision 2"} {
			if got := s.applied(t.Context(), 2, text); got.Error != want || got.OK != (want == "") {
				t.Errorf("asked for %q: got %+v, want the error %q", text, got, want)
			}
		}
	})
}
