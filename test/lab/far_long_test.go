//go:build e2e && long

package lab

import (
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/test/bench/visit"
)

// A phone on a bad line is silent for 10 s in the middle of its transfers. Meanwhile a TCP server
// sends its last words, and resets the connection.
func TestAFarPhoneMayBeSilent(t *testing.T) {
	s := newFarStage(t)
	line, err := lab.NewLine(s.far, s.proxy, lab.Shape{RTT: 300 * time.Millisecond, Mbit: 10, Loss: 0.02, Congestion: "reno"})
	s.must(err)
	defer line.Close()
	listener, err := s.proxy.Listen("tcp4", ":8001")
	s.must(err)
	stream, err := s.far.Dial(s.ctx, "tcp4", s.addr(445))
	s.must(err)
	defer stream.Close()
	server, err := listener.Accept()
	s.must(err)

	var connected, done sync.WaitGroup
	for _, v := range []visit.Version{visit.HTTP1, visit.HTTP2, visit.HTTP3} {
		for _, size := range [][2]int{{600_000, 1}, {0, 600_000}} {
			c := s.visitor(s.far, v, 443)
			connected.Add(1)
			done.Go(func() {
				_, err := c.Transfer(1, 0, 1)
				connected.Done()
				connected.Wait()
				if err == nil {
					_, err = c.Transfer(1, size[0], size[1])
				}
				if err != nil {
					t.Errorf("%s, %d bytes up and %d down: %v", v, size[0], size[1], err)
				}
			})
		}
	}
	connected.Wait()
	before := line.RoundTrips()
	s.until("the transfers are under way", func() bool { return line.RoundTrips() >= before+3 })
	line.Silence(true)
	time.AfterFunc(10*time.Second, func() { line.Silence(false) })
	_, _ = io.WriteString(server, "last words")
	s.must(server.(*net.TCPConn).SetLinger(0))
	server.Close()
	s.must(stream.SetDeadline(time.Now().Add(40 * time.Second)))
	if _, err := io.ReadFull(stream, make([]byte, len("last words"))); err != nil {
		t.Errorf("the server's last words are lost: %v", err)
	}
	done.Wait()
}

// The witness is 150 ms away. It joins, and when either balancer fails, it makes the majority for
// the address and for a change. With -lab.timed the logged outages are those of the usual leases.
func TestAFarWitness(t *testing.T) {
	t.Run("the holder fails", func(t *testing.T) { failBesideAFarWitness(t, true) })
	t.Run("the standby fails", func(t *testing.T) { failBesideAFarWitness(t, false) })
}

func failBesideAFarWitness(t *testing.T, holderFails bool) {
	needsLines(t)
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	for _, name := range []string{"lb1", "lb2"} {
		_, err := s.fleet.Add(name)
		s.must(err)
	}
	balancers := s.fleet.Nodes()
	witness, err := s.fleet.AddWitness("witness1")
	s.must(err)
	connect := func(n *fleet.Node) *lab.Line {
		line, err := lab.NewLine(n.Host, witness.Host, lab.Shape{RTT: 150 * time.Millisecond, Mbit: 50})
		s.must(err)
		t.Cleanup(line.Close)
		return line
	}
	lines := map[*fleet.Node]*lab.Line{balancers[0]: connect(balancers[0]), balancers[1]: connect(balancers[1])}
	s.stageOn(webOf, echoOf)
	s.whole()

	failed, survivor := balancers[0], balancers[1]
	if (s.holding() == failed) != holderFails {
		failed, survivor = survivor, failed
	}
	since := time.Now()
	lines[failed].Silence(true)
	s.must(s.world.Cut(failed.Host))
	s.until("the survivor holds", func() bool { return s.watch.Holder(s.world) == survivor.Name })
	s.until("a change is committed", func() bool {
		err := survivor.Apply(s.ctx, s.config()+"\nlimit \"new\" { rate = \"1/s\" }\n", "with the far witness")
		return err == nil || strings.Contains(err.Error(), failed.Name+" does not run revision")
	})
	t.Logf("an outage of %v; kept connections: %d requests failed", s.settled(since).Length(), s.keep.Record.Summary(since).Failed)

	lines[failed].Silence(false)
	s.must(s.world.Heal())
	s.whole()
}
