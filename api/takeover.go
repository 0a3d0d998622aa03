package api

import (
	"net/http"
)

// takeoverLevel is the level of the log from which a node can take the cluster over.
const takeoverLevel = 7

// Takeover is the result of a node's takeover of the cluster.
type Takeover struct {
	AsOf     AsOf     `json:"as_of"`
	Node     string   `json:"node"`     // the only voter, until the others are back
	Absent   []string `json:"absent"`   // members that did not respond
	Revision uint64   `json:"revision"` // of the configuration that the cluster goes on with
}

func (s *Server) postTakeover(w http.ResponseWriter, r *http.Request) error {
	if s.opts.TakeOver == nil {
		return errorf(CodeNotFound, "", "this is not a node of a cluster")
	}
	absent, err := s.opts.TakeOver(withAuthor(r.Context(), s.author(r)))
	if err != nil {
		return err
	}
	return answer(w, Takeover{
		AsOf: s.asOf(), Node: s.opts.Self, Absent: append([]string{}, absent...), Revision: s.opts.Views.Get().Revision.Number,
	})
}

// takeoverHint names the command that lets a node without a majority accept changes.
func takeoverHint(level int) string {
	if level < takeoverLevel {
		return "If the missing hosts are lost for good, stop the agent here and type `skein cluster recover`"
	}
	return "If the missing hosts are off, `skein cluster takeover` lets this one accept changes"
}
