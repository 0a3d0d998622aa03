package revisions

import (
	"net/http"
	"net/netip"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// replayView returns a view that has only the configuration and the runtime changes of r.
func (s *Handlers) replayView(r *document.ReplayRequest) (*state.View, error) {
	v := &state.View{Lists: map[string][]state.ListEntry{}, Maps: map[string][]state.MapEntry{}}
	v.ServerEntries = s.opts.Views.Get().ServerEntries // Otherwise their backends would seem to change.
	v.Read(s.parseStored([]byte(r.Text)))
	if v.Config == nil {
		return nil, document.Errorf(document.CodeInvalidConfig, "", "this node cannot read the configuration")
	}
	for _, e := range r.Lists {
		p, err := netip.ParsePrefix(e.Key)
		if err != nil {
			return nil, document.Errorf(document.CodeBadRequest, "", "%q is not a network", e.Key)
		}
		v.Lists[e.Name] = append(v.Lists[e.Name], state.ListEntry{ListEntry: config.ListEntry{Prefix: p, In: e.In}})
	}
	for _, e := range r.Maps {
		v.Maps[e.Name] = append(v.Maps[e.Name], state.MapEntry{MapEntry: config.MapEntry{Key: e.Key, Backend: e.Backend}})
	}
	return v, nil
}

// PostNodeReplay decides this node's sample under the present configuration and under another.
func (s *Handlers) PostNodeReplay(w http.ResponseWriter, r *http.Request) error {
	var req document.ReplayRequest
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	after, err := s.replayView(&req)
	if err != nil {
		return err
	}
	e, err := s.proposer.ReplaySelf(after)
	if err != nil {
		return err
	}
	return handler.Answer(w, e)
}
