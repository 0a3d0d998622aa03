package servers

import (
	"net/http"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
)

func (s *Handlers) GetBackends(w http.ResponseWriter, r *http.Request) error {
	st := s.peers.StatusFor(r)
	return handler.Answer(w, document.BackendList{AsOf: st.AsOf, Backends: st.Backends})
}

func (s *Handlers) GetServers(w http.ResponseWriter, r *http.Request) error {
	st := s.peers.StatusFor(r)
	l := document.ServerList{AsOf: st.AsOf, Servers: []document.ServerStatus{}}
	for _, b := range st.Backends {
		l.Servers = append(l.Servers, b.Servers...)
		l.LeftOut = append(l.LeftOut, b.LeftOut...)
		l.Removed = append(l.Removed, b.Removed...)
	}
	return handler.Answer(w, l)
}
