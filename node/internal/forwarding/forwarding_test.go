package forwarding

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/balance"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/network/director/forward"
)

var (
	front  = forward.EndpointOf(netip.MustParseAddrPort("198.18.0.100:80"), 6)
	client = forward.EndpointOf(netip.MustParseAddrPort("198.18.0.50:40000"), 6)
)

// network is a host with one interface, and other routes to some addresses.
type network map[string]route

func (network) entrances(netip.Addr, *config.VIP) (map[int]int, int) { return map[int]int{2: 2}, 2 }

func (n network) leadsTo(link int, a netip.Addr) bool { return n.routeTo(a).link == link }

func (network) isRouter(netip.Addr) bool { return true }

func (n network) routeTo(a netip.Addr) route {
	if r, ok := n[a.String()]; ok {
		return r
	}
	return route{link: 2}
}

// planOf has the servers a, b and c with the weights 3, 2 and 1.
func planOf(t *testing.T, method, backendWords string) *plan.Plan {
	t.Helper()
	text := fmt.Sprintf("list \"l\" { cidrs = [\"198.18.9.0/24\"] }\nfrontend \"f\" {\nbind = [\"198.18.0.100\"]\ntcp = 80\nforwarding = %q\ndeny = \"l\"\nbackend = \"b\"\n}\n", method)
	text += "backend \"b\" {\n" + backendWords + "\n"
	for i, name := range []string{"a", "b", "c"} {
		text += fmt.Sprintf("server %q {\naddress = \"198.18.0.%d:80\"\nweight = %d\n}\n", name, i+1, 3-i)
	}
	c, found := config.ParseFile("f", []byte(text+"}\n"))
	if c == nil {
		t.Fatal(found)
	}
	p, err := plan.Compile(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	p.Backends[0].Refresh(1)
	return p
}

func turns(c *compiled) (names string) {
	for _, id := range c.setup.Pools[c.setup.Listeners[front].Pool] {
		names += c.servers[id].Name
	}
	return names
}

func TestThePoolFollowsWeightsDrainAndHealth(t *testing.T) {
	p := planOf(t, "nat", "")
	c := compile(p, network{}, nil, &compiled{})
	if got := turns(c); got != "abacba" {
		t.Errorf("got the turns %s", got)
	}
	b := p.Backends[0]
	b.Servers[0].Admin.Store(uint32(plan.Drain))
	b.Servers[2].Usable.Store(false)
	b.Refresh(2)
	c = compile(p, network{}, nil, c)
	_, drained := c.setup.Servers[serverID(b.Servers[0])]
	_, down := c.setup.Servers[serverID(b.Servers[2])]
	if got := turns(c); got != "b" || !drained || down {
		t.Errorf("got the turns %s; sticky clients may use the drained server: %v, the dead one: %v", got, drained, down)
	}
}

func TestAHashGivesAClientTheServerThatTheProxyGives(t *testing.T) {
	p := planOf(t, "nat", `balance = "source_hash"`)
	c := compile(p, network{}, nil, &compiled{})
	pool := c.setup.Pools[c.setup.Listeners[front].Pool]
	for i := range 256 {
		hash := plan.HashAddr(netip.AddrFrom4([4]byte{198, 18, 1, byte(i)}))
		got, want := c.servers[pool[balance.Mix(hash)%uint64(len(pool))]], p.Backends[0].Pick(plan.Want{Hash: hash, Hashed: true})
		if got != want {
			t.Fatalf("client %d gets %s, want %s", i, got.Name, want.Name)
		}
	}
}

func TestAServerThatTheKernelCannotReachMakesAProxy(t *testing.T) {
	for _, c := range []struct {
		method string
		way    route
		want   string
	}{
		{"nat", route{link: 3, routed: true}, "<nil>"},
		{"direct", route{link: 3, routed: true}, "behind a router"},
		{"nat", route{err: errors.New("no route")}, "server b: no route"},
	} {
		got := compile(planOf(t, c.method, ""), network{"198.18.0.2": c.way}, nil, &compiled{})
		problem := got.frontends[idOf("f")].problem
		if !strings.Contains(fmt.Sprint(problem), c.want) || (got.setup.Listeners[front].Method == forward.Proxy) != (problem != nil) {
			t.Errorf("%s by %+v: got %v and method %d, want %q", c.method, c.way, problem, got.setup.Listeners[front].Method, c.want)
		}
	}
}

func appliedOf(p *plan.Plan, heldFor time.Duration) *applied {
	a := &applied{compiled: compile(p, network{}, nil, &compiled{})}
	if heldFor > 0 {
		a.held = map[forward.Address]time.Time{front.Address: time.Now().Add(-heldFor)}
	}
	return a
}

func entryOf(p *plan.Plan, id uint64, now forward.Time) forward.Entry {
	s := p.Backends[0].Servers[0]
	source := forward.Endpoint{Address: front.Address, Port: forward.PortOf(2000), Protocol: 6}
	return forward.Entry{Flow: forward.FlowOf(client, front), Connection: forward.Connection{
		Other: forward.FlowOf(forward.EndpointOf(s.Addr, 6), source), ID: id, Frontend: idOf("f"), Server: serverID(s),
		Born: now, Seen: now, Method: forward.NAT, State: forward.Open, WasOpen: true,
	}}
}

func TestOnlyTheHolderEndsAConnection(t *testing.T) {
	const now = forward.Time(100 * time.Hour)
	p := planOf(t, "nat", `timeouts { tunnel = "1m" }`)
	for _, c := range []struct {
		what            string
		heldFor, idle   time.Duration
		confirmed, list time.Duration // They are ages; zero is never.
		want            fate
	}{
		{"in use", time.Hour, 59 * time.Second, 0, 0, keep},
		{"idle", time.Hour, 61 * time.Second, 0, 0, end},
		{"just taken over, with an old time of its last packet", time.Second, 80 * time.Second, 20 * time.Second, 0, keep},
		{"a copy between two lists", 0, 80 * time.Second, 20 * time.Second, 30 * time.Second, keep},
		{"a copy that the holder no longer lists", 0, 40 * time.Second, 40 * time.Second, 30 * time.Second, forget},
		{"a copy without a holder", 0, time.Hour, time.Hour, 0, forget},
	} {
		e, lists := entryOf(p, 1, now.Add(-c.idle)), map[forward.Address]forward.Time{}
		if c.confirmed > 0 {
			e.Confirmed = now.Add(-c.confirmed)
		}
		if c.list > 0 {
			lists[front.Address] = now.Add(-c.list)
		}
		if got := appliedOf(p, c.heldFor).fateOf(e, now, lists); got != c.want {
			t.Errorf("%s: got %d, want %d", c.what, got, c.want)
		}
	}
	denied := entryOf(p, 1, now)
	denied.Flow.Source = netip.MustParseAddr("198.18.9.1").As16()
	if got := appliedOf(p, time.Hour).fateOf(denied, now, nil); got != end {
		t.Errorf("a denied client: got %d", got)
	}
}

// memory is a store without a kernel.
type memory struct {
	open   map[forward.Flow]forward.Connection
	sticky map[forward.StickyKey]forward.StickyEntry
}

func (m memory) Lookup(f forward.Flow) (forward.Connection, bool) { c, ok := m.open[f]; return c, ok }
func (m memory) Store(e forward.Entry) error                      { m.Update(e); return nil }
func (m memory) Update(e forward.Entry)                           { m.open[e.Flow] = e.Connection }

func (m memory) Forget(f forward.Flow, id uint64) (forward.Entry, bool) {
	if m.open[f].ID == id {
		delete(m.open, f)
	}
	return forward.Entry{}, false
}

func (memory) LeaveToEngine(forward.Flow, forward.Time) error { return nil }

func (m memory) Stick(k forward.StickyKey, e forward.StickyEntry) error { m.sticky[k] = e; return nil }

func receiverOf(a *applied) (*receiver, memory) {
	f := New(Options{Log: slog.New(slog.DiscardHandler)})
	f.current.Set(a)
	m := memory{map[forward.Flow]forward.Connection{}, map[forward.StickyKey]forward.StickyEntry{}}
	return newReceiver(&f.replicas, m), m
}

func TestEventsReachAnotherNode(t *testing.T) {
	p := planOf(t, "nat", `sticky "table" { key = client }`)
	v, m := receiverOf(appliedOf(p, 0))
	now := forward.Now()
	first, second := entryOf(p, 1, now), entryOf(p, 2, now)
	closed := func(e forward.Entry) forward.Entry { e.State = forward.Closed; return e }
	for _, step := range []struct {
		what   string
		events []forward.Entry
		want   uint64
	}{
		{"a short connection", []forward.Entry{first, closed(first)}, 0},
		{"a connection", []forward.Entry{first}, 1},
		{"one that closes and is revived", []forward.Entry{closed(first), first}, 1},
		{"one that is revived and closes again", []forward.Entry{closed(first), first, closed(first)}, 0},
		{"the next from the same port", []forward.Entry{second}, 2},
		{"a late end of the first", []forward.Entry{closed(first)}, 2},
		{"the end", []forward.Entry{closed(second)}, 0},
	} {
		out := frames{send: func(frame []byte) {
			if err := v.Receive("lb1", frame); err != nil {
				t.Fatal(err)
			}
		}}
		appliedOf(p, time.Hour).encodeEvents(&out, step.events, now)
		out.flush()
		c := m.open[first.Flow]
		if c.ID != step.want || c.ID != 0 && (c.Other != first.Other || c.ClientLink != 2 || c.ServerLink != 2) {
			t.Fatalf("%s: got %+v, want ID %d", step.what, c, step.want)
		}
		if got := m.sticky[forward.StickyKey{Table: plan.HashName("b"), Client: client.Address}]; got.Server != first.Server {
			t.Fatalf("%s: the client sticks to %+v", step.what, got)
		}
	}
}

// A node that returns may have connections whose end it has missed.
func TestOnlyANewHolderTakesConnectionsFromTheListOfAnotherNode(t *testing.T) {
	p := planOf(t, "nat", "")
	now := forward.Now()
	frame := appendEntry([]byte{99, 1, 0}, recordKnown, entryOf(p, 1, now), now) // It begins with an unknown record.
	for heldFor, want := range map[time.Duration]int{0: 1, time.Second: 1, time.Hour: 0} {
		v, m := receiverOf(appliedOf(p, heldFor))
		if err := v.Receive("lb2", frame); err != nil || len(m.open) != want {
			t.Errorf("held for %v: got %d connections and %v, want %d", heldFor, len(m.open), err, want)
		}
		for n := 4; n < len(frame); n++ {
			if v.Receive("lb2", frame[:n]) == nil {
				t.Fatalf("%d of %d bytes were accepted", n, len(frame))
			}
		}
	}
}

func TestADeniedClientLosesItsConnectionToAFormerPort(t *testing.T) {
	a := &applied{compiled: compile(planOf(t, "nat", ""), network{}, nil, &compiled{})}
	a.held = map[forward.Address]time.Time{front.Address: {}}
	var e forward.Entry
	e.Frontend, e.Seen = idOf("f"), forward.Now()
	e.Flow.Destination, e.Flow.Protocol = front.Address, 6
	e.Flow.Source = forward.EndpointOf(netip.MustParseAddrPort("198.18.9.1:40000"), 6).Address
	if got := a.fateOf(e, e.Seen, nil); got != end {
		t.Errorf("got the fate %d, want its end", got)
	}
}

func TestUnderLoadANewConnectionWaitsForOneMoreBatch(t *testing.T) {
	event := func(id uint64, state forward.State) forward.Entry {
		return forward.Entry{Connection: forward.Connection{ID: id, State: state}}
	}
	batch := []forward.Entry{event(1, forward.Open), event(2, forward.Open)}
	if now, later := postpone(batch, 0, nil); len(now) != 2 || len(later) != 0 {
		t.Errorf("without load: %d are sent, and %d wait", len(now), len(later))
	}
	for id := range uint64(busyBatch) {
		batch = append(batch, event(10+id, forward.Open), event(10+id, forward.Closed))
	}
	if now, later := postpone(batch, 1, nil); len(now) != 1+2*busyBatch || now[0].ID != 1 || len(later) != 1 || later[0].ID != 2 {
		t.Errorf("under load: %d are sent, and these wait: %v", len(now), later)
	}
}
