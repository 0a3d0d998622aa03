package members

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/state"
)

// upgradeTimeout bounds the wait for the end of a move, and then for the new process to be ready.
const upgradeTimeout = 25 * time.Second

// PostUpgrade upgrades this node, or has another one upgrade itself.
func (s *Handlers) PostUpgrade(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("node")
	var req document.UpgradeRequest
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	drain, err := drainOf(req.DrainSeconds)
	if err != nil {
		return err
	}
	if req.KeepSessions && req.DrainSeconds != 0 {
		return document.Errorf(document.CodeBadRequest, "use only one of them", "keep_sessions and drain_seconds are mutually exclusive")
	}
	if req.KeepSessions {
		drain = 0
	}
	ctx, cancel := context.WithTimeout(r.Context(), upgradeTimeout)
	defer cancel()
	v := s.opts.Views.Get()
	if err := requireMember(v, name); err != nil {
		return err
	}
	var next document.Successor
	if name == s.opts.Self {
		var kept, problem string
		if s.opts.Keep != nil && v.Revision.Number > 0 {
			kept, problem = s.keep()
		}
		next, err = s.opts.Operations.Upgrade(ctx, drain)
		next.Backup, next.NoBackup = kept, problem
	} else if err = s.peers.Call(ctx, http.MethodPost, name, r.URL.Path, req, &next); err != nil {
		var said *document.Error
		if !errors.As(err, &said) {
			err = upgradeUnanswered(name, err)
		}
	}
	if err != nil {
		return err
	}
	s.opts.Log.Info("upgrading node", "node", name, "from", next.From, "to", next.To, "pid", next.PID, "by", handler.Author(r))
	return handler.Answer(w, next)
}

// PostUpgradeFinish ends --keep-rollback on this node, or passes the request on to another one.
func (s *Handlers) PostUpgradeFinish(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("node")
	err := requireMember(s.opts.Views.Get(), name)
	if err != nil {
		return err
	}
	var done struct{ Changed bool }
	if name != s.opts.Self {
		err = s.peers.AskMember(r.Context(), http.MethodPost, name, r.URL.Path, nil, &done)
	} else if s.opts.EndRollback != nil {
		done.Changed, err = s.opts.EndRollback()
	}
	if err != nil {
		return document.Errorf(document.CodeConflict, "run `skein cluster upgrade --finish` on "+name, "%v", err)
	}
	if e := handler.EffectOf(r.Context()); !done.Changed {
		e.Reached = append(e.Reached, "--keep-rollback is not active on "+name)
	}
	return handler.Answer(w, document.UpgradeFinished{Node: name})
}

// requireMember returns an error if the cluster has no node of that name.
func requireMember(v *state.View, name string) error {
	if _, ok := v.Node(name); !ok {
		var names []string
		for _, n := range v.Nodes {
			names = append(names, n.Name)
		}
		return document.Errorf(document.CodeNotFound, phrase.Suggest(name, names, "`skein node list` shows all"), "there is no node %q", name)
	}
	return nil
}

// keep makes a backup on this node. That there is none does not keep a node from being upgraded: a newer version may be the remedy.
func (s *Handlers) keep() (path, problem string) {
	b, err := s.opts.Backup()
	if err == nil {
		path, err = s.opts.Keep(b)
	}
	if err != nil {
		s.opts.Log.Warn("cannot create the pre-upgrade backup", "err", err)
		return "", err.Error()
	}
	return path, ""
}

// upgradeUnanswered says that it is not known whether a node is being upgraded.
func upgradeUnanswered(name string, err error) *document.Error {
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("no response within %v", upgradeTimeout)
	}
	return document.Errorf(document.CodeConflict, "`skein node show "+name+"` shows what runs there", "it is not known whether the upgrade of %s has begun: %v", name, err)
}
