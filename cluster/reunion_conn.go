package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skeinlb/skein/cluster/internal/membership"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// Every connection of Raft begins with a comparison of the histories. Each message is a frame:
//
//	dialer    LogSummary
//	acceptor  LogSummary, with PeerMark
//	dialer    MarkStatus
//	both      StateSummary, the dialer first, and only if the logs have diverged
//	loser     one Certificate, then one Secret, for each that the winner adopts
//
// So nodes that agree spend one round trip. A reverted disk means new connections, and comparedConn
// closes one whose comparison is out of date.

const (
	// rejoinPause is the pause between two comparisons with a node whose history differs.
	rejoinPause = 100 * time.Millisecond
	// rejoinWait bounds awaitOneHistory. A node that starts opens its stored writer after 3 s.
	rejoinWait = 1500 * time.Millisecond
)

// dial opens a connection for Raft.
func (r *reunion) dial(ctx context.Context, node string) (net.Conn, error) {
	if r.removedBy.Get() == node {
		return nil, ErrRemoved // meetWhileLeaderless asks again, and less often than Raft.
	}
	conn, v, err := r.open(ctx, node)
	if err != nil {
		return nil, err
	}
	if !v.AllowsRaft() {
		conn.Close()
		watch.Next(ctx, time.After(rejoinPause))
		return nil, errDiverged
	}
	return conn, nil
}

// meet compares the histories over a connection that Raft does not get.
func (r *reunion) meet(ctx context.Context, node string) (membership.Verdict, error) {
	ctx, cancel := context.WithTimeout(ctx, rpcTimeout)
	defer cancel()
	conn, v, err := r.open(ctx, node)
	if err == nil {
		conn.Close()
	}
	return v, err
}

// awaitOneHistory gives two histories a moment to be joined. It fails if the node does not answer.
func (r *reunion) awaitOneHistory(ctx context.Context, node string) error {
	for begun := time.Now(); time.Since(begun) < rejoinWait; {
		if v, err := r.meet(ctx, node); err != nil || v == membership.VerdictAgree {
			return err
		}
		if !watch.Next(ctx, time.After(rejoinPause)) {
			return ctx.Err()
		}
	}
	return nil
}

func (r *reunion) open(ctx context.Context, node string) (net.Conn, membership.Verdict, error) {
	if !watch.Next(ctx, nil, r.c.started) {
		return nil, "", ctx.Err()
	}
	dialed, err := r.c.dial(ctx, node, alpnComparedRaft)
	if err != nil {
		return nil, "", err
	}
	conn := dialed.(*tls.Conn)
	return r.handshake(ctx, conn, r.c.mux.peerOf(conn), true)
}

// accept hands a connection to Raft if the comparison allows it.
func (r *reunion) accept(conn *tls.Conn, p peer, raftQueue *queue) {
	ctx, cancel := context.WithTimeout(context.Background(), handshakeTime)
	defer cancel()
	if compared, v, err := r.handshake(ctx, conn, p, false); err == nil && v.AllowsRaft() {
		raftQueue.put(compared)
	} else {
		conn.Close()
	}
}

// handshake compares the histories. It closes the connection if it fails.
func (r *reunion) handshake(ctx context.Context, conn *tls.Conn, p peer, dialed bool) (net.Conn, membership.Verdict, error) {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	compared := &comparedConn{Conn: conn, r: r, round: r.round.Load()}
	// The exception that admits makes for a dialing voter leaves the peer a stranger.
	h := handshake{
		r: r, conn: conn, dialed: dialed, stranger: !r.c.admits(p, alpnComparedRaft, false),
		own: r.c.ownSide(), other: &membership.Side{Name: p.name},
	}
	v, err := h.run()
	if err != nil {
		conn.Close()
		if dialed {
			r.noteRefusal(p.name, err)
		}
		return nil, "", err
	}
	compared.lineages = [2]uint64{h.own.Lineage, h.other.Lineage}
	if v == membership.VerdictAgree && h.own.PeerMark == membership.MarkAhead && !h.other.Withdrawn {
		compared.awaited.Store(&h.other.Mark)
	}
	return compared, v, nil
}

// handshake is one comparison on the wire.
type handshake struct {
	r          *reunion
	conn       *tls.Conn
	dialed     bool
	stranger   bool // The peer has a member's name and address, but a key that the state lacks.
	own, other *membership.Side

	// These are set if the logs have diverged.
	view   *state.View
	parcel membership.Parcel // from a loser
}

