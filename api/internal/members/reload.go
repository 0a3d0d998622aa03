package members

import (
	"net/http"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
)

func (s *Handlers) PostReload(w http.ResponseWriter, r *http.Request) error {
	var req document.ReloadRequest
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	needs, err := s.opts.Reload(r.Context(), req.Partly)
	if err != nil {
		return document.Errorf(document.CodeConflict, "correct node.hcl or add what is missing on this host, and try again", "not reloaded, and nothing has changed: %v", err)
	}
	if e := handler.EffectOf(r.Context()); len(needs) > 0 && !req.Partly {
		e.Reached = append(e.Reached, "node.hcl needs a new process")
	}
	return handler.Answer(w, document.Reloaded{Node: s.opts.Self, NeedsProcess: needs})
}
