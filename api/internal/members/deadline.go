package members

import (
	"context"
	"net/http"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
)

// PostUpgradeDeadline sets a deadline for this node's previous agents, or passes the request on to
// another node.
func (s *Handlers) PostUpgradeDeadline(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("node")
	var req document.DeadlineRequest
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	drain, err := drainOf(req.DrainSeconds)
	if err != nil {
		return err
	}
	if err := requireMember(s.opts.Views.Get(), name); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), upgradeTimeout)
	defer cancel()
	result := document.Deadline{Node: name, DrainSeconds: drain.Seconds()}
	switch {
	case name != s.opts.Self:
		err = s.peers.AskMember(ctx, http.MethodPost, name, r.URL.Path, req, &result)
	case s.opts.EndFormerAgents == nil:
		e := handler.EffectOf(r.Context())
		e.Reached = append(e.Reached, name+" has no previous agent")
	default:
		if err := s.opts.EndFormerAgents(ctx, drain); err != nil {
			return document.Errorf(document.CodeConflict, "`skein node show "+name+"` lists the previous agents", "%v", err)
		}
	}
	if err != nil {
		return err
	}
	return handler.Answer(w, result)
}
