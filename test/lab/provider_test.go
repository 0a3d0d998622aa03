//go:build e2e

package lab

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/testkit/hetznertest"
)

type faultFunc = func(server int64, call string) hetznertest.Fault

// rented is a cluster in three subnets, whose VIP a stand-in for Hetzner Cloud routes to one node.
// The ID of a server is the number of its node.
type rented struct {
	*racks
	cloud *hetznertest.Cloud
	fault atomic.Pointer[faultFunc]
}

func newRented(t *testing.T, delay time.Duration) *rented {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	return rent(s, delay)
}

// rent makes such a cluster of a stage whose fleet has no nodes yet.
func rent(s *stage, delay time.Duration) *rented {
	t, r := s.t, &rented{racks: &racks{stage: s}}
	var err error
	r.router, err = r.world.AddRouter("router", 3)
	r.must(err)
	r.logsOnFailure()
	for rack := 1; rack <= 3; rack++ {
		r.router.Place(fmt.Sprint("lb", rack), rack)
		n, err := r.fleet.Add(fmt.Sprint("lb", rack))
		r.must(err)
		r.must(n.Host.Sysctl("net.ipv4.conf.all.rp_filter", "1"))
	}
	r.cloud = &hetznertest.Cloud{
		Addresses: []netip.Addr{bgpVIP, bgpVIP6}, Delay: delay,
		ServerOf: func(q *http.Request) int64 { return int64(netip.MustParseAddrPort(q.RemoteAddr).Addr().As4()[2]) },
		Moved:    r.route,
		Fault: func(server int64, call string) hetznertest.Fault {
			if f := r.fault.Load(); f != nil {
				return (*f)(server, call)
			}
			return hetznertest.None
		},
	}
	cloud := r.host("cloud")
	l, err := cloud.Listen("tcp4", ":80")
	r.must(err)
	web := &http.Server{Handler: r.cloud}
	go web.Serve(l)
	t.Cleanup(func() { web.Close() })

	r.servers = []server{{"web1", webOf(r.stage, r.host("web1"))}}
	r.db, r.client = echoOf(r.stage, r.host("db1")), r.host("client")
	r.must(r.fleet.Boot(r.ctx, func(string, string) {}))
	r.setSecret("hcloud", hetznertest.Token)
	r.apply(strings.Replace(r.service(fmt.Sprintf(`provider "hetzner" {
    token        = secret("hcloud")
    url          = "http://%v/v1"
    metadata_url = "http://%[1]v/metadata"
  }`, cloud.Addr)), `"bgp"`, `"provider"`, 1))
	r.agreed()
	r.loadAt(bgpVIP)
	return r
}

// route makes the router send an address to a node.
func (r *rented) route(address netip.Addr, server int64) {
	h := r.fleet.Nodes()[server-1].Host
	via := h.Addr
	if address.Is6() {
		via = h.Addr6
	}
	to := &net.IPNet{IP: address.AsSlice(), Mask: net.CIDRMask(address.BitLen(), address.BitLen())}
	err := r.router.Run(func() error { return netlink.RouteReplace(&netlink.Route{Dst: to, Gw: via.AsSlice()}) })
	if err != nil && r.ctx.Err() == nil {
		r.t.Errorf("route %v to %s: %v", address, h.Name, err)
	}
}

func (r *rented) idOf(node string) int64 {
	return int64(1 + slices.IndexFunc(r.fleet.Nodes(), func(n *fleet.Node) bool { return n.Name == node }))
}

// owns reports whether the provider has both addresses on a node.
func (r *rented) owns(node string) bool {
	return node != "" && r.cloud.Owner(bgpVIP) == r.idOf(node) && r.cloud.Owner(bgpVIP6) == r.idOf(node)
}

// agreed waits until status is OK and the provider has the addresses on the holder.
func (r *rented) agreed() (holder, standby *fleet.Node) {
	r.t.Helper()
	st := r.wait("OK", func(st *document.Status) bool { return st.Verdict == document.OK && r.owns(st.VIPs[0].Holder) })
	return r.fleet.Node(st.VIPs[0].Holder), r.fleet.Nodes()[r.idOf(st.VIPs[0].Holder)%3]
}

// takenFrom waits until another node holds the VIP and has it at the provider.
func (r *rented) takenFrom(lost *fleet.Node) (holder string) {
	r.t.Helper()
	return r.wait("another holder with the address", func(st *document.Status) bool {
		return st.VIPs[0].Holder != lost.Name && r.owns(st.VIPs[0].Holder)
	}).VIPs[0].Holder
}

