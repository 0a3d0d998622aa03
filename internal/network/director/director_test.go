package director

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/rawip"
	"github.com/skeinlb/skein/internal/testkit/need"
)

const (
	verdictLocal    = 0xffffffff
	verdictDrop     = 2
	verdictRedirect = 7
	flagSYN         = 0x02
	flagACK         = 0x10
)

var (
	vip4, vip6       = netip.MustParseAddr("127.0.0.10"), netip.MustParseAddr("2001:db8::10")
	client4, client6 = netip.MustParseAddr("198.18.0.7"), netip.MustParseAddr("2001:db8:1::7")
	be               = binary.BigEndian
)

// testCluster has one loaded program for each node. Packets go from one to the next by
// BPF_PROG_TEST_RUN, so each node has its own maps, and all share the test's sockets.
type testCluster struct {
	*testing.T
	nodes []*Director
}

func newCluster(t *testing.T, size int) *testCluster {
	need.EBPF(t)
	need.NetworkNamespace(t)
	runtime.LockOSThread() // The namespace ends with this thread.
	c := &testCluster{T: t}
	c.must(unix.Unshare(unix.CLONE_NEWNET))
	c.must(netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: 1}}))
	for range size {
		d, err := Open(t.TempDir())
		c.must(err)
		t.Cleanup(d.Close)
		c.must(d.SetSecret("test"))
		c.nodes = append(c.nodes, d)
	}
	return c
}

