package observe

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/events"
)

// A node that was frozen finds its failover after another reader has fetched the other node's view.
func TestAStreamGetsAFailoverThatAnotherReaderHasListed(t *testing.T) {
	at := time.UnixMilli(1e12)
	other := document.Event{ID: "other", At: at, Name: "public", From: "lb1", To: "lb2", SeenBy: "lb2", Local: true}
	own := document.Event{ID: "own", At: at.Add(time.Second), Name: "public", From: "lb1", To: "lb2", SeenBy: "lb1"}
	s, j := &Observer{}, events.NewJournal(at).With([]document.Event{{ID: "read", At: at}})
	begin := s.listing(j)
	s.seen.peerEvents.Set([]document.Event{other})
	s.seen.journal.Set(j.With([]document.Event{own}))

	ctx, cancel := context.WithCancel(t.Context())
	cancel() // The stream ends when it has nothing more to send.
	w := httptest.NewRecorder()
	if err := s.streamEvents(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/v1/events", nil), begin, nil, slices.Clone); err != nil {
		t.Fatal(err)
	}
	if got := w.Body.String(); strings.Count(got, `"public"`) != 1 {
		t.Errorf("got %q, want the failover once", got)
	}
}
