package observe

import (
	"compress/gzip"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/state"
)

// Dashboard makes the documents that the web page shows. They are served at /page/ of the admin
// port. They change with the page, so they are not part of the API at /v1/.
type Dashboard interface {
	// Record receives every status that Observe makes.
	Record(*document.Status)
	// View returns what the view in the query shows to a user with that role.
	View(st *document.Status, v *state.View, role state.UserRole, query url.Values) any
}

// lastStatus returns the observer's last status, so that open pages ask no other nodes.
func (s *Observer) lastStatus(r *http.Request) *document.Status {
	if st := s.seen.status.Get(); st != nil {
		return st
	}
	return new(s.peers.Status(r.Context()))
}

// GetView returns the document of a view.
func (s *Observer) GetView(w http.ResponseWriter, r *http.Request) error {
	p, _ := handler.PersonOf(r)
	doc := s.opts.Dashboard.View(s.lastStatus(r), s.opts.Views.Get(), p.User.Role, r.URL.Query())
	w.Header().Set("Cache-Control", "no-store")
	if !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		return handler.Answer(w, doc)
	}
	body, err := json.Marshal(doc)
	if err != nil {
		return err
	}
	if handler.IsViewer(r) { // The viewer's writer cannot read what is compressed.
		body = s.concealer.JSON(body)
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Encoding", "gzip")
	zip, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // The level is valid.
	_, _ = zip.Write(body)                           // An error means that the client has gone.
	zip.Close()
	return nil
}