func (c *testCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// setOne gives a node its table. A weight of -1 leaves a peer out.
func (c *testCluster) setOne(self int, v VIP, weights ...int) {
	v.Name, v.Addresses, v.UDPIdle, v.Link.Index = "public", []netip.Addr{vip4, vip6}, time.Hour, 1
	for _, a := range v.Addresses {
		at := func(port uint16) netip.AddrPort { return netip.AddrPortFrom(a, port) }
		v.Services = append(v.Services, Service{Addr: at(80)}, Service{Addr: at(81), ByClient: true}, Service{Addr: at(82), Closed: true},
			Service{Addr: at(53), UDP: true}, Service{Addr: at(443), UDP: true, QUIC: true})
	}
	v.Nodes = make([]Node, 1)
	for i, weight := range weights {
		n := Node{Name: fmt.Sprint("lb", i), Weight: max(0, weight), MAC: [6]byte{2, 5: byte(i)}, QUICMark: [4]byte{1, 2, 3, byte(i)}}
		if i == self {
			v.Nodes[0] = n
		} else if weight >= 0 {
			v.Nodes = append(v.Nodes, n)
		}
	}
	c.must(c.nodes[self].Apply([]VIP{v}, v.Nodes[1:]))
}

func (c *testCluster) set(v VIP, weights ...int) {
	for i := range c.nodes {
		c.setOne(i, v, weights...)
	}
}

func (c *testCluster) run(node int, frame []byte) (verdict uint32, out []byte) {
	c.Helper()
	run := ebpf.RunOptions{Data: frame, DataOut: make([]byte, len(frame)+256)}
	verdict, err := c.nodes[node].object.Programs["direct"].Run(&run)
	c.must(err)
	return verdict, run.DataOut
}

// send follows a frame from a node. It returns the nodes that it visits, and the last verdict.
func (c *testCluster) send(node int, frame []byte) (path []int, verdict uint32, last []byte) {
	c.Helper()
	for len(path) <= len(c.nodes)+2 {
		path = append(path, node)
		if verdict, frame = c.run(node, frame); verdict != verdictRedirect || frame[0] != 2 {
			return path, verdict, frame
		}
		if frame[12] == 0x08 && rawip.Checksum(frame[14:34]) != 0 {
			c.Fatalf("node %d has left a wrong checksum: %x", node, frame)
		}
		node = int(frame[5])
		clear(frame[:6]) // It is the MAC of the loopback interface, on which the test runs.
	}
	c.Fatalf("a packet is in a loop: %v", path)
	return
}

// owner returns the node that keeps a frame that enters at a node.
func (c *testCluster) owner(entry int, frame []byte) int {
	c.Helper()
	path, verdict, _ := c.send(entry, frame)
	if verdict != verdictLocal {
		c.Fatalf("verdict %d after %v, want the packet kept", verdict, path)
	}
	return path[len(path)-1]
}

// ip returns an IP packet. A fragment has its offset and flag as in IPv4, and zero is no fragment.
func ip(from, to netip.Addr, protocol byte, id, fragment uint16, payload []byte) []byte {
	if from.Is4() {
		b := slices.Concat([]byte{0x45, 0, 0, 0, byte(id >> 8), byte(id), byte(fragment >> 8), byte(fragment), 64, protocol, 0, 0}, from.AsSlice(), to.AsSlice())
		be.PutUint16(b[2:], uint16(20+len(payload)))
		be.PutUint16(b[10:], rawip.Checksum(b))
		return append(b, payload...)
	}
	if fragment != 0 {
		header := be.AppendUint32(be.AppendUint16([]byte{protocol, 0}, fragment<<3|fragment>>13), uint32(id))
		protocol, payload = unix.IPPROTO_FRAGMENT, append(header, payload...)
	}
	return slices.Concat([]byte{0x60, 0, 0, 0, byte(len(payload) >> 8), byte(len(payload)), protocol, 64}, from.AsSlice(), to.AsSlice(), payload)
}

func frameOf(packet []byte) []byte {
	etherType := map[byte][]byte{4: {0x08, 0}, 6: {0x86, 0xdd}}[packet[0]>>4]
	return slices.Concat(make([]byte, 12), etherType, packet)
}

// flow is a client's flow to a port of the VIP.
type flow struct{ client, vip netip.AddrPort }

func (f flow) String() string { return fmt.Sprint(f.client, " to ", f.vip) }

func flowsTo(port uint16, n int) (flows []flow) {
	for i := range n {
		client, vip := client4, vip4
		if i%2 == 1 {
			client, vip = client6, vip6
		}
		flows = append(flows, flow{netip.AddrPortFrom(client, uint16(10000+i)), netip.AddrPortFrom(vip, port)})
	}
	return flows
}

func (f flow) ports() []byte {
	return be.AppendUint16(be.AppendUint16(nil, f.client.Port()), f.vip.Port())
}

func (f flow) frame(protocol byte, fragment uint16, payload []byte) []byte {
	return frameOf(ip(f.client.Addr(), f.vip.Addr(), protocol, f.client.Port(), fragment, payload))
}

func (f flow) tcp(flags byte) []byte {
	return f.frame(unix.IPPROTO_TCP, 0, append(f.ports(), 0, 0, 0, 1, 0xa, 0xb, 0xc, 0xd, 5<<4, flags, 1, 0, 0, 0, 0, 0, 'x', 'y'))
}

func (f flow) udp(fragment uint16, payload ...byte) []byte {
	return f.frame(unix.IPPROTO_UDP, fragment, slices.Concat(f.ports(), make([]byte, 4), payload, make([]byte, 16)))
}

// tooBig returns a router's error about a reply in this flow.
func (f flow) tooBig(protocol byte) []byte {
	quoted := ip(f.vip.Addr(), f.client.Addr(), protocol, 0, 0, append(flow{f.vip, f.client}.ports(), 0, 0, 0, 0))
	if f.vip.Addr().Is4() {
		return frameOf(ip(client4.Next(), f.vip.Addr(), unix.IPPROTO_ICMP, 0, 0, append([]byte{3, 4, 7: 0}, quoted...)))
	}
	return frameOf(ip(client6.Next(), f.vip.Addr(), unix.IPPROTO_ICMPV6, 0, 0, append([]byte{2, 7: 0}, quoted...)))
}

func TestNewFlowsFollowTheWeightsAndMoveOnlyWithTheirNode(t *testing.T) {
	c := newCluster(t, 4)
	flows := flowsTo(80, 6000)
	owners := func(weights ...int) (owners []int) {
		c.set(VIP{}, weights...)
		got, total := make([]int, len(weights)), 0
		for i, f := range flows {
			owners = append(owners, c.owner(i%len(weights), f.tcp(flagSYN)))
			got[owners[i]]++
		}
		for _, w := range weights {
			total += w
		}
		for i, w := range weights {
			if want := len(flows) * w / total; got[i] < want*9/10 || got[i] > want*11/10 {
				t.Errorf("weights %v: the nodes got %v flows", weights, got)
			}
		}
		return owners
	}
	before, after := owners(100, 200, 300, 400), owners(100, 200, 0, 400)
	for i := range flows {
		if before[i] != 2 && after[i] != before[i] {
			t.Fatalf("%v went from node %d to node %d when node 2 left", flows[i], before[i], after[i])
		}
	}
}

func TestAFlowIsFoundAfterAnyNumberOfChanges(t *testing.T) {
	c, r := newCluster(t, 6), rand.New(rand.NewPCG(1, 2))
	flows, owners := flowsTo(53, 400), map[flow]int{}
	for round := range 10 {
		for node := range c.nodes { // The nodes do not even agree on who takes new flows.
			weights := make([]int, len(c.nodes))
			for i := range weights {
				weights[i] = r.IntN(3) * 100
			}
			c.setOne(node, VIP{Strays: true}, weights...)
		}
		for _, f := range flows[:40*(round+1)] {
			got := c.owner(r.IntN(len(c.nodes)), f.udp(0))
			if want, known := owners[f]; known && got != want {
				t.Fatalf("round %d: %v is on node %d, and was on node %d", round, f, got, want)
			}
			owners[f] = got
			const moreFragments = 0x2000
			entry := r.IntN(len(c.nodes))
			for i, frame := range [][]byte{f.tooBig(unix.IPPROTO_UDP), f.udp(moreFragments), f.frame(unix.IPPROTO_UDP, 3, make([]byte, 30))} {
				if at := c.owner(entry, frame); at != got {
					t.Fatalf("%s of %v came to node %d, want node %d", []string{"an error", "the first fragment", "the last fragment"}[i], f, at, got)
				}
			}
		}
	}
}

func TestNoPacketLoopsWhateverTheTablesSay(t *testing.T) {
	c, r := newCluster(t, 6), rand.New(rand.NewPCG(3, 4))
	for range 100 {
		for node := range c.nodes {
			weights := make([]int, len(c.nodes))
			for i := range weights {
				weights[i] = r.IntN(4) - 1
			}
			c.setOne(node, VIP{Strays: r.IntN(2) == 0}, weights...)
		}
		for _, f := range flowsTo(80, 40) {
			frame := f.tcp(flagACK)
			if f.vip.Addr().Is6() {
				frame[21] = byte(r.IntN(6)) // A client may send any hop limit.
			}
			c.owner(r.IntN(len(c.nodes)), frame)
		}
	}
}

func TestAConnectionOfThisHostStaysHere(t *testing.T) {
	c := newCluster(t, 2)
	c.set(VIP{}, 0, 100)
	l, err := net.Listen("tcp", netip.AddrPortFrom(vip4, 80).String())
	c.must(err)
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	c.must(err)
	defer conn.Close()
	f := flow{netip.MustParseAddrPort(conn.LocalAddr().String()), netip.AddrPortFrom(vip4, 80)}
	// The client's socket has the sequence number that it expects next, which repair mode shows.
	raw, err := conn.(*net.TCPConn).SyscallConn()
	c.must(err)
	var next int
	c.must(raw.Control(func(fd uintptr) {
		const receiveQueue = 1
		c.must(unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_REPAIR, 1))
		c.must(unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_REPAIR_QUEUE, receiveQueue))
		next, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUEUE_SEQ)
	}))
	c.must(err)
	current, stale, other := f.tcp(flagACK), f.tcp(flagACK), flowsTo(80, 1)[0]
	be.PutUint32(current[42:], uint32(next))
	be.PutUint32(stale[42:], uint32(next)+1<<30)
	for what, try := range map[string]struct {
		frame []byte
		node  int
	}{
		"a segment of this host": {current, 0}, "an error about it": {f.tooBig(unix.IPPROTO_TCP), 0}, "a newer connection with its ports": {stale, 1},
		"a segment of another host": {other.tcp(flagACK), 1}, "an error about that": {other.tooBig(unix.IPPROTO_TCP), 1},
	} {
		if got := c.owner(0, try.frame); got != try.node {
			t.Errorf("%s came to node %d, want node %d", what, got, try.node)
		}
	}
}

