package api

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

// History is what was changed in the cluster, the newest first.
type History struct {
	AsOf    AsOf   `json:"as_of"`
	Changes []Past `json:"changes"`
}

// Past is one change.
type Past struct {
	At       time.Time `json:"at"`
	By       string    `json:"by,omitempty"`
	What     string    `json:"what"`
	Why      string    `json:"why,omitempty"`      // the message of the request; that of a revision is in What
	Revision uint64    `json:"revision,omitempty"` // of the configuration, if it is about that
	Kept     bool      `json:"kept,omitempty"`     // that revision's text is still there
}

// Confirmation says until when a revision has to be confirmed.
type Confirmation struct {
	Revision uint64    `json:"revision"`
	Back     uint64    `json:"back"` // the revision whose text comes back
	Until    time.Time `json:"until"`
	Watched  bool      `json:"watched,omitempty"` // it is kept at that time, unless it causes errors before
}

func (s *Server) getHistory(w http.ResponseWriter, _ *http.Request) error {
	return answer(w, s.history(s.opts.Views.Get()))
}

func (s *Server) history(v *state.View) History {
	h := History{AsOf: s.asOf(), Changes: []Past{}}
	for i := len(v.History) - 1; i >= 0; i-- {
		p := v.History[i]
		_, kept := v.FormerRevision(p.Revision)
		h.Changes = append(h.Changes, Past{At: p.At, By: p.By, What: redact.Text(p.What), Why: redact.Text(p.Why), Revision: p.Revision, Kept: kept})
	}
	// A stored configuration stays in the list when its entry has been pushed out: this is how a rollback finds it.
	for _, r := range slices.Backward(append(slices.Clone(v.Revisions), v.Revision)) {
		if r.Number == 0 || len(v.History) == 0 || r.Index >= v.History[0].Index {
			continue
		}
		p := Past{At: r.At, By: r.Author, What: "configuration", Revision: r.Number, Kept: true}
		if r.Message != "" {
			p.What += ": " + redact.Text(r.Message)
		}
		h.Changes = append(h.Changes, p)
	}
	return h
}

// getRevision is a configuration that was in force, byte for byte.
func (s *Server) getRevision(w http.ResponseWriter, r *http.Request) error {
	number, err := revisionIn(r)
	if err != nil {
		return err
	}
	v := s.opts.Views.Get()
	c, ok := v.FormerRevision(number)
	if !ok {
		return errorf(CodeNotFound, "`skein history` shows which ones are", "revision %d is not stored", number)
	}
	return answer(w, ConfigDocument{
		AsOf: s.asOf(), Revision: Revision{Number: c.Number, Message: redact.Text(c.Message), Author: c.Author, At: c.At, Undo: isUndo(v, c)}, Text: string(c.Text),
	})
}

func revisionIn(r *http.Request) (uint64, error) {
	number, err := strconv.ParseUint(r.PathValue("revision"), 10, 64)
	if err != nil {
		return 0, errorf(CodeBadRequest, "", "revision %q is not a number", r.PathValue("revision"))
	}
	return number, nil
}

// postConfirm keeps a revision that would be taken back.
func (s *Server) postConfirm(w http.ResponseWriter, r *http.Request) error {
	number, err := revisionIn(r)
	if err != nil {
		return err
	}
	if reached, err := s.reached(r.Context(), func(v *state.View) string {
		return when(number > 0 && number == v.Revision.Number && v.Unconfirmed == nil && !isUndo(v, v.Revision), "revision %d needs no confirmation", number)
	}); err != nil {
		return err
	} else if reached {
		return answer(w, revisionOf(s.opts.Views.Get()))
	}
	if v := s.opts.Views.Get(); number == v.Revision.Number && isUndo(v, v.Revision) { // The caller meant the revision that is gone.
		return errorf(CodeBadRequest, "apply it again", "it is too late: the cluster has gone %s", v.Revision.Message)
	}
	by := s.author(r)
	if _, err := s.propose(r.Context(), state.Confirm{Revision: number, By: by, At: time.Now()}); err != nil {
		return err
	}
	s.opts.Log.Info("configuration confirmed", "revision", number, "by", by)
	return answer(w, revisionOf(s.opts.Views.Get()))
}

// confirmationOf says what a view waits for, by the clock of who applied.
func confirmationOf(v *state.View) *Confirmation {
	if v.Unconfirmed == nil {
		return nil
	}
	c := &Confirmation{Revision: v.Unconfirmed.Revision, Until: v.Revision.At.Add(v.Unconfirmed.Within), Watched: v.Unconfirmed.Watched}
	if back, ok := v.Back(); ok {
		c.Back = back.Number
	}
	return c
}

// trialNotes says what becomes of a revision that waits for its confirmation in v, if another one follows it.
func trialNotes(v *state.View, basedOn uint64, onTrial bool) []string {
	switch {
	case v.Unconfirmed == nil || v.Unconfirmed.Revision != basedOn:
		return nil
	case onTrial && v.KeepsReplaced():
		return []string{fmt.Sprintf("revision %d was not confirmed either, so an undo restores revision %d", basedOn, confirmationOf(v).Back)}
	case onTrial:
		return []string{fmt.Sprintf("revision %d was not confirmed, and an undo now restores its text", basedOn)}
	}
	return []string{fmt.Sprintf("revision %d was not confirmed, and will not be undone any more", basedOn)}
}

// neededForUndo refuses the removal of a certificate without which an unconfirmed revision could not be undone.
func neededForUndo(v *state.View, certificate string) error {
	back, ok := v.Back()
	if v.Unconfirmed == nil || !ok {
		return nil
	}
	conf, _ := config.Parse("stored", back.Text)
	if conf == nil || !slices.ContainsFunc(conf.CertificateUses(), func(u config.CertificateUse) bool { return u.Certificate == certificate }) {
		return nil
	}
	return errorf(CodeConflict, "first `skein confirm`", "revision %d is not confirmed, and the former one uses certificate %q", v.Unconfirmed.Revision, certificate)
}

// judgeConfirmation tells who does not know of it that the configuration is there on trial.
func (s *Status) judgeConfirmation(f Facts) {
	if c := confirmationOf(f.View); c != nil {
		s.Confirmation = c
		if c.Watched {
			s.alarm(fact.RevisionWatched, "", "`skein confirm` keeps it at once", "revision %d is watched until %s; if it causes errors, the text of revision %d is restored", c.Revision, c.Until.UTC().Format("15:04:05"), c.Back)
			return
		}
		s.alarm(fact.RevisionUnconfirmed, "", "`skein confirm` keeps it", "revision %d is not confirmed yet; at %s the text of revision %d is restored", c.Revision, c.Until.UTC().Format("15:04:05"), c.Back)
	}
}
