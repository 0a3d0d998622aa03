package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/lab"
)

const patience = 30 * time.Second

// testHost runs agents as goroutines, with real engines and sockets, before an echo server.
type testHost struct {
	t       *testing.T
	address string
	text    string
	running *testAgent

	hangsAfter int // If set, it is that of the agents that start from now on.
}

type testAgent struct {
	*Upgrader
	engine  *engine.Engine
	process *exec.Cmd // It stands for the agent, so that it can be killed.
	exited  context.Context
	exit    context.CancelFunc
}

func newTestHost(t *testing.T, backend string) *testHost {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { server.Close() })
	go func() {
		for {
			c, err := server.Accept()
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(c, c); c.Close() }()
		}
	}()
	port, err := lab.FreePort()
	check(t, err)
	h := &testHost{t: t, address: fmt.Sprint("127.0.0.1:", port)}
	h.text = fmt.Sprintf("frontend \"f\" {\n bind = \"127.0.0.1\"\n tcp = %d\n backend = \"b\"\n}\n"+
		"backend \"b\" {\n %s\n server \"s\" { address = %q }\n}\n", port, backend, server.Addr())
	h.running = h.start(nil)
	return h
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (h *testHost) start(i *Inheritance) *testAgent {
	o := engine.Options{Loops: 1}
	if i != nil {
		o.Sockets = i.sockets
	}
	e, err := engine.New(o)
	check(h.t, err)
	a := &testAgent{Upgrader: testUpgrader(Options{Engine: e, Inherited: i}), engine: e, process: exec.Command("sleep", "600")}
	a.exited, a.exit = context.WithCancel(context.Background())
	check(h.t, a.process.Start())
	done := make(chan error, 1)
	go func() { done <- e.Run(a.exited) }()
	h.t.Cleanup(func() {
		a.Formers.Close()
		a.exit()
		_ = a.process.Process.Kill() // The test may have killed it.
		_ = a.process.Wait()
		check(h.t, <-done)
	})
	c, diags := config.Parse("test.hcl", []byte(h.text))
	if c == nil {
		h.t.Fatal(diags)
	}
	check(h.t, e.Apply(c))
	e.Choose("b", "s", c.Backends[0].Servers[0].Address.String())
	return a
}

// upgrade replaces the running agent, and returns it when the new one has its counts and is the
// only one that accepts. For a moment both do, and the next session could go to either.
func (h *testHost) upgrade(drain time.Duration) *testAgent {
	old := h.running
	s := h.handOver(drain, true)
	go func() {
		defer old.exit()
		old.Retire(context.Background(), s, 0, 0)
	}()
	h.await("the counts", func() bool { return !h.report().HasUncountedSessions() })
	h.await("the end of the old listeners", func() bool {
		sockets, err := old.engine.Sockets()
		check(h.t, err)
		for _, k := range sockets {
			k.Close()
		}
		return len(sockets) == 0
	})
	return old
}

// handOver gives the sockets and the former agents to a new agent, by the packets of an upgrade.
func (h *testHost) handOver(drain time.Duration, obeys bool) *Successor {
	old := h.running
	ours, theirs, err := pair()
	check(h.t, err)
	conn, err := connOf(theirs)
	check(h.t, err)
	s := &Successor{conn: ours, drain: drain}
	i := &Inheritance{conn: conn, parent: old.process.Process.Pid}
	sockets, err := old.engine.Sockets()
	check(h.t, err)
	t := take{Obeys: obeys, Drain: drain}
	var formers []int
	t.Formers, formers = old.Formers.release()
	given := make(chan error, 1)
	go func() {
		_, err := s.receive(context.Background())
		given <- errors.Join(err, s.give(context.Background(), nil, sockets, t, formers))
	}()
	check(h.t, i.Take(&config.Node{}, "v2"))
	h.running = h.start(i)
	if h.hangsAfter != 0 {
		h.running.Formers.hangsAfter = h.hangsAfter
	}
	check(h.t, send(conn, toAgent{Serving: true}))
	check(h.t, <-given)
	for _, k := range append(sockets, engine.Sockets{FDs: formers}) {
		k.Close()
	}
	h.running.adoptFormers(context.Background())
	h.running.predecessor.Set(predecessor{tookOver: true})
	return s
}

func (h *testHost) report() *document.NodeReport {
	formers, _ := h.running.Formers.report()
	return &document.NodeReport{FormerAgent: len(formers) > 0, FormerAgents: formers}
}

func (h *testHost) await(what string, done func() bool) {
	h.t.Helper()
	for end := time.Now().Add(patience); !done(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			h.t.Fatalf("waited in vain for %s", what)
		}
	}
}

func (h *testHost) session() net.Conn {
	c, err := net.Dial("tcp", h.address)
	check(h.t, err)
	h.t.Cleanup(func() { c.Close() })
	check(h.t, c.SetDeadline(time.Now().Add(patience)))
	h.wantOpen(c)
	return c
}