func TestWhatIsNotSpreadStaysWhereItArrives(t *testing.T) {
	c := newCluster(t, 2)
	c.set(VIP{}, 0, 100)
	flooded := flowsTo(80, 1)[0].tcp(flagSYN)
	flooded[0] = 6
	mapped := flow{netip.AddrPortFrom(client6, 1), netip.AddrPortFrom(netip.AddrFrom16(vip4.As16()), 80)}
	for what, frame := range map[string][]byte{
		"a frame for another MAC": flooded, "another port": flowsTo(22, 1)[0].tcp(flagSYN), "UDP to a TCP port": flowsTo(80, 1)[0].udp(0),
		"a SYN to a closed port": flowsTo(82, 1)[0].tcp(flagSYN), "IPv6 to the mapped address": mapped.tcp(flagSYN),
		"a truncated header": flowsTo(80, 1)[0].tcp(flagSYN)[:40],
	} {
		if c.owner(0, frame) != 0 {
			t.Errorf("%s was passed on", what)
		}
	}
}

func TestAStickyClientAndAQUICConnectionHaveOneNode(t *testing.T) {
	c := newCluster(t, 3)
	c.set(VIP{}, 100, 100, 100)
	byClient := map[netip.Addr]int{}
	for _, f := range flowsTo(81, 60) {
		got := c.owner(0, f.tcp(flagSYN))
		if want, known := byClient[f.client.Addr()]; known && got != want {
			t.Fatalf("%v is on node %d, and the client's other connections are on node %d", f, got, want)
		}
		byClient[f.client.Addr()] = got
	}
	for i, f := range flowsTo(443, 60) {
		want := byte(i % 3)
		short, long := f.udp(0, 0x40, 1, 2, 3, want), f.udp(0, 0xe0, 0, 0, 0, 1, 11, 1, 2, 3, want)
		if a, b := c.owner(0, short), c.owner(1, long); a != int(want) || b != int(want) {
			t.Fatalf("packets with a connection ID of node %d came to nodes %d and %d", want, a, b)
		}
	}
}

