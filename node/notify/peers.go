package notify

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/notify/incident"
	"github.com/skeinlb/skein/state"
)

const (
	// peerTimeout bounds an exchange, and so the delay that a dead peer adds to a message.
	peerTimeout = 2 * time.Second
	maxExchange = 16 << 20 // bytes
)

// exchange is the request to a peer, and its response. A connection carries one of each.
type exchange struct {
	Outbox  incident.Outbox
	Claimed []string `json:",omitempty"` // in a response: the receivers that the node is sending to
}

func (e *exchange) read(conn net.Conn) error {
	return json.NewDecoder(io.LimitReader(conn, maxExchange)).Decode(e)
}

func (e *exchange) write(conn net.Conn) error {
	data, err := json.Marshal(e)
	if err == nil {
		_, err = conn.Write(data)
	}
	return err
}

// closeWith closes c when ctx ends. An error of that changes nothing for the caller.
func closeWith(ctx context.Context, c io.Closer) {
	context.AfterFunc(ctx, func() { _ = c.Close() })
}

func (n *Notifier) servePeers(ctx context.Context) {
	closeWith(ctx, n.opts.Listener)
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		conn, err := n.opts.Listener.Accept()
		if err != nil {
			return // The listener is closed.
		}
		wg.Go(func() {
			if err := n.respond(ctx, conn); err != nil {
				n.opts.Log.Debug("notification queue not exchanged", "err", err)
			}
		})
	}
}

func (n *Notifier) respond(ctx context.Context, conn net.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	closeWith(ctx, conn)
	var request, response exchange
	if err := request.read(conn); err != nil {
		return err
	}
	// Claims are read before the outbox, and released after their receipt is in it. So a response
	// has the claim or the receipt of each delivery.
	for _, r := range n.receivers.Get() {
		if r.claimed.Load() {
			response.Claimed = append(response.Claimed, r.name)
		}
	}
	n.merge(request.Outbox)
	response.Outbox = n.outbox.Get()
	return response.write(conn)
}

// exchangeWith merges the outboxes of this node and a peer. ctx must end soon.
func (n *Notifier) exchangeWith(ctx context.Context, peer string) (claimed []string, err error) {
	conn, err := n.opts.Dial(ctx, peer)
	if err != nil {
		return nil, err
	}
	closeWith(ctx, conn)
	request, response := exchange{Outbox: n.outbox.Get()}, exchange{}
	if err := request.write(conn); err != nil {
		return nil, err
	}
	if err := response.read(conn); err != nil {
		return nil, err
	}
	n.merge(response.Outbox)
	return response.Claimed, nil
}

// exchangeAll exchanges with all peers at once, and reports whether all have responded. It gives up
// as soon as one has claimed the named receiver, so that the caller's own claim blocks nobody.
func (n *Notifier) exchangeAll(ctx context.Context, receiver string) (complete, contended bool) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	var missing, taken atomic.Bool
	var wg sync.WaitGroup
	for _, peer := range n.opts.Views.Get().Nodes {
		if peer.Name == n.opts.Node {
			continue
		}
		wg.Go(func() {
			claimed, err := n.exchangeWith(ctx, peer.Name)
			if err != nil {
				missing.Store(true)
			} else if slices.Contains(claimed, receiver) {
				taken.Store(true)
				cancel()
			}
		})
	}
	wg.Wait()
	return !missing.Load(), taken.Load()
}

// replicate brings each change of the outbox to the peers, and then into the cluster's events. An
// event has no receivers, so a peer that learned of a message only from it would not deliver it.
func (n *Notifier) replicate(ctx context.Context) {
	var pause time.Duration
	for n.awaitIncidentReceivers(ctx) {
		outbox, changed := n.outbox.Watch()
		_, led := n.opts.Speaks()
		complete, _ := n.exchangeAll(ctx, "")
		var retry <-chan time.Time
		if stored := n.storeEvents(ctx, outbox); stored && complete {
			pause = 0
		} else {
			pause = backOff(pause)
			retry = time.After(pause)
		}
		if !watch.Next(ctx, retry, changed, led) {
			return
		}
	}
}

// storeEvents adds messages to `skein events`.
func (n *Notifier) storeEvents(ctx context.Context, outbox incident.Outbox) (done bool) {
	view := n.opts.Views.Get()
	events := outbox.Merge(incident.FromEvents(view.Events)).Unstored()
	if len(events) == 0 || !view.StoresEvents() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	err := n.opts.Propose(ctx, state.RecordEvents{Expect: view.LastEvent(), Events: events})
	if err != nil {
		n.opts.Log.Debug("incident not stored yet", "err", err)
	}
	return err == nil
}
