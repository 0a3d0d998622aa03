package servers

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// promoteWithin is how long a promotion waits for the nodes. A node that has just been lost takes
// 4 s of that.
const promoteWithin = 8 * time.Second

func (s *Handlers) PostPromote(w http.ResponseWriter, r *http.Request) error {
	ctx, k := r.Context(), serverKeyIn(r)
	v, err := s.proposer.Current(ctx)
	if err != nil {
		return err
	}
	if _, err := s.serverCommand(k, document.ServerRequest{State: new(string(state.Enabled))}, ""); err != nil {
		return err // There is no such server.
	}
	if !v.Scope.HasSingle(k.Backend) {
		return document.Errorf(document.CodeConflict, `write balance = "single" in the backend`, "backend %q sends its clients to all of its servers", k.Backend)
	}
	address, err := s.opts.Candidate(k.Backend, k.Server)
	if err != nil {
		return document.Errorf(document.CodeConflict, "`skein server list "+k.Backend+"` shows the cause; a database's own tools change its primary", "%v; nothing was changed", err)
	}
	cmd := state.Choose{Backend: k.Backend, Server: k.Server, Address: address, Expect: v.Choices[k.Backend].Epoch, By: handler.Author(r), At: time.Now()}
	if v.Choices[k.Backend].Server != k.Server && len(v.Keepers) > 0 {
		for _, n := range s.peers.StatusOf(ctx, document.Selection{}).Nodes {
			_, keeps := v.Keepers[n.Name]
			if n.Report == nil && keeps {
				return document.Errorf(document.CodeConflict, "start it; or if it is off: `skein cluster takeover`",
					"node %s does not respond, and may still send clients to %s; nothing was changed", n.Name, v.Choices[k.Backend].Server)
			}
		}
	}
	if _, err := s.proposer.Propose(ctx, cmd); err != nil {
		return err
	}
	promoted, err := s.awaitPromotion(ctx, k)
	if err != nil {
		return err
	}
	return handler.Answer(w, promoted)
}

// awaitPromotion returns the server when every node that responds sends its clients there.
func (s *Handlers) awaitPromotion(ctx context.Context, k state.ServerKey) (document.ServerStatus, error) {
	for end := time.Now().Add(promoteWithin); ; {
		status := s.peers.StatusOf(ctx, document.Selection{Backends: []string{k.Backend}})
		late := slices.IndexFunc(status.Nodes, func(n document.NodeStatus) bool {
			return n.Role == config.Balancer.String() && n.Report != nil && n.Report.Chosen[k.Backend] != k.Server
		})
		for _, b := range status.Backends {
			for _, server := range b.Servers {
				if late < 0 && server.Backend == k.Backend && server.Name == k.Server {
					return server, nil
				}
			}
		}
		if time.Now().After(end) || !watch.Next(ctx, time.After(50*time.Millisecond)) {
			what := fmt.Sprintf("server %s is not a server of its backend any more", k)
			if late >= 0 {
				what = fmt.Sprintf("server %s was chosen, but node %s does not use it", k, status.Nodes[late].Name)
			}
			return document.ServerStatus{}, document.Errorf(document.CodeConflict, "`skein status` shows the cause", "%s", what)
		}
	}
}
