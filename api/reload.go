package api

import "net/http"

// ReloadRequest asks a node's agent to read its node.hcl again.
type ReloadRequest struct {
	// Partly applies the other settings even if some need a new process.
	Partly bool `json:"partly,omitempty"`
}

// Reloaded is the result of reading node.hcl again.
type Reloaded struct {
	Node string `json:"node"`

	// NeedsProcess names the changes that only a new process can apply. If there is one, nothing
	// was applied, unless the request has asked for a part.
	NeedsProcess []string `json:"needs_process,omitempty"`
}

func (s *Server) postReload(w http.ResponseWriter, r *http.Request) error {
	var req ReloadRequest
	if err := decode(r.Body, &req); err != nil {
		return err
	}
	if s.opts.Reload == nil {
		return errorf(CodeNotFound, "`skein node upgrade "+s.opts.Self+"` starts a process that reads it", "this agent cannot read node.hcl again")
	}
	needs, err := s.opts.Reload(r.Context(), req.Partly)
	if err != nil {
		return errorf(CodeConflict, "correct node.hcl or add what is missing on this host, and try again", "not reloaded, and nothing has changed: %v", err)
	}
	if e := effectOf(r.Context()); len(needs) > 0 && !req.Partly {
		e.reached = append(e.reached, "node.hcl needs a new process")
	}
	return answer(w, Reloaded{Node: s.opts.Self, NeedsProcess: needs})
}
