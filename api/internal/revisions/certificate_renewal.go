package revisions

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// PostRenew has a managed certificate be ordered now.
func (s *Handlers) PostRenew(w http.ResponseWriter, r *http.Request) error {
	v := s.opts.Views.Get()
	name := config.ManagedName(r.PathValue("certificate"))
	c, ok := status.FindCertificate(v, name)
	switch {
	case !ok:
		return unknownCertificate(v, name)
	case config.ManagedNames(name) == nil:
		return document.Errorf(document.CodeConflict, "get a new one from its issuer, then `skein cert import "+name+" FILE...`", "certificate %q was imported, so skein cannot renew it", name)
	case v.Config.Authority(name) == "" || !v.Orders(name):
		return document.Errorf(document.CodeConflict, "add it to `certificates` of a frontend, or `skein cert remove "+name+"`", "no frontend uses certificate %q, so it is not renewed", name)
	}
	m, known := v.Managed(name, v.Config.Authority(name))
	if config.IsLocal(name) { // Each node signs another one when this entry changes.
		m.Name, m.Directory = name, config.LocalAuthority
	} else if !known { // the leader is about to begin
		return handler.Answer(w, status.Certificate(v, c, time.Now()))
	}
	next, err := m.Ask(time.Now())
	if err != nil {
		return document.Errorf(document.CodeConflict, "CAs have rate limits: wait, or import another certificate", "%v", err)
	}
	if _, err := s.proposer.Propose(r.Context(), state.PutManaged{Managed: next, Expect: m.Index, By: handler.Author(r), At: time.Now()}); err != nil {
		return err
	}
	if err := s.renewPostQuantum(r, name); err != nil {
		return err
	}
	s.opts.Log.Info("renewal of a certificate requested", "name", name, "by", handler.Author(r))
	v = s.peers.Renewed(s.opts.Views.Get())
	c, _ = status.FindCertificate(v, name)
	return handler.Answer(w, status.Certificate(v, c, time.Now()))
}

// renewPostQuantum has the second certificate of a name ordered too, because its key may have
// leaked with the first. One that is too young for that stays.
func (s *Handlers) renewPostQuantum(r *http.Request, name string) error {
	v := s.opts.Views.Get()
	m, known := v.Managed(v.Config.PostQuantumName(name), v.Config.Authority(name))
	if next, tooYoung := m.Ask(time.Now()); known && tooYoung == nil {
		_, err := s.proposer.Propose(r.Context(), state.PutManaged{Managed: next, Expect: m.Index})
		return err
	}
	return nil
}

// profileTime is how long an authority may take to say what it offers, while somebody waits who applies a configuration.
const profileTime = 5 * time.Second

// profileThere refuses a profile of certificates that the authority does not offer. One that cannot be asked now is no reason to refuse anything: it
// answers the first order.
func (s *Handlers) profileThere(ctx context.Context, file string, c *config.Config) error {
	a, now := c.ACME, s.opts.Views.Get().Config
	if a == nil || s.opts.Profiles == nil {
		return nil
	}
	running := &config.ACME{}
	if now != nil && now.ACME != nil && now.ACME.Directory == a.Directory {
		running = now.ACME
	}
	changed := map[string]string{} // the profiles by their words
	if a.Profile != "" && a.Profile != running.Profile {
		changed["profile"] = a.Profile
	}
	if a.PostQuantum != "" && a.PostQuantum != running.PostQuantum {
		changed["post_quantum"] = a.PostQuantum
	}
	if len(changed) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, profileTime)
	defer cancel()
	offered, err := s.opts.Profiles(ctx, a)
	if err != nil {
		s.opts.Log.Info("profile not checked", "profiles", changed, "why", err)
		return nil
	}
	for _, word := range slices.Sorted(maps.Keys(changed)) {
		if _, ok := offered[changed[word]]; ok {
			continue
		}
		hint := "delete `" + word + "` from the acme block: the CA offers none"
		if len(offered) > 0 {
			hint = "it offers " + strings.Join(slices.Sorted(maps.Keys(offered)), ", ")
		}
		return document.Errorf(document.CodeInvalidConfig, hint, "%s: %s offers no profile %q; nothing was changed", file, a.Directory, changed[word])
	}
	return nil
}