func (h *testHost) wantOpen(sessions ...net.Conn) {
	h.t.Helper()
	for _, c := range sessions {
		_, _ = c.Write([]byte{1}) // The read reports an error.
		if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
			h.t.Fatalf("a session has ended: %v", err)
		}
	}
}

// wantEnded sends nothing, because an event would wake the loop.
func (h *testHost) wantEnded(sessions ...net.Conn) {
	h.t.Helper()
	for _, c := range sessions {
		if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			h.t.Fatalf("a session goes on: %v", err)
		}
	}
}

// twoUpgrades returns a session of each of two former agents.
func (h *testHost) twoUpgrades() (sessions []net.Conn) {
	for range 2 {
		sessions = append(sessions, h.session())
		h.upgrade(NoDeadline)
	}
	return sessions
}

func TestThreeFormerAgentsStayAndAFourthEndsTheOldest(t *testing.T) {
	t.Parallel()
	h := newTestHost(t, "")
	var sessions []net.Conn
	for range document.MaxFormerAgents {
		sessions = append(sessions, h.session())
		h.upgrade(NoDeadline)
	}
	// This one has no connections, so it exits by itself and costs no other its place.
	<-h.upgrade(NoDeadline).exited.Done()
	time.Sleep(emptyExitsWithin + ordersEvery)
	h.wantOpen(sessions...)
	st := h.running.engine.Stats()
	h.running.Formers.AddStats(&st)
	found, count := h.running.Formers.Connections(engine.ConnectionChoice{}, 10, false)
	if open, active := st.Frontends[0].Open(), st.Backends[0].Servers[0].Active; open != 3 || active != 3 || count != 3 || len(found) != 3 {
		t.Errorf("%d connections, %d at the server, %d of %d listed; want 3 each", open, active, len(found), count)
	}
	newest := h.session()
	h.upgrade(NoDeadline)
	h.wantEnded(sessions[0])
	h.wantOpen(sessions[1], sessions[2], newest)
}

func TestAFormerAgentDoesNotDependOnTheNextOne(t *testing.T) {
	t.Parallel()
	h := newTestHost(t, "")
	sessions := h.twoUpgrades()
	found, _ := h.running.Formers.Connections(engine.ConnectionChoice{}, 10, false)
	if _, closed := h.running.Formers.Connections(engine.ConnectionChoice{IDs: []uint64{found[1].ID}}, 0, true); closed != 1 {
		t.Errorf("%d connections were closed, want 1", closed)
	}
	h.wantEnded(sessions[1])
	h.await("the exit of the empty agent", func() bool { return len(h.report().FormerAgents) == 1 })
	h.wantOpen(sessions[0])
}

func TestWhatEndsTheSessionsOfAllFormerAgents(t *testing.T) {
	const single = "balance = \"single\"\n check \"tcp\" {}"
	for _, c := range []struct {
		name, backend string
		event         func(*testHost)
	}{
		{"deny", "", func(h *testHost) {
			c, _ := config.Parse("test.hcl", []byte(strings.Replace(h.text, "{", "{\n deny = [\"127.0.0.1\"]", 1)))
			check(h.t, h.running.engine.Apply(c))
		}},
		{"on_down", `on_down = "close"`, func(h *testHost) { h.running.engine.SetUsable("b", "s", false) }},
		{"a fence", single, func(h *testHost) { check(h.t, h.running.Formers.Fence(h.t.Context(), "b")) }},
		{"the end of the lease", single, func(h *testHost) { h.running.Formers.FenceAt(time.Now().Add(50 * time.Millisecond)) }},
		{"the exit of the running agent", "", func(h *testHost) { h.running.Formers.Close() }},
		{"an upgrade with a deadline", "", func(h *testHost) { h.upgrade(time.Second) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			h := newTestHost(t, c.backend)
			sessions := h.twoUpgrades()
			h.running.Formers.FenceAt(time.Now().Add(time.Hour))
			h.wantOpen(sessions...)
			c.event(h)
			h.wantEnded(sessions...)
			if _, alarms := h.running.Formers.report(); len(alarms) > 0 {
				t.Errorf("an agent had to be killed: %v", alarms)
			}
		})
	}
}

func TestALaterUpgradeProlongsNoDeadline(t *testing.T) {
	t.Parallel()
	h := newTestHost(t, "")
	for _, drain := range []time.Duration{time.Hour, 2 * time.Hour, NoDeadline} {
		h.session()
		h.upgrade(drain)
	}
	var hours []time.Duration
	for _, f := range h.report().FormerAgents {
		hours = append(hours, max(0, time.Until(f.Until)).Round(time.Hour))
	}
	if got, want := fmt.Sprint(hours), "[1h0m0s 2h0m0s 0s]"; got != want {
		t.Errorf("the deadlines are in %s, want %s", got, want)
	}
}

func TestAFormerAgentReportsThatItHasFreedItsPorts(t *testing.T) {
	t.Parallel()
	h := newTestHost(t, "")
	first := h.session()
	h.running.settleAfter = 0
	h.upgrade(NoDeadline)
	h.await("the ports", func() bool { return !h.running.Formers.MayHavePorts() })
	second := h.session()
	h.upgrade(NoDeadline)
	if !h.running.Formers.MayHavePorts() {
		t.Error("an agent counts as settled at once")
	}
	h.running.Formers.Stop()
	h.wantOpen(first, second)
	first.Close()
	second.Close()
	h.await("the exit of both", func() bool { return !h.report().FormerAgent })
}

