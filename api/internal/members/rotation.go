package members

import (
	"net/http"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/state"
)

// exposureOf lists what v has had since before a time; the zero time means all.
func exposureOf(v *state.View, before time.Time) document.Exposure {
	e := document.Exposure{Certificates: []string{}, Managed: []string{}, Accounts: []string{}, Secrets: []string{}, Users: []string{}}
	add := func(to *[]string, name string, at time.Time) {
		if before.IsZero() || !at.After(before) {
			*to = append(*to, name)
		}
	}
	for _, c := range v.AllCertificates() {
		if _, imported := v.Certificate(c.Name); imported {
			add(&e.Certificates, c.Name, c.At)
		} else {
			add(&e.Managed, c.Name, c.At)
		}
	}
	root, made := v.LocalRoot()
	e.LocalRoot = made && (before.IsZero() || !root.Issued.After(before))
	for _, a := range v.Accounts {
		add(&e.Accounts, a.Directory, time.Time{})
	}
	for _, s := range v.Secrets {
		add(&e.Secrets, s.Name, s.At)
	}
	for _, u := range v.Users {
		add(&e.Users, u.Name, time.Time{}) // Its time also changes with the role.
	}
	return e
}

func (s *Handlers) GetRotation(w http.ResponseWriter, r *http.Request) error {
	v := s.opts.Views.Get()
	return handler.Answer(w, document.Rotation{
		AsOf: s.peers.AsOf(), Number: v.Rotation.Number, Began: v.Rotation.Began, Step: string(v.Rotation.Step),
		Pending: status.PendingRotation(v), Exposed: v.Rotation.Exposed, Known: exposureOf(v, v.Rotation.Began),
	})
}

// PostRotation begins a rotation. One that is under way goes on, unless a removed node has its
// keys.
func (s *Handlers) PostRotation(w http.ResponseWriter, r *http.Request) error {
	if s.opts.Rotate == nil {
		return document.Errorf(document.CodeConflict, "", "this node cannot replace keys")
	}
	s.proposer.Started(r.Context())
	v, err := s.proposer.Current(r.Context())
	if err != nil {
		return err
	}
	if v.Rotation.Step != "" && !v.Rotation.Exposed {
		e := handler.EffectOf(r.Context())
		e.Reached = append(e.Reached, "a key rotation is already in progress")
		return s.GetRotation(w, r)
	}
	// From this level on, the new seal key is wrapped. Leaked keys must not wait for an upgrade.
	if err := s.proposer.RaiseIfPossible(r.Context(), state.PostQuantumLevel); err != nil {
		return err
	}
	if err := s.opts.Rotate(handler.WithAuthor(r.Context(), handler.Author(r))); err != nil {
		return err
	}
	if _, err := s.proposer.Current(r.Context()); err != nil { // The answer has to show the new rotation.
		return err
	}
	return s.GetRotation(w, r)
}
