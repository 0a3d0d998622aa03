package sharing

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
)

const (
	// stepEvery is how often demands are measured while several nodes use a server.
	stepEvery = 100 * time.Millisecond
	// trimEvery is how soon connections beyond a share are counted again: another node waits for
	// them.
	trimEvery = 20 * time.Millisecond
	// demandLasts is how long the highest demand counts.
	demandLasts = 500 * time.Millisecond
	// A node that does not confirm claims within these times counts as cut off. The second one is
	// for a node that its guard reports as not fit.
	confirmWithin, confirmUnfitWithin = time.Second, 200 * time.Millisecond
)

// claim is what a node publishes about one server.
type claim struct {
	places       int64 // The node has no more connections, and opens no more.
	demand, open int64
}

// shares divides each server's max_connections among the nodes.
//
// A node lowers its share before it publishes a lower claim. It raises its share only after all
// others have confirmed the higher claim, and only as far as their claims leave room. A
// confirmation travels behind its sender's own claims. So of two nodes that raise at once, at least
// one sees the other's claim, and the shares never add up to more than the limit.
type shares struct {
	// Immutable.
	self   string
	notify chan<- struct{}
	send   func(frame []byte)

	plan    *plan.Plan
	layout  layout
	nodes   []string // They are sorted, and include this one.
	servers map[uint64]*server
	peers   map[string]*peer
	limited config.BackendMemo[bool] // It spares each new plan a look at all servers.

	// A process that starts takes no share of a server that others use before it has heard them.
	started bool
	startBy time.Time

	serial      uint64 // It identifies the published claims.
	published   map[uint64]claim
	publishedAt time.Time
}

// server is one that has a limit.
type server struct {
	*plan.Server
	serving map[string]bool // It is nil for a backend of pages or of authentication, which any node may use.
	granted int64           // All nodes have confirmed a claim of at least this.
	share   int64

	demand   int64
	demandAt time.Time
}

type peer struct {
	connected bool
	serial    uint64
	claims    map[uint64]claim
	confirmed uint64 // It is the serial of this node's claims that the peer has received.
}

func newShares(self string, notify chan<- struct{}, send func([]byte)) shares {
	return shares{self: self, notify: notify, send: send, peers: map[string]*peer{}, serial: rand.Uint64()}
}

// serverID is the same on all nodes, which may name the servers from DNS differently.
func serverID(s *plan.Server) uint64 {
	if s.Host != "" {
		return plan.HashName(s.Backend + " " + s.Addr.String())
	}
	return plan.HashName(s.Backend + "/" + s.Name)
}

// configure takes the servers from p, which may be nil.
func (h *shares) configure(p *plan.Plan, l layout) {
	h.plan, h.layout = p, l
	h.nodes = slices.Sorted(slices.Values(append(slices.Clone(l.peers), h.self)))
	maps.DeleteFunc(h.peers, func(name string, p *peer) bool { return !p.connected && !slices.Contains(l.peers, name) })
	if p == nil {
		return
	}
	before := h.servers
	h.servers = map[uint64]*server{}
	var serving map[string]map[string]bool
	limited := h.limited.Update(p.Config.Backends, mayHaveLimit)
	for i, b := range p.Backends {
		if !limited[i] {
			continue
		}
		for _, s := range b.Servers {
			if s.ConnectionLimit() == 0 {
				continue
			}
			if serving == nil {
				serving = l.serving(p.Config, h.nodes)
			}
			id := serverID(s)
			if h.servers[id] = before[id]; before[id] == nil {
				h.servers[id] = &server{granted: -1}
			}
			h.servers[id].Server, h.servers[id].serving = s, serving[b.Name]
		}
	}
}

// mayHaveLimit reports whether the configuration or an agent can limit a server of b.
func mayHaveLimit(b *config.Backend) bool {
	return b.Agent != nil || slices.ContainsFunc(b.Servers, func(s *config.Server) bool { return s.MaxConnections != 0 })
}

// heard reports whether a peer takes part at present, and so has to confirm claims.
func (h *shares) heard(name string, now time.Time) bool {
	p, patience := h.peers[name], confirmWithin
	if h.layout.unfit[name] {
		patience = confirmUnfitWithin
	}
	return p != nil && p.connected && (p.confirmed == h.serial || now.Sub(h.publishedAt) < patience)
}

func (h *shares) confirmed(now time.Time) bool {
	return !slices.ContainsFunc(h.layout.peers, func(name string) bool { return h.heard(name, now) && h.peers[name].confirmed != h.serial })
}