func TestAFormerAgentThatHangsIsKilledAndReported(t *testing.T) {
	for _, fence := range []bool{false, true} {
		t.Run(fmt.Sprint("by a fence: ", fence), func(t *testing.T) {
			t.Parallel()
			h := newTestHost(t, "")
			older := h.session()
			h.upgrade(NoDeadline)
			hung := h.running
			h.hangsAfter = 5
			s := h.handOver(NoDeadline, !fence) // It never retires, so it reads nothing.
			go func() { _, _ = hung.process.Process.Wait(); s.conn.Close() }()
			if fence {
				check(t, h.running.Formers.Fence(t.Context(), "other"))
			} else if _, count := h.running.Formers.Connections(engine.ConnectionChoice{}, 0, false); count != 1 {
				t.Errorf("%d connections are listed, want that of the agent that responds", count)
			}
			h.await("its end", func() bool { return len(h.report().FormerAgents) == 1 })
			if _, alarms := h.running.Formers.report(); !alarms.Has(fact.FormerAgentKilled) {
				t.Errorf("the alarms are %v", alarms)
			}
			h.wantOpen(older)
		})
	}
}

func TestEachStandingOrderIsSentOnce(t *testing.T) {
	t.Parallel()
	d := director{judge: newTestHost(t, "").running.engine.Judge(nil)}
	g := NewFormers(slog.New(slog.DiscardHandler), false)
	doubts := []engine.Doubt{{Addr: netip.IPv6Loopback()}}
	for i, step := range []struct {
		do   func()
		want string
	}{
		{func() {}, `{}`},
		{g.ReopenLog, `{"reopen_log":true}`},
		{func() { g.Examine(doubts) }, `{"examine":true,"doubts":[{"Addr":"::1","Answered":false}]}`},
		{func() { g.Examine(doubts) }, `{"examine":true,"doubts":[{"Addr":"::1","Answered":false}]}`},
		{g.CloseIdle, `{"close_idle":true}`},
		{g.Stop, `{"stop":true}`},
		{func() {}, `{}`},
	} {
		step.do()
		o, news := d.next(engine.Revisions{}, g.standing.Get(), nil)
		if text, _ := json.Marshal(o); string(text) != step.want || news != (step.want != `{}`) {
			t.Errorf("step %d: %s, news %v; want %s", i, text, news, step.want)
		}
	}
}

// A former agent may be several versions older than the running one. A renamed field would be
// skipped silently, and a new field of a choice would make it close more than was chosen.
func TestTheOrdersKeepTheirFields(t *testing.T) {
	text, err := json.MarshalIndent([]any{
		orders{
			Verdicts: make([]engine.ServerVerdict, 1), Evictions: make([]engine.Eviction, 1), Doubts: make([]engine.Doubt, 1),
			Survey: &survey{Most: 1, Close: true}, EndIn: 1, WantServers: true, WantOrigins: true,
		},
		answer{
			Census:  engine.Census{Frontends: make([]engine.FrontendLoad, 1), Servers: make([]engine.ServerLoad, 1)},
			Servers: make([]engine.ServerRef, 1), Origins: make([]engine.Origin, 1), Found: make([]engine.Connection, 1),
			Settled: true, Left: 1, Count: 1,
		},
	}, "", " ")
	check(t, err)
	want, err := os.ReadFile("testdata/orders.json")
	if got := string(text); err != nil || got != strings.TrimSpace(string(want)) {
		t.Errorf("the messages differ from testdata/orders.json (%v):\n%s", err, got)
	}
}

// A pair's lease is withdrawn when it needs none any more.
func TestALeaseThatIsWithdrawnEndsNoSession(t *testing.T) {
	t.Parallel()
	h := newTestHost(t, "balance = \"single\"\n check \"tcp\" {}")
	sessions := h.twoUpgrades()
	h.running.Formers.FenceAt(time.Time{})
	time.Sleep(ordersEvery)
	h.wantOpen(sessions...)
}

func TestALaterDeadlineEndsOnlyTheSessionsOfFormerAgents(t *testing.T) {
	t.Parallel()
	h := newTestHost(t, "")
	old, current := h.twoUpgrades(), h.session()
	for _, drain := range []time.Duration{time.Hour, 2 * time.Hour} {
		check(t, h.running.Formers.EndWithin(t.Context(), drain))
		for _, f := range h.report().FormerAgents {
			if left := time.Until(f.Until).Round(time.Hour); left != time.Hour {
				t.Errorf("after a deadline of %v, process %d has %v left, want an hour", drain, f.PID, left)
			}
		}
	}
	h.wantOpen(old...)
	check(t, h.running.Formers.EndWithin(t.Context(), time.Millisecond))
	h.wantEnded(old...)
	h.wantOpen(current)
}
