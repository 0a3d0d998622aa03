package access

import (
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/state"
)

func AddressOf(r *http.Request) netip.Addr { return addressIn(r.RemoteAddr) }

func addressIn(remote string) netip.Addr {
	a, _ := netip.ParseAddrPort(remote)
	return a.Addr().Unmap()
}

// networkFrom is what is counted as one address: who has one of IPv6 has a whole /64.
func networkFrom(a netip.Addr) netip.Addr {
	if a.Is6() {
		if p, err := a.WithZone("").Prefix(64); err == nil {
			return p.Addr()
		}
	}
	return a
}

// Identified has h answer who has logged in and has that role at least.
func (s *Handlers) Identified(least state.UserRole, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p, ok := s.identify(r, time.Now())
		switch {
		case !ok:
			w.Header().Set("WWW-Authenticate", `Bearer realm="skein"`)
			s.Refuse(w, r, Stranger+p.From.String(), document.Errorf(document.CodeUnauthorized, "log in with POST /v1/session, or send a token or a client certificate that is neither expired nor revoked", "authentication required"))
		case !p.User.Role.Covers(least):
			e := document.Errorf(document.CodeDenied, "an admin can change the role: skein user role "+p.User.Name+" "+string(least),
				"this needs the role %s, and %s has the role %s", least, p.User.Name, p.User.Role)
			e.Role = string(least)
			s.Refuse(w, r, p.String(), e)
		default:
			p.Again = func() (handler.Person, bool) { return s.identify(r, time.Now()) }
			r := handler.WithPerson(r, p)
			if handler.IsViewer(r) {
				w = s.concealer.Writer(w)
			}
			h.ServeHTTP(w, r)
		}
	})
}

// Refuse answers with e, and writes it down if it was for an act.
func (s *Handlers) Refuse(w http.ResponseWriter, r *http.Request, who string, e *document.Error) {
	if s.opts.IsAct(r) {
		if strings.HasPrefix(who, Stranger) {
			s.auditStranger(who, act(r), e.Message)
		} else {
			s.audit(who, act(r), e.Message)
		}
	}
	handler.WriteJSON(w, e.Status(), e)
}

// identify finds out who has made a request, by a token, the session's cookie or a client certificate.
func (s *Handlers) identify(r *http.Request, now time.Time) (handler.Person, bool) {
	p := handler.Person{From: AddressOf(r)}
	if said := r.Header.Get("Authorization"); said != "" {
		kind, text, _ := strings.Cut(said, " ")
		if !strings.EqualFold(kind, "Bearer") {
			return p, false
		}
		u, t, ok := userWithToken(s.opts.Views.Get(), strings.TrimSpace(text), now)
		p.User, p.Token, p.Ends = u, t.ID, t.Ends
		return p, ok
	}
	c, err := r.Cookie(SessionCookie)
	if err != nil && r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
		u, t, ok := userWithCertificate(s.opts.Views.Get(), r.TLS.PeerCertificates[0], now)
		p.User, p.Token, p.Ends = u, t.ID, t.Ends
		return p, ok
	}
	if err != nil {
		return p, false
	}
	is, u, ok := s.sessionOf(c.Value, now)
	p.User, p.Session, p.Ends = u, is.id, is.ends
	return p, ok
}