// step sets the shares, and publishes the claims if the last ones are confirmed. It returns the
// servers at which the engine has something to do, and when the next step is due, if ever.
func (h *shares) step(now time.Time) (changed []*plan.Server, due time.Time) {
	soon := func(d time.Duration) {
		if due.IsZero() || now.Add(d).Before(due) {
			due = now.Add(d)
		}
	}
	confirmed, claims := h.confirmed(now), make(map[uint64]claim, len(h.servers))
	alone := !slices.ContainsFunc(h.layout.peers, func(name string) bool { return h.heard(name, now) })
	if h.plan != nil && !h.started {
		h.startBy = cmp.Or(h.startBy, now.Add(confirmWithin))
		h.started = !now.Before(h.startBy)
		soon(stepEvery)
	}
	waiting := !h.started && slices.ContainsFunc(h.layout.peers, func(name string) bool { return h.peers[name] == nil })
	for id, s := range h.servers {
		s.measure(now)
		want, room, sole := h.divide(id, s, now)
		switch {
		case waiting && !sole:
			s.granted = 0
		case alone || s.granted < 0: // For a new server, all nodes begin with the same division.
			s.granted = want
		case confirmed:
			s.granted = max(s.granted, h.published[id].places)
		}
		share := max(0, min(want, s.granted, room))
		s.SetShare(share, h.notify)
		open := s.Open.Load() // It is read after the share was set, so no connection is missed.
		if share != s.share || open > share {
			changed = append(changed, s.Server)
		}
		if s.share, claims[id] = share, (claim{places: max(want, open)}); sole {
			continue // Its demand matters to no other node, and changes all the time.
		}
		claims[id] = claim{max(want, open), s.demand, open}
		if open > share && s.UnderWay() < open {
			soon(trimEvery)
		} else if s.demand > 0 || open > 0 {
			soon(stepEvery)
		}
	}
	// New figures alone are not urgent, and change with every request.
	news, urgent := !maps.Equal(claims, h.published), !maps.EqualFunc(claims, h.published, func(a, b claim) bool { return a.places == b.places && a.demand <= b.demand })
	if news && !urgent && now.Sub(h.publishedAt) < stepEvery {
		soon(stepEvery)
	} else if news && confirmed {
		for id, s := range h.servers {
			s.granted = min(s.granted, claims[id].places)
		}
		h.serial++
		h.published, h.publishedAt = claims, now
		h.send(encodeClaims(h.serial, claims))
	}
	if !h.confirmed(now) {
		soon(stepEvery)
	}
	return changed, due
}

// measure notes how many connections this node could use.
func (s *server) measure(now time.Time) {
	demand := s.UnderWay() + s.Room().Waiting.Load()
	if s.MissedShare() {
		demand = max(demand, s.share+1)
	}
	if demand = min(demand, s.ConnectionLimit()); demand >= s.demand || now.Sub(s.demandAt) > demandLasts {
		s.demand, s.demandAt = demand, now
	}
}

// divide returns the share that this node should have, the room that the others' claims leave, and
// whether it is the only node that uses the server.
func (h *shares) divide(id uint64, s *server, now time.Time) (want, room int64, sole bool) {
	parties := make([]party, len(h.nodes))
	for i, name := range h.nodes {
		parties[i].serves = s.serving == nil || s.serving[name]
		if name == h.self {
			parties[i].demand, parties[i].open = s.demand, s.Open.Load()
		} else if p := h.peers[name]; p != nil {
			parties[i].demand, parties[i].open = p.claims[id].demand, p.claims[id].open
		}
	}
	room, sole = s.ConnectionLimit(), s.serving == nil || s.serving[h.self]
	for i, share := range divide(room, parties, id, uint64(now.Unix())) {
		name := h.nodes[i]
		if name == h.self {
			want = share
			continue
		}
		// A node that is not heard has what it would give itself. Its last claim does not count: it
		// would keep all of the limit from a node that has taken its address over.
		places := max(share, parties[i].open)
		if h.heard(name, now) {
			if c, ok := h.peers[name].claims[id]; ok {
				places = c.places
			}
		}
		room -= places
		sole = sole && places == 0 && parties[i] == (party{})
	}
	return want, room, sole
}

// frames returns what a new subscriber needs.
func (h *shares) frames() [][]byte {
	return [][]byte{encodeClaims(h.serial, h.published), h.receipts()}
}

func (h *shares) receipts() []byte {
	serials := map[string]uint64{}
	for name, p := range h.peers {
		serials[name] = p.serial
	}
	return encodeReceipts(serials)
}

func (h *shares) receiveClaims(node string, body []byte) error {
	serial, claims, err := decodeClaims(body)
	if err != nil {
		return err
	}
	if h.peers[node] == nil {
		h.peers[node] = &peer{}
	}
	p := h.peers[node]
	if !p.connected {
		h.publishedAt = time.Now() // It needs time to subscribe to this node, and to confirm.
	}
	p.connected, p.serial, p.claims = true, serial, claims
	h.send(h.receipts())
	return nil
}

func (h *shares) receiveReceipts(node string, body []byte) error {
	serial, err := decodeReceipt(body, h.self)
	if p := h.peers[node]; p != nil && err == nil {
		p.confirmed = serial
	}
	return err
}

func (h *shares) lost(node string) {
	if p := h.peers[node]; p != nil {
		p.connected = false
	}
}
