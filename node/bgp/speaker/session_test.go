package speaker

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/osrg/gobgp/v4/pkg/packet/bgp"

	"github.com/skeinlb/skein/config"
)

// router is the other end of a session, on the loopback.
type router struct {
	t        *testing.T
	ctx      context.Context
	listener net.Listener
	conn     net.Conn
	socket   string
	agent    *Client
	ended    chan error
	config   Config
}

func newRouter(t *testing.T, asn uint32, routes ...Route) *router {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	r := &router{t: t, ctx: ctx, socket: filepath.Join(t.TempDir(), "s"), ended: make(chan error, 1)}
	var err error
	r.listener, err = net.Listen("tcp", "127.0.0.1:0")
	r.must(err)
	context.AfterFunc(ctx, func() { r.listener.Close() })
	go func() { r.ended <- Run(ctx, r.socket); close(r.ended) }()
	t.Cleanup(func() { cancel(); <-r.ended })
	r.config = Config{Routes: routes, Peers: []Peer{{Name: "tor", Session: Session{
		Address: netip.MustParseAddrPort(r.listener.Addr().String()), Source: netip.MustParseAddr("127.0.0.7"),
		RouterID: netip.MustParseAddr("198.18.0.1"), ASN: asn, LocalASN: 65001, HoldTime: time.Hour,
	}}}}
	r.agent = r.dial()
	r.agent.Configure(r.config)
	return r
}

func (r *router) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *router) dial() *Client {
	for {
		if c, err := Dial(r.socket); err == nil {
			r.t.Cleanup(c.Close)
			return c
		}
		r.must(r.ctx.Err())
		runtime.Gosched()
	}
}

// accept takes the next connection, answers its OPEN as a router of that AS, and returns the OPEN.
func (r *router) accept(asn uint16) *bgp.BGPOpen {
	conn, err := r.listener.Accept()
	r.must(err)
	context.AfterFunc(r.ctx, func() { conn.Close() })
	r.conn = conn
	open := r.read().Body.(*bgp.BGPOpen)
	r.write(valid(bgp.NewBGPOpenMessage(asn, 3600, netip.MustParseAddr("198.18.0.254"), []bgp.OptionParameterInterface{
		bgp.NewOptionParameterCapability([]bgp.ParameterCapabilityInterface{bgp.NewCapFourOctetASNumber(uint32(asn))}),
	})), bgp.NewBGPKeepAliveMessage())
	return open
}

func (r *router) write(messages ...*bgp.BGPMessage) {
	for _, m := range messages {
		_, err := r.conn.Write(valid(m.Serialize()))
		r.must(err)
	}
}

func (r *router) read() *bgp.BGPMessage {
	r.t.Helper()
	b := make([]byte, bgp.BGP_MAX_MESSAGE_LENGTH)
	_, err := io.ReadFull(r.conn, b[:bgp.BGP_HEADER_LENGTH])
	r.must(err)
	b = b[:int(b[16])<<8|int(b[17])]
	_, err = io.ReadFull(r.conn, b[bgp.BGP_HEADER_LENGTH:])
	r.must(err)
	return valid(bgp.ParseBGPMessage(b))
}

// expect reads the next UPDATE with routes, or NOTIFICATION.
func (r *router) expect(want string) {
	r.t.Helper()
	got := ""
	for got == "" {
		switch m := r.read().Body.(type) {
		case *bgp.BGPNotification:
			got = string(describe(m))
		case *bgp.BGPUpdate:
			for _, n := range m.WithdrawnRoutes {
				got += fmt.Sprintf("withdraw %v", n.NLRI)
			}
			for _, n := range m.NLRI {
				got += fmt.Sprintf("%v %v", n.NLRI, m.PathAttributes)
			}
		}
	}
	if got != want {
		r.t.Fatalf("got %s, want %s", got, want)
	}
}

func (r *router) awaitStatus(what string, ok func(PeerStatus) bool) {
	r.t.Helper()
	if s, err := r.agent.Status().Wait(r.ctx, func(s Status) bool { return len(s.Peers) == 1 && ok(s.Peers[0]) }); err != nil {
		r.t.Fatalf("want %s, got %+v", what, s.Peers)
	}
}

var route = Route{Address: netip.MustParseAddr("198.19.0.1"), MED: 7}

const announced = "198.19.0.1/32 [{Origin: i} {AsPath: 65001} {Nexthop: 127.0.0.7} {Med: 7}]"

func TestRoutesStayThroughAnUpgradeAndEndWithTheAgent(t *testing.T) {
	r := newRouter(t, 65000, route)
	r.accept(65000)
	r.expect(announced)

	r.agent.Yield()
	r.agent.Close()
	r.agent = r.dial()
	r.config.Peers[0].Name = "renamed"
	r.agent.Configure(r.config)
	r.awaitStatus("the same session", func(p PeerStatus) bool { return p.Name == "renamed" && p.Established && p.Routes == 1 })
	r.dial().Close() // One that has configured nothing does not count.

	r.config.Peers[0].Communities = []config.Community{{Parts: [3]uint32{1, 2}}}
	r.agent.Configure(r.config)
	r.expect(strings.TrimSuffix(announced, "]") + " {Communities: 1:2}]")
	r.config.Routes = nil
	r.agent.Configure(r.config)
	r.expect("withdraw 198.19.0.1/32")

	r.agent.Close()
	r.expect("NOTIFICATION code 6(cease) subcode 2(administrative shutdown)")
	r.must(<-r.ended)
}

