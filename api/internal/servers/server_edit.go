package servers

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/change"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/propose"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/state"
)

// serverEdit is the addition or removal of a server in the text of the configuration.
type serverEdit struct {
	key  state.ServerKey
	verb string                            // "added" or "removed"
	done func(*config.Backend) string      // why there is nothing to do; "": there is
	edit func(text []byte) ([]byte, error) // returns the new text
}

func serverKeyIn(r *http.Request) state.ServerKey {
	return state.ServerKey{Backend: r.PathValue("backend"), Server: r.PathValue("server")}
}

func (s *Handlers) PutServer(w http.ResponseWriter, r *http.Request) error {
	var req document.NewServer
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	k := serverKeyIn(r)
	switch {
	case req.Address == "":
		return document.Errorf(document.CodeBadRequest, "", "address is missing")
	case req.Weight < 0 || req.Weight > 256:
		return document.Errorf(document.CodeBadRequest, "", "weight %d is not between 1 and 256", req.Weight)
	case redact.Contains(k.Server + " " + req.Address): // propose does not look into the text.
		return propose.ErrCredential
	}
	address := req.Address
	if a, err := netip.ParseAddrPort(address); err == nil {
		address = a.String()
	}
	return s.editServers(w, r, serverEdit{
		key: k, verb: "added",
		done: func(b *config.Backend) string {
			is := b.Server(k.Server)
			if is == nil || is.Socket != "" && is.Where() != address || !strings.EqualFold(config.ServerName(is.Where()), config.ServerName(address)) || req.Weight != 0 && req.Weight != is.Weight {
				return ""
			}
			return fmt.Sprintf("server %s has the address %s", k, address)
		},
		edit: func(text []byte) ([]byte, error) {
			return s.proposer.Parses().AddServer(text, k.Backend, k.Server, req.Address, req.Weight)
		},
	})
}

func (s *Handlers) DeleteServer(w http.ResponseWriter, r *http.Request) error {
	k := serverKeyIn(r)
	return s.editServers(w, r, serverEdit{
		key: k, verb: "removed",
		done: func(b *config.Backend) string {
			if b.PoolOf(k.Server) != nil { // It is there, and only its name's records can remove it.
				return ""
			}
			var names []string
			for _, srv := range b.Servers {
				names = append(names, k.Backend+"/"+srv.Name)
			}
			return propose.Absent("server", k.String(), names)
		},
		edit: func(text []byte) ([]byte, error) { return s.proposer.Parses().RemoveServer(text, k.Backend, k.Server) },
	})
}

// editServers makes an edit in the newest text, however often other revisions come between.
func (s *Handlers) editServers(w http.ResponseWriter, r *http.Request, e serverEdit) error {
	ctx := r.Context()
	select { // Edits through this node take turns, so that only those of other nodes make it begin again.
	case s.editing <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	done, err := s.tryEdit(r, e)
	for refused := (*state.Refusal)(nil); errors.As(err, &refused) && errors.Is(err, state.ErrStaleRevision) && ctx.Err() == nil; {
		s.proposer.ViewAt(ctx, refused.Result.Revision)
		done, err = s.tryEdit(r, e)
	}
	<-s.editing
	if err != nil {
		return err
	}
	if done.Revision != done.BasedOn {
		for a := range s.opts.Revisions.EveryoneApplied(ctx, done.Revision) {
			done.Nodes = append(done.Nodes, a)
		}
	}
	return handler.Answer(w, done)
}

func (s *Handlers) tryEdit(r *http.Request, e serverEdit) (document.ServerEdited, error) {
	ctx := r.Context()
	reached, err := s.proposer.Reached(ctx, func(v *state.View) string {
		if v.Config == nil || v.Config.Backend(e.key.Backend) == nil || v.Unconfirmed != nil {
			return ""
		}
		return e.done(v.Config.Backend(e.key.Backend))
	})
	v := s.opts.Views.Get()
	done := document.ServerEdited{Revision: v.Revision.Number, BasedOn: v.Revision.Number, Changes: []document.Change{}, Nodes: []document.NodeApplied{}}
	if reached || err != nil {
		return done, err
	}
	text, err := e.edit(v.Revision.Text)
	if err != nil {
		hint := "`skein server list` shows all; `skein show > FILE` and `skein apply FILE` change the rest"
		if c := status.Confirmation(v); c != nil {
			hint = change.PendingNote(c)
		}
		return done, document.Errorf(document.CodeConflict, hint, "%v", err)
	}
	if u := v.Unconfirmed; u != nil {
		return done, document.Errorf(document.CodeConflict, "try again when it is confirmed or rolled back", "revision %d is not confirmed, and a new one would prevent its rollback", u.Revision)
	}
	conf, _, err := s.opts.Revisions.ValidateEdited(ctx, "configuration", string(text))
	if err != nil {
		return done, err
	}
	message := change.EditMessage(e.key, e.verb)
	if why := propose.MessageOf(ctx); why != "" {
		message += ": " + why
	}
	res, err := s.proposer.Propose(propose.WithoutMessage(ctx), state.SetConfig{
		Text: conf.Text, Scope: state.ScopeOf(conf), Message: message, Author: handler.Author(r), At: time.Now(), BasedOn: done.BasedOn,
	})
	if err != nil {
		return done, err
	}
	s.opts.Log.Debug("configuration committed", "revision", res.Revision, "was", done.BasedOn, "by", handler.Author(r), "message", message)
	done.Revision, done.Changes, done.Notes = res.Revision, document.Changes(v.Config, conf), s.opts.Revisions.CommitNotes(ctx, v, conf, res, false)
	return done, nil
}
