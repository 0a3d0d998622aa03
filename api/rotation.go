package api

import (
	"net/http"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

// Rotation is the newest replacement of the cluster's keys.
type Rotation struct {
	AsOf   AsOf      `json:"as_of"`
	Number uint64    `json:"number"` // 0: the keys were never replaced
	Began  time.Time `json:"began,omitzero"`
	Step   string    `json:"step"` // "node_keys", "shared_keys" or "stored_values"; "": it has ended

	// Pending are the nodes that still have a former key. One that is away replaces it when it
	// returns.
	Pending []string `json:"pending"`

	// Exposed reports that a node has left the cluster since, and has these keys.
	Exposed bool `json:"exposed"`

	// Known is what a former disk has that no rotation replaces.
	Known Exposure `json:"known"`
}

// Exposure is what can be read from a node's disk, apart from the keys of the cluster itself.
type Exposure struct {
	Certificates []string `json:"certificates"`         // imported ones, with their private keys
	Managed      []string `json:"managed_certificates"` // with their private keys
	Accounts     []string `json:"acme_accounts"`        // the authorities at which the cluster has a key
	LocalRoot    bool     `json:"local_root,omitempty"` // the key of the local authority
	Secrets      []string `json:"secrets"`
	Users        []string `json:"users"` // the hashes of their passwords
}

// exposureOf lists what v has had since before a time; the zero time means all.
func exposureOf(v *state.View, before time.Time) Exposure {
	e := Exposure{Certificates: []string{}, Managed: []string{}, Accounts: []string{}, Secrets: []string{}, Users: []string{}}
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

func pendingNodes(v *state.View) []string {
	pending := []string{}
	for _, n := range v.Nodes {
		if n.Rotation < v.Rotation.Number {
			pending = append(pending, n.Name)
		}
	}
	return pending
}

func (s *Server) getRotation(w http.ResponseWriter, r *http.Request) error {
	v := s.opts.Views.Get()
	return answer(w, Rotation{
		AsOf: s.asOf(), Number: v.Rotation.Number, Began: v.Rotation.Began, Step: string(v.Rotation.Step),
		Pending: pendingNodes(v), Exposed: v.Rotation.Exposed, Known: exposureOf(v, v.Rotation.Began),
	})
}

// postRotation begins a rotation. One that is under way goes on, unless a removed node has its
// keys.
func (s *Server) postRotation(w http.ResponseWriter, r *http.Request) error {
	if s.opts.Rotate == nil {
		return errorf(CodeConflict, "", "this node cannot replace keys")
	}
	s.started(r.Context())
	v, err := s.current(r.Context())
	if err != nil {
		return err
	}
	if v.Rotation.Step != "" && !v.Rotation.Exposed {
		e := effectOf(r.Context())
		e.reached = append(e.reached, "the keys are being replaced already")
		return s.getRotation(w, r)
	}
	if err := s.opts.Rotate(withAuthor(r.Context(), s.author(r))); err != nil {
		return err
	}
	if _, err := s.current(r.Context()); err != nil { // The answer has to show the new rotation.
		return err
	}
	return s.getRotation(w, r)
}

// rotationPatience is how long a rotation may take before it raises an alarm.
const rotationPatience = time.Minute

// judgeRotation warns of former keys that still open the cluster.
func (s *Status) judgeRotation(v *state.View) {
	r, pending := v.Rotation, pendingNodes(v)
	switch {
	case r.Step != "" && s.AsOf.At.Sub(r.Began) < rotationPatience:
	case len(pending) > 0:
		s.alarm(fact.KeysNotReplaced, "", "start the agent there, or remove the node and type `skein cluster rotate` again",
			"the former key of %s still opens the cluster", strings.Join(pending, " and of "))
	case r.Step != "":
		s.alarm(fact.KeysNotReplaced, "", "the leader's log says what it waits for", "the replacement of the keys has not ended")
	}
}
