package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/testkit/golden"
	"github.com/skeinlb/skein/node/service"
)

// TestMain is the command itself, in a process of its own, when startRun asks it to be: nothing is built for that.
func TestMain(m *testing.M) {
	if os.Getenv(asCommand) != "" {
		main()
	}
	// The runtime makes its channels for signals at their first use, which must not be in a bubble of synctest.
	_, stop := signal.NotifyContext(context.Background(), syscall.SIGUSR2)
	stop()
	time.Local = time.UTC // transcripts show times
	os.Exit(m.Run())
}

// TestTranscripts runs testdata/*.txt. A line that starts with
//
//	#  is prose,
//	@  changes the world (see world),
//	$  is a command line, typed on the first node; what it prints and its exit code follow between two ----.
//
// Everything behind the command line is real (API server, replicated state, parser) but the engine, the guard and the network, which
// package apitest makes up, and time, which is virtual.
func TestTranscripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) < 10 {
		t.Fatalf("%d transcripts: %v", len(files), err)
	}
	for _, file := range files {
		path, err := filepath.Abs(file)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			enterFiles(t)
			synctest.Test(t, func(t *testing.T) { runTranscript(t, path) })
		})
	}
}

// enterFiles goes to a copy of testdata/files, where commands may write.
func enterFiles(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/files")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
}

func runTranscript(t *testing.T, path string) {
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	w := &world{t: t}
	block := false // inside the expected output
	for line := range strings.Lines(string(b)) {
		switch {
		case line == "----\n":
			block = !block
			continue
		case block:
			continue
		}
		got.WriteString(line)
		word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch word {
		case "", "#":
		case "@":
			w.change(rest)
		case "$":
			fmt.Fprintf(&got, "----\n%s----\n", relativeLevels(w.run(rest)))
		default:
			t.Fatalf("%s: what is %q?", path, line)
		}
	}
	if block {
		t.Fatalf("%s: the last ---- is missing", path)
	}
	golden.File(t, path, got.String())
}

// world is a cluster and a terminal.
type world struct {
	nodeFile string // of this host

	t       *testing.T
	cluster *apitest.Cluster
	first   string
	answer  string        // typed at the next question; "": nobody can be asked
	after   time.Duration // the question: when it is answered
	typed   string        // standard input of the next command
	width   int           // of the terminal; 0: output goes to a pipe
	color   bool
	version string // of the command; "": unknown
	watched bool   // standard error is a terminal, too: what is waited for is shown there
	edits   map[string][]func(*document.NodeReport)

	away, back time.Time // between them the first node's agent does not answer
}

