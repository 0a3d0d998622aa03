package cluster

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func setSummaries(t *testing.T, nodes []*node, text string) {
	t.Helper()
	for _, n := range nodes {
		if err := n.SetMeta([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	synctest.Wait()
}

// expectSummaries fails unless every node has that summary of every node.
func expectSummaries(t *testing.T, nodes []*node, want string) {
	t.Helper()
	for _, n := range nodes {
		for _, peer := range nodes {
			if got := memberOf(n.Members().Get(), peer.name).Meta; string(got) != want {
				t.Fatalf("%s has the summary %q of %s, want %q", n.name, got, peer.name, want)
			}
		}
	}
}

// Each node changes its summary twice within a moment, to texts of the same length. Memberlist's
// queue then drops some of them. Ten nodes are also more than it sends a message to.
func TestASummaryArrivesWithTheNextRoundOfGossip(t *testing.T) {
	for _, size := range []int{3, 10} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				_, nodes := virtualCluster(t, dir, size)
				defer ended(nodes)
				time.Sleep(2 * gossipCall)
				for round := range 60 / size {
					time.Sleep(3010 * time.Millisecond)
					last := fmt.Sprint("round ", round)
					setSummaries(t, nodes, "meanwhile")
					setSummaries(t, nodes, last)
					time.Sleep(250 * time.Millisecond)
					expectSummaries(t, nodes, last)
				}
			})
		})
	}
}

// gossipFaults is shared by the networks of all nodes.
type gossipFaults struct {
	dropPackets atomic.Bool
	dials       atomic.Int32
}

func (f *gossipFaults) install(o *Options) { o.Network = faultyNetwork{o.Network, f} }

type faultyNetwork struct {
	Network
	faults *gossipFaults
}

func (n faultyNetwork) Dial(ctx context.Context, addr netip.AddrPort) (net.Conn, error) {
	n.faults.dials.Add(1)
	return n.Network.Dial(ctx, addr)
}

func (n faultyNetwork) ListenPacket(addr netip.AddrPort) (net.PacketConn, error) {
	conn, err := n.Network.ListenPacket(addr)
	return faultyPackets{conn, n.faults}, err
}

type faultyPackets struct {
	net.PacketConn
	faults *gossipFaults
}

func (p faultyPackets) WriteTo(b []byte, to net.Addr) (int, error) {
	if p.faults.dropPackets.Load() {
		return len(b), nil
	}
	return p.PacketConn.WriteTo(b, to)
}

// The network loses every repetition of a summary, and its first checksum.
func TestASummaryArrivesSoonAfterPacketLossEnds(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var faults gossipFaults
		_, nodes := virtualThree(t, dir, faults.install)
		defer ended(nodes)
		time.Sleep(2 * gossipCall)
		faults.dropPackets.Store(true)
		setSummaries(t, nodes, "lost")
		time.Sleep(700 * time.Millisecond)
		faults.dropPackets.Store(false)
		time.Sleep(gossipTick + 50*time.Millisecond)
		expectSummaries(t, nodes, "lost")
	})
}

func TestASummaryThatArrivesCostsNoConnection(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var faults gossipFaults
		_, nodes := virtualThree(t, dir, faults.install)
		defer ended(nodes)
		time.Sleep(time.Minute)
		faults.dials.Store(0)
		for round := range 10 {
			setSummaries(t, nodes[:1], fmt.Sprint("round ", round))
			time.Sleep(1450 * time.Millisecond)
		}
		// Memberlist exchanges the whole state every 15 s in any case.
		if got := int(faults.dials.Load()); got > len(nodes) {
			t.Errorf("got %d connections, want at most one of each node", got)
		}
	})
}