func TestInternalRouteLosesItsPreferenceWhenItLeaves(t *testing.T) {
	r := newRouter(t, 65001, route)
	r.accept(65001)
	r.expect("198.19.0.1/32 [{Origin: i} {AsPath: } {Nexthop: 127.0.0.7} {Med: 7} {LocalPref: 100}]")
	r.config.Routes = []Route{{Address: route.Address, MED: 7, Leaving: true}}
	r.agent.Configure(r.config)
	r.expect("198.19.0.1/32 [{Origin: i} {AsPath: } {Nexthop: 127.0.0.7} {Med: 7} {LocalPref: 0} {Communities: planned-shut}]")
}

// The router sends a million routes, and an UPDATE that no parser accepts. Then it asks for the
// speaker's routes, which proves that all was read.
func TestFullTableCostsNoMemoryAndIsNotPassedOn(t *testing.T) {
	r := newRouter(t, 65000, route)
	r.accept(65000)
	r.expect(announced)
	var routes []bgp.PathNLRI
	for i := range 500 {
		routes = append(routes, hostRoute(netip.AddrFrom4([4]byte{198, 18, byte(i >> 8), byte(i)})))
	}
	out := ribOut{nextHop: netip.MustParseAddr("198.18.0.254"), asn: 65000, as4: true}
	update := valid(out.reach(Route{}, routes).Serialize())
	broken := append(update[:bgp.BGP_HEADER_LENGTH:bgp.BGP_HEADER_LENGTH], bytes.Repeat([]byte{0xff}, len(update)-bgp.BGP_HEADER_LENGTH)...)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 2000 {
		r.conn.Write(update)
	}
	r.conn.Write(broken)
	r.write(bgp.NewBGPRouteRefreshMessage(bgp.AFI_IP, 0, bgp.SAFI_UNICAST))
	r.expect(announced)
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > 2<<20 {
		t.Errorf("%d bytes were allocated", n)
	}
}

func TestStatusKeepsTheLastNotificationBesideLaterErrors(t *testing.T) {
	r := newRouter(t, 65000)
	r.accept(65000)
	r.write(bgp.NewBGPNotificationMessage(bgp.BGP_ERROR_CEASE, bgp.BGP_ERROR_SUB_ADMINISTRATIVE_RESET, []byte("\x04bye\n")))
	r.accept(65009)
	r.expect("NOTIFICATION code 2(open) subcode 2(bad peer as)")
	r.awaitStatus("both errors", func(p PeerStatus) bool {
		return !p.Established && p.Drops == 1 && strings.HasSuffix(p.Notification, `(administrative reset): "bye\n"`) &&
			p.Error == "the router is in AS 65009, and its peer block has asn = 65000"
	})
	conn := valid(r.listener.Accept())
	conn.Close()
	r.awaitStatus("the mismatch beside a later error", func(p PeerStatus) bool {
		return p.Error != p.Mismatch && strings.HasPrefix(p.Mismatch, "the router is in AS 65009")
	})
	r.accept(65000)
	r.awaitStatus("no mismatch", func(p PeerStatus) bool { return p.Established && p.Mismatch == "" })
}

func TestMostRoutesAndCommunitiesFitIntoMessages(t *testing.T) {
	var a announcement
	for i := range 32 {
		a.communities = append(a.communities, config.Community{Large: true, Parts: [3]uint32{1, 2, uint32(i)}})
	}
	for i := range 1024 {
		a.routes = append(a.routes, Route{Address: netip.MustParseAddr(fmt.Sprintf("2001:2::%x", i+1)), Leaving: true})
	}
	out, n := ribOut{family: bgp.RF_IPv6_UC, nextHop: netip.MustParseAddr("2001:2:0:1::1"), internal: true}, 0
	for _, m := range out.updates(a, false) {
		parsed := valid(bgp.ParseBGPMessage(valid(m.Serialize())))
		n += len(parsed.Body.(*bgp.BGPUpdate).PathAttributes[0].(*bgp.PathAttributeMpReachNLRI).Value)
	}
	if n != len(a.routes) {
		t.Errorf("%d routes are announced, want %d", n, len(a.routes))
	}
}

// An agent yields and ends at once. Its last request counts, although a status could not be sent.
func TestRequestsAreReadAfterAStatusCouldNotBeSent(t *testing.T) {
	r := newRouter(t, 65000, route)
	r.accept(65000)
	r.expect(announced)
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Net: "unix", Name: r.socket})
	r.must(err)
	defer conn.Close()
	r.must(conn.CloseRead())
	agent := &Client{conn: conn}
	for range 5 {
		agent.Configure(Config{Peers: r.config.Peers})
		r.expect("withdraw 198.19.0.1/32")
		agent.Configure(r.config)
		r.expect(announced)
	}
}
