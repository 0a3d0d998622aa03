package node

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
)

// proposer is cluster.Propose with the API's words for what can go wrong.
type proposer struct{ c *cluster.Cluster }

func (p proposer) Propose(ctx context.Context, cmd []byte) ([]byte, uint64, error) {
	result, index, err := p.c.Propose(ctx, cmd)
	return result, index, apiError(err)
}

// Propose has the cluster carry out a command. The error is the log's, or the refusal of the machine.
func (n *Node) Propose(ctx context.Context, cmd state.Command) error {
	result, _, err := n.cluster.Propose(ctx, state.Encode(cmd))
	if err != nil {
		return err
	}
	r, err := state.DecodeResult(result)
	if err != nil {
		return err
	}
	return r.Err()
}

// translated is an error with its own text and a sentinel of the API.
type translated struct{ error, is error }

func (t translated) Unwrap() error { return t.is }
func (t translated) Error() string { return t.error.Error() }

func apiError(err error) error {
	var left *cluster.Superseded
	switch {
	case errors.As(err, &left):
		return translated{err, api.ErrNoLeader}
	case errors.Is(err, cluster.ErrNoLeader), errors.Is(err, cluster.ErrNoQuorum), errors.Is(err, state.ErrNotFounded):
		return translated{err, api.ErrNoLeader}
	case errors.Is(err, cluster.ErrUnknownOutcome): // The write that has failed may yet be committed.
		return translated{err, api.ErrUnknownOutcome}
	case errors.Is(err, cluster.ErrDisk):
		// As without a leader, the node then serves a renewed certificate from its own file.
		return document.Errorf(document.CodeNoQuorum,
			"free space on this disk, or repair it. Meanwhile the same command, or a reload, works on another host whose disk is healthy", "%v", err)
	case errors.Is(err, state.ErrTooEarly), errors.Is(err, state.ErrTooNew):
		return api.Outdated(err)
	}
	return err
}

// peers is the way to the other nodes, for the API.
type peers struct{ n *Node }

func (p peers) Members() []api.Member {
	var ms []api.Member
	seen := p.n.guard.State().Get()
	for _, m := range p.n.cluster.Members().Get() {
		alive := m.Alive
		// Gossip misses a node after seconds, the guards after milliseconds. But a new node's guard
		// starts after its agent, so the silence of one that was never heard proves nothing.
		peer, known := seen.Peers[m.Name]
		heard := known && peer.Age >= 0
		if heard && seen.Connected && vipstate.Gone(peer) {
			alive = false
		}
		ms = append(ms, api.Member{Name: m.Name, Voter: m.Voter, Alive: alive || m.Name == p.n.conf.Name})
	}
	return ms
}

func (p peers) Dial(ctx context.Context, node string) (net.Conn, error) {
	return p.n.cluster.Dial(ctx, node, cluster.ALPNAPI)
}

// operations are the acts on the cluster that need more than a proposal.
type operations struct{ n *Node }

func (o operations) NewToken(ctx context.Context, role string, expires time.Duration, uses int) (document.Token, error) {
	ends := time.Now().Add(expires)
	id, text, err := o.n.cluster.CreateTokenAnnotated(ctx, state.Role(role), expires, uses, annotationOf(ctx))
	if err != nil {
		return document.Token{}, apiError(err)
	}
	return document.Token{ID: id, Token: text, Role: role, Uses: uses, ExpiresAt: ends, Address: advertise(o.n.conf).String()}, nil
}

func (o operations) Upgrade(ctx context.Context, drain time.Duration) (document.Successor, error) {
	return o.n.upgrade.Upgrade(ctx, drain)
}

func (o operations) RemoveNode(ctx context.Context, name string) error {
	err := o.n.cluster.RemoveNodeAnnotated(ctx, name, annotationOf(ctx))
	if errors.Is(err, cluster.ErrNeeded) {
		return &document.Error{Code: document.CodeConflict, Message: err.Error()}
	}
	return apiError(err)
}

func (o operations) rotate(ctx context.Context) error {
	return apiError(o.n.cluster.BeginRotation(ctx, annotationOf(ctx)))
}

// annotationOf is who has asked for an operation, and why.
func annotationOf(ctx context.Context) state.Annotation {
	return state.Annotation{By: api.AuthorOf(ctx), Why: api.MessageOf(ctx)}
}
