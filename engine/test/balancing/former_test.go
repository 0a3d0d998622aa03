package balancing_test

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/need"
)

// succession is an engine with connections, and another one that judges them.
type succession struct {
	former  *engine.Former
	running *engine.Engine
	judge   *engine.Judge
}

// succeed starts an engine with the sockets of old, and that configuration.
func succeed(old *kit.Rig, text string) *succession {
	sockets, err := old.Engine.Sockets()
	if err != nil {
		old.T.Fatal(err)
	}
	next := kit.Start(old.T, engine.Options{Loops: len(old.Engine.Stats().Loops), Sockets: sockets}, func(int) string { return text })
	s := &succession{former: old.Engine.Former(), running: next.Engine}
	s.judge = s.running.Judge(s.former.Servers())
	s.sync()
	return s
}

// sync returns when the former engine has carried out what the running one has decided.
func (s *succession) sync() {
	s.former.Follow(s.judge.Verdicts())
	s.former.Evict(s.judge.Evictions(s.former.Origins()))
	s.former.Census()
}

func ended(t *testing.T, c net.Conn) bool {
	t.Helper()
	_, _ = c.Write([]byte{1}) // The read reports an error.
	_, err := io.ReadFull(c, make([]byte, 1))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the session hangs")
	}
	return err != nil
}

func TestFormerSessionsEndByTheRunningConfiguration(t *testing.T) {
	t.Parallel()
	down := func(backend, server string) func(*engine.Engine) {
		return func(e *engine.Engine) { e.SetUsable(backend, server, false) }
	}
	ban := func(e *engine.Engine) { e.SetList(config.Bans, []config.ListEntry{kit.Entry(true, "127.0.0.1/32")}) }
	const closes, frontend = "backend \"b\" {\n on_down = \"close\"", `frontend "f" {`
	for _, c := range []struct {
		name  string
		edits []string // They make the running configuration.
		event func(*engine.Engine)
		ends  bool
	}{
		{"a server goes down", nil, down("b", "s1"), false},
		{"on_down is added later", []string{`backend "b" {`, closes}, down("b", "s1"), true},
		{"the server is renamed", []string{`backend "b" {`, closes, `"s1"`, `"db"`}, down("b", "db"), true},
		{"the backend is renamed", []string{`backend "b" {`, strings.Replace(closes, `"b"`, `"c"`, 1), `= "b"`, `= "c"`}, down("c", "s1"), true},
		{"its backend is removed, and another has its address", []string{`backend "b" {`, `backend "unrelated" {`, `= "b"`, `= "primary"`, "ADDRESS1", "127.0.0.1:1"}, down("primary", "p"), false},
		{"another server takes its name", []string{`backend "b" {`, closes, "ADDRESS1", "127.0.0.1:1"}, down("b", "s1"), false},
		{"the primary is replaced", nil, func(e *engine.Engine) {
			e.SetHealth([]engine.ServerHealth{{Backend: "b", Server: "s1", Replaced: true}})
		}, true},
		{"the server is disabled", nil, func(e *engine.Engine) { e.SetAdmin("b", "s1", plan.Disabled, -1) }, false},
		{"a ban", nil, ban, true},
		{"a ban after the listener is gone", []string{`"127.0.0.1"]`, `"127.0.0.2"]`}, ban, true},
		{"a renamed frontend denies it", []string{frontend, "frontend \"g\" {\n deny = [\"127.0.0.1\"]"}, nil, true},
		{"another client is denied", []string{frontend, frontend + "\n deny = [\"127.0.0.2\"]"}, nil, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := kit.Serve(t, kit.EchoStream)
			var text string
			fill := strings.NewReplacer("ADDRESS1", server.String(), "ADDRESS2", server.String()).Replace
			old := kit.Start(t, engine.Options{}, func(port int) string {
				text = strings.Replace(kit.Frontend("tcp", port, "", server), server.String(), "ADDRESS1", 1) +
					"backend \"primary\" {\n on_down = \"close\"\n server \"p\" { address = \"ADDRESS2\" }\n}\n"
				return fill(text)
			})
			session := old.Dial()
			wantEcho(t, session)
			s := succeed(old, fill(strings.NewReplacer(c.edits...).Replace(text)))
			if c.event != nil {
				wantEcho(t, session)
				c.event(s.running)
				s.sync()
			}
			if got := ended(t, session); got != c.ends {
				t.Errorf("the session has ended: %v, want %v", got, c.ends)
			}
		})
	}
}

