package api_test

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/state"
)

// `skein rollback` and the page find former configurations in the history. A program that bans addresses or sets weights fills that within hours.
func TestStoredRevisionsStayInAFullHistory(t *testing.T) {
	c := apitest.New(t, "lb1")
	c.Must(t, setConfig(t, c, smallSite))
	c.Must(t, setConfig(t, c, smallSite+"# two\n"))
	for range 500 {
		c.Must(t, state.SetServer{Backend: "b", Server: "s1", State: state.Drain})
	}
	c.Must(t, setConfig(t, c, smallSite+"# three\n"))
	h, err := c.Client(t, "lb1").History(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var kept []uint64
	for _, p := range h.Changes {
		if p.Kept {
			kept = append(kept, p.Revision)
		}
	}
	if want := []uint64{3, 2, 1}; !slices.Equal(kept, want) {
		t.Errorf("got revisions %v, want %v", kept, want)
	}
}