// change is a line that starts with @.
func (w *world) change(line string) {
	f := strings.Fields(line)
	rest := func(i int) string { return strings.Join(f[i:], " ") }
	switch f[0] {
	case "nodes": // NAME...
		w.cluster, w.first, w.edits = apitest.New(w.t, f[1:]...), f[1], map[string][]func(*document.NodeReport){}
		synctest.Wait()
	case "young": // NAME...: they have not heard yet what their cluster is
		w.cluster, w.first, w.edits = apitest.Young(w.t, f[1:]...), f[1], map[string][]func(*document.NodeReport){}
		synctest.Wait()
	case "config": // FILE: applied, and its VIPs placed on the first node
		if out := w.run("skein apply --yes -o name " + f[1]); !strings.HasSuffix(out, "exit 0\n") {
			w.t.Fatalf("apply: %s", out)
		}
		for _, v := range w.cluster.Nodes[w.first].View().Config.VIPs {
			w.cluster.Place(w.t, v.Name, w.first)
		}
		synctest.Wait()
	case "undone": // the cluster goes back to the revision before
		w.cluster.Undo(w.t, w.first)
		synctest.Wait()
	case "observed": // the first node keeps what happens from now on
		w.cluster.Observe(w.t, w.first)
		synctest.Wait()
	case "place": // VIP NODE
		w.cluster.Place(w.t, f[1], f[2])
	case "alive": // NODE: it is no more dead
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Dead = false })
	case "wait": // DURATION
		d, err := time.ParseDuration(f[1])
		if err != nil {
			w.t.Fatal(err)
		}
		time.Sleep(d)
	case "dead": // NODE: nobody reaches it
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Dead = true })
	case "receiver": // NODE NAME REPLY...: it accepts a test message if the reply begins with 2
		reply := document.ReceiverReply{Name: f[2], Accepted: f[3][0] == '2', Reply: strings.Join(f[3:], " ")}
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Replies = append(n.Replies, reply) })
	case "cached": // NODE N: so many answers are in its cache that a purge removes
		n, err := strconv.Atoi(f[2])
		if err != nil {
			w.t.Fatal(err)
		}
		w.cluster.Nodes[f[1]].Set(func(o *apitest.World) { o.Cached = n })
	case "connected": // NODE ID CLIENT FRONTEND AGE STATE [BACKEND/SERVER METHOD HOST/PATH]
		age, err := time.ParseDuration(f[5])
		if err != nil {
			w.t.Fatal(err)
		}
		one := document.Connection{
			ID: f[1] + "/" + f[2], Node: f[1], Client: f[3], Frontend: f[4], Protocol: "http/1.1", TLS: "TLS 1.3", State: f[6],
			AgeSeconds: age.Seconds(), IdleSeconds: 1, BytesIn: 812, BytesOut: 48_000,
		}
		if len(f) > 7 {
			one.Backend, one.Server, _ = strings.Cut(f[7], "/")
			host, path, _ := strings.Cut(f[9], "/")
			one.Method, one.Host, one.Path = f[8], host, "/"+path
		}
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Connections = append(n.Connections, one) })
	case "requested":
		w.requested(f[1:])
	case "says": // NODE FILE TEXT: for a question to others
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) {
			n.Debug = append(n.Debug, document.DebugFile{Name: f[2], Text: []byte(rest(3))})
		})
	case "refuse": // NODE WHY: its engine takes no new configuration
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Refuse = rest(2) })
	case "lenient": // NODE: its engine takes a configuration without frontends
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.AcceptsEmpty = true })
	case "level": // NODE LEVEL: that its agent reports
		level, _ := strconv.Atoi(f[2])
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Level = level })
	case "idle": // BACKEND/SERVER DURATION: after so long it has no requests on any node
		d, _ := time.ParseDuration(f[2])
		from := time.Now().Add(d)
		for node := range w.cluster.Nodes {
			w.edit(node, func(r *document.NodeReport) {
				for i := range r.Servers {
					if s := &r.Servers[i]; s.Backend+"/"+s.Server == f[1] && time.Now().After(from) {
						s.Active = 0
					}
				}
			})
		}
	case "answers": // NODE BACKEND/SERVER ERRORS WAITING: so many 5xx, a tenth of them each second, and clients in the queue
		failed, _ := strconv.ParseFloat(f[3], 64)
		waiting, _ := strconv.ParseInt(f[4], 10, 64)
		w.edit(f[1], func(r *document.NodeReport) {
			for i := range r.Servers {
				if s := &r.Servers[i]; s.Backend+"/"+s.Server == f[2] {
					s.Responses, s.Pace.Responses = document.StatusClasses{Status2xx: 960, Status5xx: failed}, document.StatusClasses{Status2xx: 26, Status5xx: failed / 10}
					r.Backends = append(r.Backends, document.BackendReport{Backend: s.Backend, Waiting: waiting})
				}
			}
		})
	case "slow": // NODE DURATION
		d, err := time.ParseDuration(f[2])
		if err != nil {
			w.t.Fatal(err)
		}
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Slow = d })
	case "drains": // NODE CONNECTIONS DURATION: what a VIP that moves away from it leaves behind, and for how long from now
		left, _ := strconv.Atoi(f[2])
		d, err := time.ParseDuration(f[3])
		if err != nil {
			w.t.Fatal(err)
		}
		until := time.Now().Add(d)
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Draining, n.Until = left, until })
	case "resets": // NODE CONNECTIONS MILLISECONDS: it has reset connections to the VIP public so long ago
		count, _ := strconv.Atoi(f[2])
		ago, _ := strconv.ParseInt(f[3], 10, 64)
		reset := document.ConnectionReset{VIP: "public", Connections: count, Why: "drain timeout expired", AgoMs: ago}
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) {
			n.Edit = func(r *document.NodeReport) { r.Resets = append(r.Resets, reset) }
		})
	case "clients": // NODE: clients arrive at the VIPs that it holds
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) {
			n.Edit = func(r *document.NodeReport) {
				for _, v := range r.VIPs {
					r.Served = append(r.Served, document.Served{VIP: v.Name, Node: r.Name, At: time.Now(), Arrived: true})
				}
			}
		})
	case "away": // DURATION DURATION: after the first, and for the second, the agent of the first node does not answer
		after, err := time.ParseDuration(f[1])
		if err != nil {
			w.t.Fatal(err)
		}
		d, err := time.ParseDuration(f[2])
		if err != nil {
			w.t.Fatal(err)
		}
		w.away, w.back = time.Now().Add(after), time.Now().Add(after+d)
	case "disk": // NODE VERSION [LEVEL]: of the binary at its agent's path
		level := 0
		if len(f) > 3 {
			level = parseLevel(f[3])
		}
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.OnDisk, n.LevelOnDisk = f[2], level })
	case "runs": // NODE AGENT GUARD: their versions
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Version = f[2] })
		w.edit(f[1], func(r *document.NodeReport) { r.Guard.Version = f[3] })
	case "previous": // NODE: an agent from before an upgrade still serves there, without a deadline
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.FormerAgent = &document.FormerAgent{PID: 7} })
	case "guard": // NODE VERSION [refuses|fails WHY..]: what it does when it is asked to follow its agent
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) {
			n.GuardVersion, n.GuardRefuses, n.GuardFails = f[2], "", ""
			if len(f) > 3 && f[3] == "refuses" {
				n.GuardRefuses = strings.Join(f[4:], " ")
			} else if len(f) > 3 {
				n.GuardFails = strings.Join(f[4:], " ")
			}
		})
	case "installs": // VERSION NODE...: the package was installed this moment, and the nodes notice it later
		w.version = f[1]
		time.AfterFunc(1500*time.Millisecond, func() {
			for _, name := range f[2:] {
				w.cluster.Nodes[name].Set(func(n *apitest.World) { n.OnDisk, n.LevelOnDisk = f[1], 0 })
			}
		})
	case "outdated": // NODE WHY: it has met what its version does not know
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Outdated = rest(2) })
		w.edit(f[1], func(r *document.NodeReport) { r.Guard.Fit, r.Guard.FitReason = false, rest(2) })
	case "unready": // NODE WHY: what would follow its agent is not ready to
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Unready = errors.New(rest(2)) })
	case "breaks": // NODE WHY: what would follow it fails later
		w.cluster.Nodes[f[1]].Set(func(n *apitest.World) { n.Breaks = rest(2) })
	case "unfit": // NODE WHY
		w.edit(f[1], func(r *document.NodeReport) { r.Guard.Fit, r.Guard.FitReason = false, rest(2) })
	case "hostunfit": // NODE WHY: a check of its host fails
		w.edit(f[1], func(r *document.NodeReport) { r.HostUnfit = []string{rest(2)} })
	case "defect": // NODE CODE
		w.edit(f[1], func(r *document.NodeReport) { r.Defects = append(r.Defects, document.Defect{Code: f[2]}) })
	case "lacks": // NODE WHAT: of the configuration that it runs
		w.edit(f[1], func(r *document.NodeReport) { r.Revision.Lacks = rest(2) })
	case "noquorum":
		w.cluster.Fail(api.ErrNoLeader)
		for name := range w.cluster.Nodes {
			w.edit(name, func(r *document.NodeReport) { r.Raft.Leader, r.Raft.Quorum, r.VIPs = "", false, nil })
		}
	case "ejects", "ramps": // NODE BACKEND/SERVER DURATION, or percent
		backend, server, _ := strings.Cut(f[2], "/")
		d, _ := time.ParseDuration(f[3])
		percent, _ := strconv.Atoi(f[3])
		until := time.Now().Add(d)
		w.edit(f[1], func(r *document.NodeReport) {
			for i := range r.Servers {
				if s := &r.Servers[i]; s.Backend == backend && s.Server == server {
					s.RampPercent = percent
					if d > 0 {
						s.EjectedUntil = until
					}
				}
			}
		})
	case "vrrp": // NODE ROUTER_ID STATE [ACTIVE]: its standing in the group of the VIPs that it holds
		id, _ := strconv.Atoi(f[2])
		w.edit(f[1], func(r *document.NodeReport) {
			for i := range r.VIPs {
				r.VIPs[i].VRRP = &document.VRRP{RouterID: uint8(id), State: f[3], Active: strings.Join(f[4:], " ")}
			}
		})
	case "panics": // NODE BACKEND
		w.edit(f[1], func(r *document.NodeReport) {
			r.Backends = append(r.Backends, document.BackendReport{Backend: f[2], Panic: true})
		})
	case "down": // NODE BACKEND/SERVER WHY
		since := time.Now()
		w.edit(f[1], func(r *document.NodeReport) {
			for i := range r.Servers {
				if s := &r.Servers[i]; s.Backend+"/"+s.Server == f[2] {
					s.Up, s.Why, s.Since = false, rest(3), since
				}
			}
		})
	case "checking": // NODE BACKEND/SERVER DURATION: its first check takes so long from now
		d, err := time.ParseDuration(f[3])
		if err != nil {
			w.t.Fatal(err)
		}
		until := time.Now().Add(d)
		w.edit(f[1], func(r *document.NodeReport) {
			for i := range r.Servers {
				if s := &r.Servers[i]; s.Backend+"/"+s.Server == f[2] && time.Now().Before(until) {
					s.Up, s.Why, s.Pending = true, "not checked yet", true
				}
			}
		})
	case "fails": // NODE BACKEND/SERVER CAUSE N: so many requests, on the server's account
		count, _ := strconv.ParseUint(f[4], 10, 64)
		w.edit(f[1], func(r *document.NodeReport) {
			for i := range r.Servers {
				if s := &r.Servers[i]; s.Backend+"/"+s.Server == f[2] {
					s.Errors = map[string]uint64{f[3]: count}
					s.Failures += count
				}
			}
		})
	case "blocked": // NODE FRONTEND ADDRESS: another program has that port there
		w.edit(f[1], func(r *document.NodeReport) {
			r.Blocked = append(r.Blocked, document.BlockedListener{Frontend: f[2], Address: f[3], Error: "bind: address already in use"})
		})
	case "alarm": // NODE WHAT -> HINT
		what, hint, _ := strings.Cut(rest(2), " -> ")
		w.edit(f[1], func(r *document.NodeReport) {
			r.Alarms = append(r.Alarms, document.Alarm{Severity: document.Critical, What: what, Hint: hint})
		})
	case "issues", "refuses": // an authority: NAME FILE, or NAME WHY; after the next command was typed, if it ends in "soon"
		what := rest(2)
		then := func() { w.cluster.Refuse(w.t, f[1], what) }
		if f[0] == "issues" {
			chain, err := os.ReadFile(f[2])
			if err != nil {
				w.t.Fatal(err)
			}
			then = func() { w.cluster.Issue(w.t, f[1], chain) }
		}
		if later, soon := strings.CutSuffix(what, " soon"); soon {
			what = later
			time.AfterFunc(2800*time.Millisecond, then) // between two looks of a command that waits
			return
		}
		then()
	case "account": // the authority knows one now
		w.cluster.Account(w.t)
	case "rekeyed": // WHY: in a moment the authority refuses the key that the next command asks for; nothing: it takes it
		time.AfterFunc(1200*time.Millisecond, func() { w.cluster.Rekey(w.t, rest(1)) })
	case "answer": // WORD [DURATION]: at once, or after so long
		w.answer = f[1]
		if len(f) > 2 {
			w.after, _ = time.ParseDuration(f[2])
		}
	case "type": // FILE: into standard input of the next command
		b, err := os.ReadFile(f[1])
		if err != nil {
			w.t.Fatal(err)
		}
		w.typed = string(b)
	case "watched": // the next command: its standard error is a terminal
		w.watched = true
	case "unable": // NODE VIP WHY
		w.edit(f[1], func(r *document.NodeReport) {
			r.Guard.Unable = append(r.Guard.Unable, document.UnableVIP{Name: f[2], Why: rest(3)})
		})
	case "late": // NODE PROFILE WHY: its guard's profile is not the fastest
		w.edit(f[1], func(r *document.NodeReport) { r.Guard.Profile, r.Guard.ProfileWhy = f[2], rest(3) })
	case "page": // NODE URL
		w.edit(f[1], func(r *document.NodeReport) { r.Page = f[2] })
	case "short": // NODE VIP...: it sees too few servers behind them
		w.edit(f[1], func(r *document.NodeReport) { r.Short = f[2:] })
	case "flapping": // NODE...: the first node, which leads, says so
		w.edit(w.first, func(r *document.NodeReport) { r.Flapping = f[1:] })
	case "returns": // VIP NODE DURATION: the first node, which leads, will move it back
		d, err := time.ParseDuration(f[3])
		if err != nil {
			w.t.Fatal(err)
		}
		at := time.Now().Add(d)
		w.edit(w.first, func(r *document.NodeReport) {
			r.Returns = append(r.Returns, document.Return{VIP: f[1], Node: f[2], InMs: time.Until(at).Milliseconds()})
		})
	case "mended": // NODE: what was said of it is no longer so
		w.edits[f[1]] = nil
		w.edit(f[1], func(*document.NodeReport) {})
	case "terminal": // WIDTH [color]
		w.width, _ = strconv.Atoi(f[1])
		w.color = len(f) > 2
	default:
		w.t.Fatalf("unknown change %q", line)
	}
}

