package propose

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/change"
	"github.com/skeinlb/skein/state"
)

func replayRequest(v *state.View) (r document.ReplayRequest) {
	r.Text = string(v.Config.Text)
	for name, entries := range v.Lists {
		for _, e := range entries {
			r.Lists = append(r.Lists, document.ReplayEntry{Name: name, Key: e.Prefix.String(), In: e.In})
		}
	}
	for name, entries := range v.Maps {
		for _, e := range entries {
			r.Maps = append(r.Maps, document.ReplayEntry{Name: name, Key: e.Key, Backend: e.Backend})
		}
	}
	return r
}

func (s *Proposer) ReplaySelf(after *state.View) (*document.Effect, error) {
	before := s.opts.Views.Get()
	if s.opts.Replay == nil || before.Config == nil {
		return &document.Effect{Groups: []document.EffectGroup{}}, nil
	}
	return s.opts.Replay(before, after)
}

// Effect returns the findings of the step from this node's view to after, and asks all nodes what it
// would do to their traffic. It returns nil if there is neither a finding nor a sample.
func (s *Proposer) Effect(ctx context.Context, after *state.View) *document.Effect {
	v := s.opts.Views.Get()
	if v.Config == nil || after.Config == nil {
		return nil
	}
	all := &document.Effect{Groups: []document.EffectGroup{}, Findings: s.derive(v, after)}
	for _, f := range change.NewUncertifiedHosts(v, after, time.Now()) {
		if !slices.ContainsFunc(all.Findings, func(derived document.EffectFinding) bool { return derived.Name == f.Name }) {
			all.Findings = slices.Insert(all.Findings, 0, f)
		}
	}
	if s.opts.Replay == nil || v.Config.Changes.NoSample {
		if all.Findings == nil {
			return nil
		}
		return all
	}
	req, parts := replayRequest(after), make([]*document.Effect, len(v.Nodes))
	var wg sync.WaitGroup
	for i, n := range v.Nodes {
		wg.Go(func() {
			if n.Name == s.opts.Self {
				parts[i], _ = s.ReplaySelf(after)
				return
			}
			var e document.Effect
			if s.peers.AskMember(ctx, http.MethodPost, n.Name, "/v1/node/replay", req, &e) == nil {
				parts[i] = &e
			}
		})
	}
	wg.Wait()
	for i, e := range parts {
		if e != nil {
			all.Merge(e)
		} else if v.Nodes[i].Role != state.Witness {
			all.Missing = append(all.Missing, v.Nodes[i].Name)
		}
	}
	return all
}
