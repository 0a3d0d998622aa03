package api

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/access"
	"github.com/skeinlb/skein/state"
)

// Bounds of the connections to the admin port: the descriptors are the traffic's.
const (
	maxPeople     = 256
	maxPeopleFrom = 64 // one address, or one /64 of IPv6
)

// ServePeople answers people on l until ctx ends, as Serve does: with TLS, to those who have logged in, and to each what the role allows. Beside the API
// there is the page.
func (s *Server) ServePeople(ctx context.Context, l net.Listener, conf *tls.Config) error {
	conf = conf.Clone()
	conf.NextProtos = []string{"h2", "http/1.1"}
	s.access.RequestUserCertificates(conf)
	return s.serve(ctx, tls.NewListener(access.NewBounded(l, maxPeople, maxPeopleFrom), conf), s.PeopleHandler())
}

// PeopleHandler is what ServePeople answers with.
func (s *Server) PeopleHandler() http.Handler {
	mux := http.NewServeMux()
	for _, r := range s.sessionRoutes() {
		h := s.handle(r.answer)
		if r.least != "" {
			h = s.access.Identified(r.least, h)
		}
		mux.Handle(r.pattern, h)
	}
	mux.HandleFunc("/v1/", func(w http.ResponseWriter, r *http.Request) {
		least := state.Viewer // who asks for what there is not hears that
		if known, ok := s.routeOf(r); ok {
			least = known.least
		}
		s.access.Identified(least, s.mux).ServeHTTP(w, r)
	})
	if s.opts.Dashboard != nil {
		s.addDashboard(mux)
	}
	mux.Handle("/", s.page())
	foreign := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		if strings.HasPrefix(r.URL.Path, "/v1/") {
			h.Set("Cache-Control", "no-store")
		}
		if err := foreign.Check(r); err != nil {
			s.access.Refuse(w, r, access.Stranger+access.AddressOf(r).String(), document.Errorf(document.CodeDenied, "", "this request came from a page of another website: %v", err))
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// page is what people see who come with a browser.
func (s *Server) page() http.Handler {
	if s.opts.Page != nil {
		return s.opts.Page
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			http.NotFound(w, r)
			return
		}
		fmt.Fprintf(w, "skein on %s: the admin API is at /v1/; log in with POST /v1/session\n", s.opts.Self)
	})
}

func (s *Server) addDashboard(mux *http.ServeMux) {
	mux.Handle("GET /page/view", s.access.Identified(state.Viewer, s.handle(s.observer.GetView)))
	// The result reveals parts of the configuration, which a viewer may not read.
}
