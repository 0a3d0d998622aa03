package probe

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// request asks a peer to probe ports of the sender.
type request struct {
	Probes []probe `json:"probes"`
	Routes bool    `json:"routes,omitempty"` // The peer sends its routes.
}

type probe struct {
	Port   port           `json:"port"`
	At     netip.AddrPort `json:"at"`
	Failed bool           `json:"failed,omitempty"` // It has just begun to fail.
	Admits bool           `json:"admits,omitempty"` // Clients arrive although it fails.

	// The probe of a VIP that the node does not hold goes to it by way of its own address. The node
	// finds the result itself, by the sequence number.
	Via      netip.Addr `json:"via,omitzero"`
	Sequence uint32     `json:"sequence,omitempty"`
}

// answer has a result for each probe of a request.
type answer struct {
	Results []result `json:"results"`
	Routes  []route  `json:"routes,omitempty"`
	node    string
}

type result struct {
	Passed bool     `json:"passed,omitempty"`
	Void   bool     `json:"void,omitempty"` // The probe could not be sent.
	Own    standing `json:"own,omitempty"`  // of the same port on the node that answers
}

const (
	exchangeTimeout = 1500 * time.Millisecond
	idleTimeout     = 10 * time.Minute // of a connection whose peer may have lost power
	maxMessage      = 64 << 10
)

// link is a connection between two probers.
type link struct {
	conn    net.Conn
	limit   *io.LimitedReader
	decoder *json.Decoder
}

func newLink(conn net.Conn) *link {
	limit := &io.LimitedReader{R: conn}
	return &link{conn: conn, limit: limit, decoder: json.NewDecoder(limit)}
}

func (l *link) send(message any) error { return json.NewEncoder(l.conn).Encode(message) }

func (l *link) receive(message any) error {
	l.limit.N = maxMessage
	return l.decoder.Decode(message)
}

// serve answers the requests of peers until ctx ends.
func (p *Prober) serve(ctx context.Context) {
	defer context.AfterFunc(ctx, func() { p.Listener.Close() })()
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		conn, err := p.Listener.Accept()
		if err != nil {
			return // The listener is closed.
		}
		wg.Go(func() {
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			for l := newLink(conn); conn.SetDeadline(time.Now().Add(idleTimeout)) == nil; {
				var q request
				if l.receive(&q) != nil || len(q.Probes) > maxProbes || l.send(p.answer(q)) != nil {
					return
				}
			}
		})
	}
}

// answer sends the probes of a request.
func (p *Prober) answer(q request) answer {
	a := answer{Results: make([]result, len(q.Probes))}
	if q.Routes {
		a.Routes = p.routes.Get()
	}
	recalled := false
	p.locked(func(l *ledger) {
		for i, each := range q.Probes {
			own, again := l.own(each)
			a.Results[i].Own, recalled = own, recalled || again
		}
	})
	if recalled {
		select {
		case p.recall <- struct{}{}:
		default:
		}
	}
	var wg sync.WaitGroup
	for i, each := range q.Probes {
		wg.Go(func() {
			if each.Via.IsValid() {
				a.Results[i].Void = knockVia(each) != nil
				return
			}
			// A node that drains a VIP still has the address, so the probe would reach its own port.
			if isLocal(each.At.Addr()) {
				a.Results[i].Void = true
				return
			}
			passed, err := knock(each.At, each.Port.UDP)
			a.Results[i].Passed, a.Results[i].Void = passed, err != nil
			p.locked(func(l *ledger) { l.witness(each, passed) })
		})
	}
	wg.Wait()
	return a
}

// peerLinks has the connections to the peers. One goroutine uses it.
type peerLinks struct {
	dial  func(ctx context.Context, node string) (net.Conn, error)
	peers map[string]*peerLink
}

type peerLink struct {
	link  *link     // nil while there is no connection
	retry time.Time // of a peer that is down
}

// redialAfter is the time between attempts to connect to a peer.
const redialAfter = 3 * time.Second

// keep closes the connections to all other nodes than these.
func (ls *peerLinks) keep(nodes []string) {
	for name, p := range ls.peers {
		if slices.Contains(nodes, name) {
			continue
		}
		if p.link != nil {
			p.link.conn.Close()
		}
		delete(ls.peers, name)
	}
}

// ask sends q to the nodes at once, and returns the answers of those that respond.
func (ls *peerLinks) ask(ctx context.Context, nodes []string, q request) []answer {
	if ls.peers == nil {
		ls.peers = map[string]*peerLink{}
	}
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	answers := make([]answer, len(nodes))
	var wg sync.WaitGroup
	for i, name := range nodes {
		if ls.peers[name] == nil {
			ls.peers[name] = &peerLink{}
		}
		p := ls.peers[name]
		wg.Go(func() { answers[i] = ls.exchange(ctx, name, p, q) })
	}
	wg.Wait()
	return slices.DeleteFunc(answers, func(a answer) bool { return len(a.Results) != len(q.Probes) })
}

// exchange returns the answer of one peer, which is empty after an error.
func (ls *peerLinks) exchange(ctx context.Context, name string, p *peerLink, q request) answer {
	if p.link == nil {
		if time.Now().Before(p.retry) {
			return answer{}
		}
		conn, err := ls.dial(ctx, name)
		if err != nil {
			p.retry = time.Now().Add(redialAfter)
			return answer{}
		}
		p.link = newLink(conn)
	}
	conn := p.link.conn
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	a := answer{node: name}
	failed := p.link.send(q) != nil || p.link.receive(&a) != nil
	if !stop() || failed {
		conn.Close()
		p.link = nil
		return answer{}
	}
	return a
}
