package revisions

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/api/internal/propose"
)

// GetNodeApplied waits until this node runs the revision, or knows that it will not.
func (s *Handlers) GetNodeApplied(w http.ResponseWriter, r *http.Request) error {
	rev, err := strconv.ParseUint(r.PathValue("revision"), 10, 64)
	if err != nil {
		return document.Errorf(document.CodeBadRequest, "", "revision %q is not a number", r.PathValue("revision"))
	}
	index, _ := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64) // Only an entry of a server has one.
	return handler.Answer(w, s.applied(r.Context(), rev, index, r.URL.Query().Get("text")))
}

// textOf returns the TextSum of a revision in this node's log, or "".
func (s *Handlers) textOf(rev uint64) string {
	if r, ok := s.opts.Views.Get().FormerRevision(rev); ok {
		return document.TextSum(r.Text)
	}
	return ""
}

// applied waits for a revision with that TextSum, which may be empty, and for the servers as of
// a log index, which may be 0.
func (s *Handlers) applied(ctx context.Context, rev, index uint64, text string) document.NodeApplied {
	differs := func(r document.Running) bool {
		own := r.Text
		if r.Revision != rev || own == "" {
			own = s.textOf(rev)
		}
		return text != "" && own != "" && own != text
	}
	start := time.Now()
	running, cancel := context.WithTimeout(ctx, propose.ApplyTimeout)
	defer cancel()
	run, err := s.opts.Running.Wait(running, func(r document.Running) bool {
		return (r.Revision >= rev || r.Tried >= rev) && r.Index >= index && !differs(r)
	})
	hasServers := index == 0 || run.Index >= index && (run.Error == "" || run.Tried > rev)
	runs := run.Revision >= rev && !differs(run) && hasServers
	a := document.NodeApplied{Node: s.opts.Self, Running: run.Revision, OK: runs && run.Blocked == "", TookMs: time.Since(start).Milliseconds()}
	switch {
	case runs:
		a.Error = run.Blocked
	case differs(run):
		a.Error = fmt.Sprintf("it has another text as revision %d", rev)
	case err != nil:
		a.Error = "not tried within " + propose.ApplyTimeout.String()
	default:
		a.Error = run.Error
	}
	if runs && s.opts.CheckProviders != nil {
		if err := s.opts.CheckProviders(s.opts.Views.Get().Config); err != nil {
			a.ProviderError = err.Error()
			a.OK, a.Error = false, cmp.Or(a.Error, a.ProviderError)
		}
	}
	if wait := s.sessionsWait(); runs && wait > 0 && s.opts.AwaitSessions != nil {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		if a.BGPError = s.opts.AwaitSessions(ctx, rev); a.BGPError != "" {
			a.OK, a.Error = false, cmp.Or(a.Error, a.BGPError)
		}
		a.TookMs = time.Since(start).Milliseconds()
	}
	return a
}

// EveryoneApplied asks all nodes to wait for a revision, and yields their answers as they come.
func (s *Handlers) EveryoneApplied(ctx context.Context, rev uint64) <-chan document.NodeApplied {
	return s.EveryoneServes(ctx, rev, 0)
}

// EveryoneServes is EveryoneApplied for a revision with its servers as of a log index.
func (s *Handlers) EveryoneServes(ctx context.Context, rev, index uint64) <-chan document.NodeApplied {
	nodes := s.opts.Views.Get().Nodes
	answers := make(chan document.NodeApplied, len(nodes))
	start, text := time.Now(), s.textOf(rev)
	question := fmt.Sprintf("/v1/node/applied/%d?text=%s", rev, text)
	if index > 0 {
		question += fmt.Sprintf("&index=%d", index)
	}
	var wg sync.WaitGroup
	for _, n := range nodes {
		wg.Go(func() {
			if n.Name == s.opts.Self {
				answers <- s.applied(ctx, rev, index, text)
				return
			}
			a, err := s.askApplied(ctx, n.Name, question)
			if err != nil {
				a = document.NodeApplied{Node: n.Name, Error: "cannot be reached: " + peers.Unreachable(err)}
			}
			a.TookMs = time.Since(start).Milliseconds()
			answers <- a
		})
	}
	go func() { // ends with the slowest answer, which is bounded
		wg.Wait()
		close(answers)
	}()
	return answers
}

// askApplied asks another node to wait for a revision. A live node is asked again after a failure,
// because another process may be taking over there. A dead one gets the revision when it is back.
func (s *Handlers) askApplied(ctx context.Context, node, question string) (a document.NodeApplied, err error) {
	ctx, cancel := context.WithTimeout(ctx, propose.ApplyTimeout+s.sessionsWait()+peers.PeerTimeout)
	defer cancel()
	for {
		if err := s.peers.CheckAlive(ctx, node); err != nil {
			return a, err
		}
		err = s.peers.Ask(ctx, node, question, &a)
		if err == nil {
			return a, nil
		}
		select {
		case <-time.After(askAgain):
		case <-ctx.Done():
			return a, err
		}
	}
}

// askAgain is between two attempts to ask a node that is alive.
const askAgain = 50 * time.Millisecond

// sessionsWait is how long a node may need for the BGP settings of a revision that it runs.
func (s *Handlers) sessionsWait() time.Duration {
	if c := s.opts.Views.Get().Config; c == nil || c.BGP == nil || len(c.BGP.Peers) == 0 {
		return 0
	}
	return sessionsTimeout
}

// sessionsTimeout is the time after that in which new BGP settings have to reach a node.
const sessionsTimeout = 40 * time.Second