func (w *world) edit(node string, f func(*document.NodeReport)) {
	w.edits[node] = append(w.edits[node], f)
	edits := w.edits[node]
	w.cluster.Nodes[node].Set(func(n *apitest.World) {
		n.Edit = func(r *document.NodeReport) {
			for _, f := range edits {
				f(r)
			}
		}
	})
}

// run types a command line and returns what it printed: standard output, then standard error, each line marked, then the exit code.
func (w *world) run(line string) string {
	argv, err := words(line)
	if err != nil || argv[0] != "skein" {
		w.t.Fatalf("%q: %v", line, err)
	}
	var out, errOut bytes.Buffer
	c := w.cli(&out, &errOut)
	code := run(w.t.Context(), c, argv[1:])
	var b strings.Builder
	b.Write(out.Bytes())
	if out.Len() > 0 && !bytes.HasSuffix(out.Bytes(), []byte("\n")) {
		b.WriteString("(no newline)\n")
	}
	for l := range strings.Lines(strings.ReplaceAll(errOut.String(), "\r", "\n")) { // a line that is drawn anew is a new one here
		b.WriteString("2> " + strings.TrimSuffix(l, "\n") + "\n")
	}
	fmt.Fprintf(&b, "exit %d\n", code)
	w.answer, w.typed, w.after, w.watched = "", "", 0, false
	return strings.ReplaceAll(b.String(), "\x1b", "<esc>")
}