func TestFormerSessionsCountUnderTheirNewNames(t *testing.T) {
	t.Parallel()
	used, unused := kit.Serve(t, kit.EchoStream), kit.Serve(t, kit.EchoStream)
	var text string
	old := kit.Start(t, engine.Options{Loops: 2}, func(port int) string {
		text = kit.Frontend("tcp", port, `balance = "first"`, used, unused)
		return text
	})
	wantEcho(t, old.Dial())
	wantEcho(t, old.Dial())
	s := succeed(old, strings.NewReplacer(`"f"`, `"g"`, `"b"`, `"c"`).Replace(text))
	for _, when := range []string{"at first", "when it has settled"} {
		st := s.running.Stats()
		s.judge.Load(s.former.Census()).AddTo(&st)
		f, b := st.Frontends[0], st.Backends[0]
		got := [...]int64{f.Open(), b.Active, b.Servers[0].Active, b.Servers[0].Open, b.Servers[1].Active, int64(f.Connections)}
		if want := [...]int64{2, 2, 2, 2, 0, 0}; got != want {
			t.Errorf("%s: the gauges and the counter are %v, want %v", when, got, want)
		}
		s.former.Settle()
	}
}

// An idle connection of the former engine has one more request.
func TestTheLastRequestOfAFormerConnectionAvoidsDrainedServers(t *testing.T) {
	t.Parallel()
	s1, s2, s3 := kit.Named(t, "s1"), kit.Named(t, "s2"), kit.Named(t, "s3")
	var port int
	f := &farm{Rig: kit.Start(t, engine.Options{}, func(p int) string { port = p; return kit.Frontend("http", p, `balance = "first"`, s1, s2) })}
	first, second := f.send("GET", "/", ""), f.send("GET", "/", "")
	f.want(first, "s1")
	f.want(second, "s1")
	s := succeed(f.Rig, kit.Frontend("http", port, `balance = "first"`, s1, s2, s3))
	s.running.SetAdmin("b", "s1", plan.Drain, -1)
	s.sync()
	if _, got := kit.Ask(t, first.Conn, first.reader, "GET", "GET / HTTP/1.1\r\nHost: x\r\n\r\n"); got != "s2" {
		t.Errorf("%s has responded, want s2", got)
	}
	// Only the running engine has s3, so the client has to connect anew.
	s.running.SetAdmin("b", "s2", plan.Drain, -1)
	s.sync()
	if _, err := second.reader.ReadByte(); err != io.EOF {
		t.Errorf("the idle connection got %v, want its end", err)
	}
}

// Whether another server is healthy, and on_down, come from the running engine.
func TestADeadServerEndsFormerSessionsAsItEndsNewOnes(t *testing.T) {
	need.FullRun(t)
	need.TCPFilters(t)
	t.Parallel()
	type play struct {
		name, backend string
		bothDown      bool
		chat          openRequest
	}
	plays := []*play{{name: "no other is healthy", bothDown: true}, {name: "keep", backend: `on_down = "keep"`}, {name: "default"}}
	for _, p := range plays {
		f := startFarm(t, "http", "")
		p.chat = f.sendToFirst("GET", "/chat", "Connection: Upgrade\r\nUpgrade: websocket\r\n")
		f.want(p.chat, "101")
		b := f.Engine.Plans().Get().Backend("b")
		port := int(f.Engine.Listeners()[0].Addr.Port())
		// The former engine takes s2 for healthy, and only the running one has s3.
		servers := []net.Addr{net.TCPAddrFromAddrPort(b.Servers[0].Addr), kit.Named(t, "s3")}
		s := succeed(f.Rig, kit.Frontend("http", port, p.backend, servers...))
		f.s1.Silence(true)
		s.running.SetHealth([]engine.ServerHealth{
			{Backend: "b", Server: "s1", Unreachable: true}, {Backend: "b", Server: "s2", Usable: !p.bothDown},
		})
		s.sync()
	}
	if _, err := plays[2].chat.reader.ReadByte(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the session has not ended: %v", err)
	}
	for _, p := range plays[:2] {
		if lab.Readable(p.chat.Conn) {
			t.Errorf("%s: the session has ended", p.name)
		}
	}
}
