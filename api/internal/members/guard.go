package members

import (
	"context"
	"errors"
	"net/http"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
)

// PostUpgradeGuard upgrades this node's guard, or passes the request on to another node.
func (s *Handlers) PostUpgradeGuard(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("node")
	if err := requireMember(s.opts.Views.Get(), name); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), upgradeTimeout)
	defer cancel()
	var result document.GuardRenewal
	var err error
	if name == s.opts.Self && s.opts.RenewGuard == nil {
		result = document.GuardRenewal{Node: name, Refused: "this node has no guard"}
	} else if name == s.opts.Self {
		if result, err = s.opts.RenewGuard(ctx); err != nil {
			return document.Errorf(document.CodeConflict, "`journalctl -u skein-guard` on "+name+", or guard.log in its data_dir, has the reason",
				"the guard of %s has failed in its upgrade to %s: %v", name, result.To, err)
		}
	} else if err = s.peers.Call(ctx, http.MethodPost, name, r.URL.Path, nil, &result); err != nil {
		if _, responded := errors.AsType[*document.Error](err); !responded {
			err = upgradeUnanswered(name, err)
		}
		return err
	}
	if e := handler.EffectOf(r.Context()); result.Refused != "" {
		e.Reached = append(e.Reached, "the guard of "+name+" keeps its version: "+result.Refused)
	}
	return handler.Answer(w, result)
}