func (h *handshake) run() (membership.Verdict, error) {
	c := h.r.c
	if c.raft.LastIndex() < c.lineageStart() {
		return "", errCompareAgain // Raft has restored a snapshot, and still has the former log.
	}
	if err := h.exchangeLogs(); err != nil {
		return "", err
	}
	if membership.Diverged(h.own, h.other) {
		if err := h.exchangeStates(); err != nil {
			return "", err
		}
		if err := h.exchangeParcel(membership.Wins(h.own, h.other)); err != nil {
			return "", err
		}
	}
	if !h.stranger {
		return h.r.conclude(h.own, h.other, h.parcel), nil
	}
	// Only a rotation that this node has missed explains the key. The stranger never gets this log.
	if h.other.Rotation > h.own.Rotation && membership.Joinable(h.own, h.other) {
		h.r.conclude(h.own, h.other, h.parcel)
	}
	return membership.VerdictIgnore, nil
}

func (h *handshake) exchangeLogs() error {
	if h.dialed {
		if err := swapJSON(h.conn, h.own.LogSummary, &h.other.LogSummary); err != nil {
			return err
		}
		h.answerMark()
		return sendJSON(h.conn, h.own.PeerMark)
	}
	if err := receiveJSON(h.conn, &h.other.LogSummary); err != nil {
		return err
	}
	h.answerMark()
	return swapJSON(h.conn, h.own.LogSummary, &h.other.PeerMark)
}

func (h *handshake) answerMark() {
	if h.own.Lineage == h.other.Lineage {
		h.own.PeerMark = h.r.c.answerMark(h.other.Mark)
	}
}

func (h *handshake) exchangeStates() error {
	view, err := h.r.wholeView()
	if err != nil {
		return err
	}
	if membership.Lineage(membership.LineageStart(view)) != h.own.Lineage {
		return errCompareAgain // With the winner's epochs, this node would cause another takeover.
	}
	h.own.StateSummary = h.r.c.summarizeState(view)
	h.view = view
	if h.stranger {
		h.own.Inventory = nil
	}
	sent := h.own.StateSummary
	if h.stranger {
		sent.History = nil
	}
	if h.dialed {
		return swapJSON(h.conn, sent, &h.other.StateSummary)
	}
	if err := receiveJSON(h.conn, &h.other.StateSummary); err != nil {
		return err
	}
	return sendJSON(h.conn, sent)
}

func sendJSON[T any](conn net.Conn, message T) error {
	body, err := json.Marshal(message)
	if err == nil {
		_, err = conn.Write(appendFrame(nil, frame{kind: frameOK, body: body}))
	}
	return err
}

func receiveJSON[T any](conn net.Conn, message *T) error {
	f, err := readFrame(conn, maxFrame)
	if err != nil {
		return err
	}
	return json.Unmarshal(f.body, message)
}

// swapJSON sends a message and receives one. It reads after a failed write too: in TLS 1.3 the
// refusal of a certificate arrives after the client's handshake.
func swapJSON[S, R any](conn net.Conn, sent S, received *R) error {
	sendErr := sendJSON(conn, sent)
	return cmp.Or(receiveJSON(conn, received), sendErr)
}

// isAlert reports whether err is an alert that the other end of TLS has sent.
func isAlert(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error"
}

// comparedConn carries Raft's messages for as long as its comparison holds. Raft closes it after an
// error, and the next connection is compared anew.
type comparedConn struct {
	net.Conn
	r        *reunion
	round    uint64
	lineages [2]uint64                          // of both nodes at the comparison
	awaited  atomic.Pointer[membership.LogMark] // the peer's mark, until this log has it
}

func (c *comparedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.valid() {
		return 0, errCompareAgain
	}
	return n, err
}

func (c *comparedConn) Write(b []byte) (int, error) {
	if !c.valid() {
		return 0, errCompareAgain
	}
	return c.Conn.Write(b)
}

func (c *comparedConn) valid() bool {
	node := c.r.c
	now := membership.Lineage(node.lineageStart())
	if c.round != c.r.round.Load() || now != c.lineages[0] && now != c.lineages[1] {
		return false
	}
	mark := c.awaited.Load()
	if mark == nil {
		return true
	}
	// This log was only behind. It diverges if it goes on without the peer's entries.
	leads := node.raft.State() == raft.Leader
	status := node.statusOf(*mark)
	if status == membership.MarkPresent {
		c.awaited.Store(nil)
	}
	return status == membership.MarkPresent || status == membership.MarkAhead && !leads
}
