package revisions

import (
	"net/http"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/state"
)

func (s *Handlers) GetAccount(w http.ResponseWriter, _ *http.Request) error {
	status, err := s.account()
	if err != nil {
		return err
	}
	return handler.Answer(w, status)
}

func (s *Handlers) account() (*document.AccountStatus, error) {
	v := s.opts.Views.Get()
	if v.Config == nil || v.Config.ACME == nil {
		return nil, document.Errorf(document.CodeConflict, "write acme {}", "the configuration has no acme block, so no certificates are ordered")
	}
	a, known := v.Account(v.Config.ACME.Directory)
	if !known {
		return nil, document.Errorf(document.CodeConflict, "the cluster gets an account with its first order", "the cluster has no account at %s yet", v.Config.ACME.Directory)
	}
	return &document.AccountStatus{Authority: a.Directory, URL: a.URL, Contact: a.Contact, KeyChanging: a.Asked, KeyProblem: a.Problem}, nil
}

func (s *Handlers) PostAccountKey(w http.ResponseWriter, r *http.Request) error {
	if _, err := s.account(); err != nil {
		return err
	}
	v := s.opts.Views.Get()
	a, _ := v.Account(v.Config.ACME.Directory)
	if a.Asked.IsZero() || a.Problem != "" { // else it is under way
		now := time.Now()
		if _, err := s.proposer.Propose(r.Context(), v.Annotate(a.AskForKey(now), state.Annotation{By: handler.Author(r), At: now})); err != nil {
			return err
		}
		s.opts.Log.Info("ACME account key rotation requested", "authority", a.Directory, "by", handler.Author(r))
	}
	return s.GetAccount(w, r)
}