func (r *rented) powerOn(n *fleet.Node) {
	r.must(n.Host.PowerOn())
	r.restart(n)
}

// withoutFailure runs f, and fails the test if the client has lost a request meanwhile.
func (r *rented) withoutFailure(what string, f func()) {
	r.t.Helper()
	begin := time.Now()
	f()
	r.settled(begin)
	if s := r.load.Record.Summary(begin); s.Failed > 0 || s.Requests == 0 {
		r.t.Errorf("%s: %d of %d requests have failed: %v", what, s.Failed, s.Requests, s.Errors)
	}
}

// move is a planned move, at which the provider throttles and loses the first calls. It returns the
// duration of the command, before and after which provider and holder agree.
func (r *rented) move() (took time.Duration) {
	r.t.Helper()
	_, to := r.agreed()
	var calls atomic.Int32
	r.fault.Store(new(faultFunc(func(server int64, call string) hetznertest.Fault {
		if call == http.MethodPost {
			return map[int32]hetznertest.Fault{1: hetznertest.Throttle, 2: hetznertest.Lose}[calls.Add(1)]
		}
		return hetznertest.None
	})))
	defer r.fault.Store(nil)
	r.withoutFailure("a planned move", func() {
		begin := time.Now()
		r.stage.skein(to, "vip", "move", "public", to.Name)
		took = time.Since(begin)
		if !r.owns(to.Name) {
			r.t.Errorf("vip move has returned before the provider has moved the addresses to %s", to.Name)
		}
	})
	return took
}

// lateCall has a node lose power while its call is under way. The call arrives after its successor
// has taken the addresses. lateCall returns the time until that is corrected.
func (r *rented) lateCall() time.Duration {
	r.t.Helper()
	_, slow := r.agreed()
	sent, arrive := make(chan struct{}, 16), make(chan struct{})
	r.fault.Store(new(faultFunc(func(server int64, call string) hetznertest.Fault {
		if call == http.MethodPost && server == r.idOf(slow.Name) {
			sent <- struct{}{}
			<-arrive
		}
		return hetznertest.None
	})))
	moving, cancel := context.WithCancel(r.ctx)
	defer cancel()
	ended := make(chan string, 1)
	go func() {
		out, _ := slow.Skein(moving, "vip", "move", "public", slow.Name)
		ended <- out
	}()
	r.until("the call to be sent", func() bool { return len(sent)+len(ended) > 0 })
	if len(sent) == 0 {
		r.t.Fatalf("the move to %s has ended without a call:\n%s", slow.Name, <-ended)
	}
	r.wait("status not to be OK", func(st *document.Status) bool {
		return st.Verdict != document.OK && slices.ContainsFunc(st.Alarms, func(a document.Alarm) bool { return a.Code == "provider_not_confirmed" })
	})
	r.must(slow.Host.PowerOff())
	holder := r.takenFrom(slow)
	close(arrive)
	r.until("the late call to move an address", func() bool { return !r.owns(holder) })
	begin := time.Now()
	r.until(holder+" to take the addresses back", func() bool { return r.owns(holder) })
	took := time.Since(begin)
	r.fault.Store(nil)
	r.powerOn(slow)
	return took
}

// pause stops the holder for a second, as a live migration does.
func (r *rented) pause() {
	r.t.Helper()
	holder, _ := r.agreed()
	r.must(holder.Host.Signal(unix.SIGSTOP))
	time.Sleep(time.Second)
	r.must(holder.Host.Signal(unix.SIGCONT))
	time.Sleep(3 * time.Second)
	if now, _ := r.agreed(); now != holder {
		r.t.Errorf("a pause of %s has moved the address to %s", holder.Name, now.Name)
	}
}

func TestAProvidersAddressFollowsAMoveAndALateCallIsCorrected(t *testing.T) {
	r := newRented(t, 500*time.Millisecond)
	r.move()
	r.lateCall()
	// That call may have arrived before the holder's first confirmation, and is no event then.
	holder, other := r.agreed()
	r.cloud.Assign(bgpVIP, r.idOf(other.Name))
	r.awaitEvent(holder, "reclaimed")
}

// awaitEvent waits until a node lists an event with the text.
func (r *rented) awaitEvent(n *fleet.Node, text string) {
	r.t.Helper()
	r.until("an event with "+text, func() bool {
		out, _ := n.Skein(r.ctx, "events")
		return strings.Contains(out, text)
	})
}
