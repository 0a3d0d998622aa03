package speaker

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/osrg/gobgp/v4/pkg/packet/bfd"
	"golang.org/x/net/ipv4"
)

func fromRouter(state bfd.StateType) *bfd.BFDHeader {
	return &bfd.BFDHeader{
		Version: 1, State: state, DetectTimeMultiplier: 4, MyDiscriminator: 9, YourDiscriminator: 1,
		DesiredMinTxInterval: 400_000, RequiredMinRxInterval: 500_000,
	}
}

func upSession(t *testing.T) *bfdSession {
	b := newBFDSession(300*time.Millisecond, 1)
	if b.pause() < 750*time.Millisecond {
		t.Error("a session that is down sends more than a packet a second")
	}
	if b.receive(fromRouter(bfd.StateDown)) || b.receive(fromRouter(bfd.StateUp)) || b.state != bfd.StateUp {
		t.Fatalf("the handshake ends in state %d", b.state)
	}
	return b
}

func TestBFDFollowsTheSlowerSideWithJitter(t *testing.T) {
	b, pauses := upSession(t), map[time.Duration]bool{}
	for range 100 {
		d := b.pause()
		if pauses[d] = true; d < 375*time.Millisecond || d > 500*time.Millisecond {
			t.Fatalf("a pause of %v, want 75 to 100 %% of the router's 500ms", d)
		}
	}
	if len(pauses) == 1 || b.detection != 4*400*time.Millisecond {
		t.Errorf("%d different pauses, and a detection time of %v", len(pauses), b.detection)
	}
	final := fromRouter(bfd.StateUp)
	final.Final = true
	polled := b.polling
	if b.receive(final); !polled || b.polling {
		t.Error("want a poll for the new interval, until the router confirms it")
	}
}

func TestBFDFailsOnlyWhenAWorkingPathIsLost(t *testing.T) {
	if !upSession(t).expire() || !upSession(t).receive(fromRouter(bfd.StateDown)) {
		t.Error("silence or Down is no failure")
	}
	if b := upSession(t); b.receive(fromRouter(bfd.StateAdminDown)) || b.expire() {
		t.Error("AdminDown is a failure")
	}
	if newBFDSession(time.Second, 1).expire() {
		t.Error("a router without BFD is a failure")
	}
	other := fromRouter(bfd.StateDown)
	other.YourDiscriminator = 2
	if b := upSession(t); b.parse(valid(other.MarshalBinary())) != nil || b.parse([]byte{1}) != nil {
		t.Error("a packet of another session is accepted")
	}
}

func TestBFDSendsAndWantsTheTTL255(t *testing.T) {
	// Addresses of this process alone, because the port is fixed.
	own := [4]byte{127, 37, byte(time.Now().UnixMicro()), 1}
	local := netip.AddrFrom4(own)
	s := valid(openBFD(local, local.Next()))
	defer s.closeReceivers()
	in := s.in[len(s.in)-1]
	defer s.out.Close()
	conn := valid(net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(s.router, bfdPort))))
	defer conn.Close()
	router := ipv4.NewPacketConn(conn)
	router.SetControlMessage(ipv4.FlagTTL, true)

	s.send([]byte("out"))
	_, control, from, err := router.ReadFrom(make([]byte, 9))
	if err != nil || control.TTL != 255 || from.(*net.UDPAddr).Port < bfdFirstSourcePort {
		t.Errorf("got a packet with %v from %v, error %v", control, from, err)
	}
	for _, ttl := range []int{254, 255} {
		router.SetTTL(ttl)
		router.WriteTo([]byte{byte(ttl)}, nil, in.LocalAddr())
	}
	if packet := valid(in.receive()); packet[0] != 255 {
		t.Errorf("a packet with the TTL %d is accepted", packet[0])
	}
}

// A router in strict mode responds to no OPEN until BFD is up. It is a neighbour, and may still use
// the port for several hops, as BIRD does for iBGP.
func TestBFDComesUpBeforeTheSessionOnEitherPort(t *testing.T) {
	for _, port := range []uint16{bfdPort, bfdMultihopPort} {
		local := netip.AddrFrom4([4]byte{127, 38, byte(time.Now().UnixMicro()), byte(port)})
		r := newRouter(t, 65000, route)
		address := netip.AddrPortFrom(local.Next(), port)
		conn := valid(net.ListenUDP("udp", net.UDPAddrFromAddrPort(address)))
		defer conn.Close()
		r.must(ipv4.NewPacketConn(conn).SetTTL(maxTTL))
		r.listener.Close()
		r.listener = valid(net.Listen("tcp", net.JoinHostPort(address.Addr().String(), "0")))
		defer r.listener.Close()
		s := &r.config.Peers[0].Session
		s.Address, s.Source, s.BFD = netip.MustParseAddrPort(r.listener.Addr().String()), local, time.Minute
		r.agent.Configure(r.config)

		b, packet := newBFDSession(time.Minute, 7), make([]byte, 64)
		conn.SetReadDeadline(time.Now().Add(30 * time.Second))
		for b.state != bfd.StateUp {
			n, err := conn.Read(packet)
			r.must(err)
			b.receive(b.parse(packet[:n]))
			valid(conn.WriteToUDPAddrPort(b.packet(false), netip.AddrPortFrom(local, port)))
		}
		r.accept(65000)
		r.awaitStatus("both to be up", func(p PeerStatus) bool { return p.Established && p.BFD == "up" })
	}
}