func (w *world) cli(out, errOut io.Writer) *session.Session {
	c := &session.Session{
		Terminal: term.Terminal{
			In: &typist{strings.NewReader(cmp.Or(w.typed, w.answer+"\n")), w.after}, InTTY: w.answer != "",
			Out: out, ErrOut: errOut, OutTTY: w.width > 0, ErrTTY: w.watched, OutWidth: func() int { return w.width },
			Env: func(name string) string {
				if name == "NO_COLOR" && !w.color {
					return "1"
				}
				return ""
			},
		},
		Now: time.Now, Version: w.version, Host: service.Host{File: w.nodeFile},
	}
	if w.cluster != nil {
		c.Client = client.NewDial("/run/"+w.first+".sock", func(ctx context.Context) (net.Conn, error) {
			now := time.Now()
			if now.Before(w.back) && !now.Before(w.away) {
				return nil, syscall.ECONNREFUSED
			}
			conn, err := w.cluster.Nodes[w.first].DialAPI(ctx)
			if err == nil && now.Before(w.away) {
				// Timers of one instant fire in any order, so the connection ends just before
				// a request that the command may send when the absence begins.
				time.AfterFunc(w.away.Sub(now)-time.Nanosecond, func() { conn.Close() })
			}
			return conn, err
		})
	}
	return c
}

// typist types after a while.
type typist struct {
	io.Reader
	after time.Duration
}

func (t *typist) Read(p []byte) (int, error) {
	time.Sleep(t.after)
	t.after = 0
	return t.Reader.Read(p)
}

// words splits a command line at spaces outside of double quotes.
func words(line string) ([]string, error) {
	var out []string
	quoted, open, cur := false, false, ""
	for _, r := range line + " " {
		switch {
		case r == '"':
			quoted, open = !quoted, true
		case r == ' ' && !quoted:
			if open || cur != "" {
				out = append(out, cur)
			}
			cur, open = "", false
		default:
			cur += string(r)
		}
	}
	if quoted || len(out) == 0 {
		return nil, fmt.Errorf("no command line")
	}
	return out, nil
}