func TestSegmentsOfADeadNodeAreHeldAndThenReset(t *testing.T) {
	c := newCluster(t, 2)
	for _, f := range flowsTo(80, 2) {
		c.set(VIP{Hold: true, Reset: true}, 100, 100)
		if _, verdict, _ := c.send(0, f.tcp(flagACK)); verdict != verdictDrop {
			t.Errorf("%v: verdict %d while a node is in doubt, want a drop", f, verdict)
		}
		c.set(VIP{Reset: true}, 100, 100)
		_, verdict, frame := c.send(0, f.tcp(flagACK))
		segment := append(flow{f.vip, f.client}.ports(), 0xa, 0xb, 0xc, 0xd, 0, 0, 0, 0, 5<<4, 0x04, 0, 0, 0, 0, 0, 0)
		be.PutUint16(segment[16:], rawip.Checksum(slices.Concat(f.vip.Addr().AsSlice(), f.client.Addr().AsSlice(), []byte{0, 6, 0, 20}, segment)))
		want := ip(f.vip.Addr(), f.client.Addr(), unix.IPPROTO_TCP, 0, map[bool]uint16{true: 0x4000}[f.vip.Addr().Is4()], segment)
		if verdict != verdictRedirect || !slices.Equal(frame[14:], want) {
			t.Errorf("%v: verdict %d with\n%x, want a reset\n%x", f, verdict, frame[14:], want)
		}
		if a, b := c.owner(0, f.tcp(flagSYN)), c.owner(1, f.tcp(flagACK)); a != b {
			t.Errorf("%v: the response to a SYN cookie of node %d came to node %d", f, a, b)
		}
	}
}

// New connections used to be mistaken for a few of the dead ones, whose clients then got no reset.
func TestNewConnectionsDoNotHideThoseOfADeadNode(t *testing.T) {
	c := newCluster(t, 1)
	c.set(VIP{Reset: true}, 100)
	flows := flowsTo(80, 1300)
	for _, f := range flows[:300] {
		c.owner(0, f.tcp(flagSYN))
	}
	for _, f := range flows[300:] {
		if verdict, _ := c.run(0, f.tcp(flagACK)); verdict != verdictRedirect {
			t.Errorf("%v gets no reset", f)
		}
	}
}

func TestRoutedConnectionsStayWhereTheRouterSendsThem(t *testing.T) {
	c := newCluster(t, 4)
	c.set(VIP{Link: Link{Tunnel: 1}}, 100, 100, 100, 0)
	for i, f := range flowsTo(80, 40) {
		entry := i % 4
		syn, cookie := c.owner(entry, f.tcp(flagSYN)), c.owner(entry, f.tcp(flagACK))
		if syn != cookie || (syn == entry) != (entry != 3) {
			t.Fatalf("%v enters at node %d: its SYN comes to node %d, and its cookie to node %d", f, entry, syn, cookie)
		}
	}
}

// Nodes of different versions must compute the same numbers.
func TestTheHashNeverChanges(t *testing.T) {
	c := newCluster(t, 3)
	c.set(VIP{}, 100, 100, 100)
	got := ""
	for _, f := range flowsTo(80, 8) {
		path, _, _ := c.send(0, f.tcp(flagACK))
		got += fmt.Sprint(path)
	}
	if want := "[0 2 1 0 2][0 2 1 0][0 2 1 0 2][0 2 1 0 2][0 2 0 1 2][0 1 0 2 1][0 2 1 0 2][0 2 1 0]"; got != want {
		t.Errorf("paths: got %s, want %s", got, want)
	}
}

func TestHandshakesAreCountedOnceForEachFlow(t *testing.T) {
	c := newCluster(t, 1)
	c.set(VIP{}, 100)
	for _, port := range []uint16{80, 81} {
		for i, f := range flowsTo(port, 20) {
			c.owner(0, f.tcp(flagSYN))
			c.owner(0, f.tcp(flagSYN))
			for range i / 12 * 2 {
				c.owner(0, f.tcp(flagACK))
			}
		}
	}
	// Port 81 is spread by client, so only a SYN that is repeated after a pause would count alone.
	for port, want := range map[uint16]Handshakes{80: {10, 4, client4}, 81: {Begun: 4, Completed: 4}} {
		if got := c.nodes[0].Handshakes()[netip.AddrPortFrom(vip4, port)]; got != want {
			t.Errorf("port %d: got %+v, want %+v", port, got, want)
		}
	}
}
