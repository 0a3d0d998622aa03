package node

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/acme"
	"github.com/skeinlb/skein/state"
)

// coupleChallenges: what certificate authorities ask, in the log -> the engine, and from there to this node's gossip.
func (n *Node) coupleChallenges(ctx context.Context) {
	if n.engine != nil {
		n.machine.Views().Each(ctx, func(*state.View) { n.tell(n.tellChallenges) })
	}
}

func (n *Node) tellChallenges(v *state.View) {
	n.challengesTold.tell(v, n.engine, n.log, n.answers.Set)
}

// challengeSetter is an engine that answers certificate authorities.
type challengeSetter interface {
	SetChallenges([]engine.Challenge) error
}

// answers are what an engine says to certificate authorities. The zero value is none.
type answers struct {
	newest uint64 // index of the newest command that has brought one
	known  map[state.Challenge]engine.Challenge
}

// tell has e answer the challenges of a view. said is told the index of the newest command that has brought one.
func (a *answers) tell(v *state.View, e challengeSetter, log *slog.Logger, said func(uint64)) {
	newest, changed := a.take(v, func(c state.Challenge, err error) {
		log.Error("ACME challenge cannot be answered", "name", c.Name, "why", err)
	})
	if !changed {
		return
	}
	if err := e.SetChallenges(a.all()); err != nil {
		log.Error("the engine refused the ACME challenges", "why", err)
		return
	}
	said(newest)
}

// take makes the answers to the challenges of a view, and says whether there are other ones than before.
func (a *answers) take(v *state.View, failed func(state.Challenge, error)) (newest uint64, changed bool) {
	next := map[state.Challenge]engine.Challenge{}
	newest = a.newest
	for _, m := range v.ManagedCertificates {
		if m.Order == nil || len(m.Order.Challenges) == 0 {
			continue
		}
		newest = max(newest, m.Index)
		for _, c := range m.Order.Challenges {
			answer, known := a.known[c]
			if !known {
				said, err := acme.AnswerTo(c)
				if err != nil {
					failed(c, err)
					continue
				}
				answer = engine.Challenge{Token: said.Token, Answer: said.Text, Name: said.Name, Certificate: said.Certificate}
			}
			next[c] = answer
		}
	}
	changed = newest != a.newest || len(next) != len(a.known)
	a.known, a.newest = next, newest
	return newest, changed
}

func (a *answers) all() (all []engine.Challenge) {
	for _, c := range a.known {
		if c.Token != "" || c.Name != "" { // else a record of DNS answers
			all = append(all, c)
		}
	}
	return all
}

// answerTime is how long nodes may take to learn of a challenge: gossip needs a second or two, and a node that has died is known to be dead later.
const answerTime = 30 * time.Second

// answered returns when every balancer that lives answers the challenges that the command at index has brought. An authority asks from several
// places at once, and each may meet another node.
func (n *Node) answered(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	if n.engine != nil {
		if _, err := n.answers.Wait(ctx, func(newest uint64) bool { return newest >= index }); err != nil {
			return fmt.Errorf("%s cannot answer the authority's challenge yet: %w", n.conf.Name, err)
		}
	}
	members, err := n.cluster.Members().Wait(ctx, func(all []cluster.Member) bool { return n.silent(all, index) == "" })
	if err != nil {
		return fmt.Errorf("%s cannot answer the authority's challenge yet: %w", n.silent(members, index), err)
	}
	return nil
}

// silent is another balancer that lives and does not know the challenges of that command; "": there is none.
func (n *Node) silent(members []cluster.Member, index uint64) string {
	for _, b := range n.machine.Views().Get().Nodes {
		if b.Role != state.Balancer || b.Name == n.conf.Name {
			continue
		}
		if slices.ContainsFunc(members, func(m cluster.Member) bool { return m.Name == b.Name && m.Alive && readSummary(m.Meta).Answers < index }) {
			return b.Name
		}
	}
	return ""
}
