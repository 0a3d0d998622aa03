package api

import (
	"net/http"
	"time"

	"github.com/skeinlb/skein/state"
)

// AccountStatus is the cluster's account at the authority that the configuration names.
type AccountStatus struct {
	Authority string   `json:"authority"`
	URL       string   `json:"url,omitempty"` // empty: the authority does not know it yet
	Contact   []string `json:"contact"`

	KeyChanging time.Time `json:"key_changing,omitzero"` // since when another key is wanted; zero: none is
	KeyProblem  string    `json:"key_problem,omitempty"` // why it has not been changed yet
}

func (s *Server) getAccount(w http.ResponseWriter, _ *http.Request) error {
	status, err := s.account()
	if err != nil {
		return err
	}
	return answer(w, status)
}

func (s *Server) account() (*AccountStatus, error) {
	v := s.opts.Views.Get()
	if v.Config == nil || v.Config.ACME == nil {
		return nil, errorf(CodeConflict, `write acme { contact = "ops@example.com" }`, "the configuration has no acme block, so no certificates are ordered")
	}
	a, known := v.Account(v.Config.ACME.Directory)
	if !known {
		return nil, errorf(CodeConflict, "the cluster gets an account with its first order", "the cluster has no account at %s yet", v.Config.ACME.Directory)
	}
	return &AccountStatus{Authority: a.Directory, URL: a.URL, Contact: a.Contact, KeyChanging: a.Asked, KeyProblem: a.Problem}, nil
}

func (s *Server) postAccountKey(w http.ResponseWriter, r *http.Request) error {
	if _, err := s.account(); err != nil {
		return err
	}
	v := s.opts.Views.Get()
	a, _ := v.Account(v.Config.ACME.Directory)
	if a.Asked.IsZero() || a.Problem != "" { // else it is under way
		now := time.Now()
		if _, err := s.propose(r.Context(), v.Annotate(a.AskForKey(now), state.Annotation{By: s.author(r), At: now})); err != nil {
			return err
		}
		s.opts.Log.Info("the account will get another key", "authority", a.Directory, "by", s.author(r))
	}
	return s.getAccount(w, r)
}
