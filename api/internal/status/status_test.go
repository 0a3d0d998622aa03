package status

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/events"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/testkit/golden"
	"github.com/skeinlb/skein/state"
)

// shop is the configuration that every transcript starts with.
const shop = `
vip "public" { address = "192.0.2.10/24" }
frontend "shop" {
  vip     = "public"
  http    = 80
  backend = "shop"
}
backend "shop" {
  check "http" { path = "/healthz" }
  server "s1" { address = "198.51.100.21:8080" }
  server "s2" {
    address = "198.51.100.22:8080"
    weight  = 2
  }
}
`

// TestWhatTheFactsMean reads testdata/summarize/*.txt: facts, "----", what Summarize makes of them.
func TestWhatTheFactsMean(t *testing.T) {
	golden.Each(t, "testdata/summarize/*.txt", 10, func(t *testing.T, text string) string {
		in, _, ok := strings.Cut(text, "----\n")
		if !ok {
			t.Fatal("it has no ----")
		}
		return in + "----\n" + verdictText(Summarize(readFacts(t, in)))
	})
}

func verdictText(s document.Status) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", s.Verdict)
	for _, r := range s.Reasons {
		fmt.Fprintf(&b, "  %s\n", r)
	}
	fmt.Fprintf(&b, "voters %d of %d, %d needed\n", s.Cluster.Alive, s.Cluster.Voters, s.Cluster.Needed)
	for _, v := range s.VIPs {
		fmt.Fprintf(&b, "vip %s placed=%s holder=%s\n", v.Name, v.Placed, v.Holder)
	}
	if words := s.FailoverWords(); words != "" {
		fmt.Fprintln(&b, words)
	}
	for _, bs := range s.Backends {
		fmt.Fprintf(&b, "backend %s usable %d of %d:", bs.Name, bs.Usable, len(bs.Servers))
		for _, srv := range bs.Servers {
			fmt.Fprintf(&b, " %s=%s", srv.Name, srv.State)
		}
		b.WriteByte('\n')
	}
	for _, a := range s.Alarms {
		fmt.Fprintf(&b, "%s %s\n  -> %s\n", a.Severity, strings.TrimSpace(a.Node+" "+a.What), a.Hint)
	}
	return b.String()
}

// readFacts reads a transcript's input. Without other words a node is an alive voter that reports,
// runs the newest revision, is fit and sees every server up.
func readFacts(t *testing.T, in string) Input {
	t.Helper()
	conf, ds := config.Parse("shop.hcl", []byte(shop))
	if conf == nil {
		t.Fatal(ds.Error())
	}
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	f := Input{At: now, Answers: map[string]Answer{}, View: &state.View{
		Index: 42, Config: conf, Scope: state.ScopeOf(conf), Cluster: state.Cluster{ID: "c1", Generation: 1},
		Revision:   state.ConfigRevision{Number: 3, Text: []byte(shop)},
		Placements: map[string]state.Placement{}, Servers: map[state.ServerKey]state.Admin{},
	}}
	for line := range strings.Lines(in) {
		w := strings.Fields(line)
		if len(w) == 0 || w[0] == "#" {
			continue
		}
		rest := func(from int) string { return strings.Join(w[from:], " ") }
		report := func() *document.NodeReport { return f.Answers[w[1]].Report }
		switch w[0] {
		case "node": // NAME [witness] [nonvoter]
			addNode(&f, w[1], strings.Contains(rest(2), "witness"), !strings.Contains(rest(2), "nonvoter"), now)
		case "asked":
			f.Self = w[1]
		case "leader": // NAME, as all who report see it
			for _, a := range f.Answers {
				a.Report.Raft.Leader, a.Report.Raft.Quorum = w[1], true
			}
		case "pair": // tiebreak|available
			conf, ds := config.Parse("shop.hcl", []byte("cluster {\n  pair = \""+w[1]+"\"\n}\n"+shop))
			if conf == nil {
				t.Fatal(ds.Error())
			}
			f.View.Config = conf
			for _, a := range f.Answers {
				a.Report.Guard.Pair = &document.PairReport{Reaches: true, Tiebreak: []document.TieReport{{Address: "192.0.2.1", Up: true}}}
			}
		case "named": // the second server is as many as its name has addresses
			text := strings.Replace(shop, `server "s2"`, `servers "web"`, 1)
			conf, ds := config.Parse("shop.hcl", []byte(strings.Replace(text, "198.51.100.22:", "web.example.com:", 1)))
			if conf == nil {
				t.Fatal(ds.Error())
			}
			f.View.Config = conf
			for _, a := range f.Answers {
				a.Report.Servers = a.Report.Servers[:1]
			}
		case "finds": // NODE ADDRESS up|down
			at := netip.MustParseAddrPort(w[2])
			report().Servers = append(report().Servers, document.ServerReport{
				Backend: "shop", Server: config.MemberName("web", at, false), Of: "web", Address: w[2], Checked: true, Up: w[3] == "up",
			})
		case "finds-none": // NODE WHY
			report().Servers = append(report().Servers, document.ServerReport{Backend: "shop", Server: "web", Checked: true, Why: rest(2), Cause: document.CauseNoAddress})
		case "astray": // NODE: it does not reach the tie-break
			report().Guard.Pair = &document.PairReport{Tiebreak: []document.TieReport{{Address: "192.0.2.1"}}}
		case "noquorum":
			for _, a := range f.Answers {
				a.Report.Raft.Leader, a.Report.Raft.Quorum = "", false
			}
		case "alone": // NODE: it hears of no leader, the others do
			report().Raft.Leader, report().Raft.Quorum = "", false
		case "peer": // NODE OTHER deaf|never|unreached|fit [DURATION]: how the node sees the other one
			p := document.PeerReport{Name: w[2], Alive: w[3] == "unreached" || w[3] == "fit", Fit: w[3] == "fit", AgeMs: -1}
			if len(w) > 4 {
				d, err := time.ParseDuration(w[4])
				if err != nil {
					t.Fatal(err)
				}
				if p.AgeMs = d.Milliseconds(); w[3] == "unreached" {
					p.AgeMs, p.UnreachedMs = 3, p.AgeMs
				}
			}
			report().Peers = append(report().Peers, p)
		case "hears": // NODE OTHER VIP: the other one's guard is heard, and holds it
			report().Peers = append(report().Peers, document.PeerReport{Name: w[2], Alive: true, Fit: true, Holds: w[3:]})
		case "dead", "silent": // not heard at all; heard, but its API does not answer
			f.Answers[w[1]] = Answer{Error: "no response within 500ms", Silent: true}
			for i := range f.Members {
				if f.Members[i].Name == w[1] {
					f.Members[i].Alive = w[0] == "silent"
				}
			}
		case "place": // VIP NODE
			f.View.Placements[w[1]] = state.Placement{VIP: w[1], Node: w[2], Epoch: state.Epoch{Generation: 1, Index: 40}}
		case "holds": // NODE VIP [EPOCH], by default the placement's
			h := document.HeldVIP{Name: w[2], Since: now, Epoch: "1.40"}
			if len(w) > 3 {
				h.Epoch = w[3]
			}
			report().VIPs = append(report().VIPs, h)
		case "sees": // NODE SERVER up|down WHY
			for i := range report().Servers {
				if s := &report().Servers[i]; s.Server == w[2] {
					s.Up, s.Why = w[3] == "up", rest(4)
				}
			}
		case "lasted": // NODE: it has seen its servers like that for a minute
			for i := range report().Servers {
				report().Servers[i].Since = report().At.Add(-time.Minute)
			}
		case "ejects": // NODE SERVER
			for i := range report().Servers {
				if s := &report().Servers[i]; s.Server == w[2] {
					s.EjectedUntil = now.Add(10 * time.Second)
				}
			}
		case "panics": // NODE
			report().Backends = append(report().Backends, document.BackendReport{Backend: "shop", Panic: true})
		case "breaks": // NODE
			report().Backends = append(report().Backends, document.BackendReport{Backend: "shop", CircuitOpen: true})
		case "unchecked": // SERVER
			for _, a := range f.Answers {
				for i := range a.Report.Servers {
					if s := &a.Report.Servers[i]; s.Server == w[1] {
						s.Checked = false
					}
				}
			}
		case "admin": // BACKEND SERVER STATE
			f.View.Servers[state.ServerKey{Backend: w[1], Server: w[2]}] = state.Admin{State: state.AdminState(w[3]), Weight: -1, By: "root@lb1"}
		case "runs": // NODE REVISION [ERROR]
			report().Revision.Running, _ = strconv.ParseUint(w[2], 10, 64)
			report().Revision.Error = rest(3)
		case "copy": // NODE FROM TO SUM
			st := &document.StateReport{}
			if _, err := fmt.Sscanf(rest(2), "%d %d %x", &st.From, &st.To, &st.Sum); err != nil {
				t.Fatal(err)
			}
			report().State = st
		case "clock": // NODE DURATION: ahead of the asked node's
			a := f.Answers[w[1]]
			d, err := time.ParseDuration(w[2])
			if err != nil {
				t.Fatal(err)
			}
			a.Ahead = d
			f.Answers[w[1]] = a
		case "waits": // NODE MS WHY, as the leader says
			lead := f.Answers[f.Answers[w[1]].Report.Raft.Leader].Report
			ms, err := strconv.ParseInt(w[2], 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			lead.Raft.Waiting = append(lead.Raft.Waiting, document.Waiting{Node: w[1], ForMs: ms, Why: rest(3)})
		case "behind": // NODE ENTRIES
			n, err := strconv.ParseUint(w[2], 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			for name, a := range f.Answers {
				if a.Report.Raft.CommitIndex = 50000; name == w[1] {
					a.Report.Raft.AppliedIndex = 50000 - n
				} else {
					a.Report.Raft.AppliedIndex = 50000
				}
			}
		case "disk":
			report().Disk = document.DiskReport{Error: rest(2)}
		case "unfit":
			report().Guard.Fit, report().Guard.FitReason = false, rest(2)
		case "noguard":
			report().Guard = document.GuardReport{}
		case "alarm": // NODE SEVERITY WHAT
			a := document.Alarm{Code: "of_a_newer_version", Severity: document.Severity(w[2]), What: rest(3), Hint: "look at it"}
			if a.Severity == document.Warning {
				a.Impact = fact.Advice.String()
			}
			report().Alarms = append(report().Alarms, a)
		case "raises": // NODE SEVERITY CODE [IMPACT]
			report().Alarms = append(report().Alarms, document.Alarm{Severity: document.Severity(w[2]), Code: w[3], Impact: rest(4), What: w[3], Hint: "look at it"})
		case "misses": // NODE OTHER: it raises peer_unreachable
			report().Alarms = append(report().Alarms, document.Alarm{Severity: document.Warning, Code: "peer_unreachable", Subject: w[2], What: "no TCP", Hint: "open the port"})
		case "untaken": // NODE VIP: its provider refuses the node
			report().Alarms = append(report().Alarms, document.Alarm{Severity: document.Critical, Code: "provider_unusable", Subject: w[2] + " 192.0.2.10", What: "refused", Hint: "correct the token"})
		case "hangs": // NODE: its disk
			report().Disk.Hangs = true
			report().Alarms = append(report().Alarms, newAlarm(fact.DiskHangs, "", "", "look at it", "disk I/O is stalled"))
		case "outdated": // NODE
			report().Outdated = "level 9 is needed"
			report().Alarms = append(report().Alarms, newAlarm(fact.VersionTooOld, "", "", "look at it", "its version is too old"))
		case "refused": // NODE OTHER
			report().RemovedBy = w[2]
		case "unable": // NODE VIP
			report().Guard.Unable = append(report().Guard.Unable, document.UnableVIP{Name: w[2]})
		case "drained": // NODE
			f.View.Drained = map[string]state.Drained{w[1]: {By: "root@lb1"}}
		case "rates": // NODE SERVER REQUESTS 5XX FAILED SERVER_FAILED, per second
			for i := range report().Servers {
				if s := &report().Servers[i]; s.Server == w[2] {
					if _, err := fmt.Sscan(rest(3), &s.Pace.Requests, &s.Pace.Responses.Status5xx, &s.Pace.Failed, &s.Pace.ServerFailed); err != nil {
						t.Fatal(err)
					}
				}
			}
		case "fails": // NODE SERVER
			for i := range report().Servers {
				report().Servers[i].FailsClients = report().Servers[i].Server == w[2]
			}
		case "noconfig":
			f.View.Config, f.View.Revision = nil, state.ConfigRevision{}
			for _, a := range f.Answers {
				a.Report.Revision, a.Report.Servers = document.RevisionReport{}, nil
				a.Report.Guard.Fit, a.Report.Guard.FitReason = false, "no configuration is loaded yet"
			}
		default:
			t.Fatalf("unknown word %q", w[0])
		}
	}
	if f.Self == "" {
		f.Self = f.View.Nodes[0].Name
	}
	return f
}

func addNode(f *Input, name string, witness, voter bool, now time.Time) {
	role := state.Balancer
	r := &document.NodeReport{
		Name: name, Version: "v1.0.0", At: now, StartedAt: now.Add(-time.Hour),
		Revision: document.RevisionReport{Committed: 3, Running: 3},
		Raft:     document.RaftReport{State: "follower", Voter: voter, AppliedIndex: 42},
		Disk:     document.DiskReport{OK: true}, Guard: document.GuardReport{Running: true, Fit: true},
	}
	if witness {
		role = state.Witness
	} else {
		for _, s := range []string{"s1", "s2"} {
			r.Servers = append(r.Servers, document.ServerReport{Backend: "shop", Server: s, Checked: true, Up: true, Since: now})
		}
	}
	r.Role = string(role)
	f.View.Nodes = append(f.View.Nodes, state.Node{Name: name, Role: role, Advertise: netip.MustParseAddrPort("198.51.100.1:7940")})
	f.Members = append(f.Members, Member{Name: name, Voter: voter, Alive: true})
	f.Answers[name] = Answer{Report: r}
}

// A frontend on 0.0.0.0 serves the clients of every IPv4 address, which is how most files of
// HAProxy say it.
func TestAVIPHasTheFrontendsOfAllAddresses(t *testing.T) {
	conf, ds := config.Parse("x.hcl", []byte(`
vip "four" { address = "192.0.2.10/24" }
vip "six" { address = "2001:db8::10/64" }
frontend "named" {
  vip     = "six"
  http    = 81
  backend = "b"
}
frontend "all" {
  bind    = "0.0.0.0"
  http    = 80
  backend = "b"
}
frontend "local" {
  bind    = "127.0.0.1"
  http    = 82
  backend = "b"
}
backend "b" {
  server "s1" { address = "198.51.100.21:8080" }
}
`))
	if conf == nil {
		t.Fatal(ds.Error())
	}
	vips := vipsOf(Input{View: &state.View{Config: conf}}, nil)
	if got, want := fmt.Sprint(vips[0].Frontends, vips[1].Frontends), "[all] [named]"; got != want {
		t.Errorf("frontends %s, want %s", got, want)
	}
}

// Its view has no members, so their reports do not bring the alarm.
func TestANodeWithoutItsLogNamesThatCause(t *testing.T) {
	own := &document.NodeReport{Alarms: []document.Alarm{{Code: "no_configuration", Severity: document.Warning}, {Code: "log_empty", Severity: document.Critical}}}
	s := Summarize(Input{Self: "lb2", View: &state.View{}, Answers: map[string]Answer{"lb2": {Report: own}}})
	if s.Verdict == document.OK || len(s.Alarms) != 1 || s.Alarms[0].Code != "log_empty" {
		t.Errorf("got %s with %+v, want only the alarm log_empty", s.Verdict, s.Alarms)
	}
}

// The former holder is well again when the next status is made, so only the epoch shows a failover.
func TestAFailoverAfterAStallHasAReason(t *testing.T) {
	const cluster = "node lb1\nnode lb2\nnode lb3\nleader lb3\nplace public lb1\n"
	const stalled = "lb1 was briefly unresponsive or unhealthy"
	for name, c := range map[string]struct {
		generations, entries uint64 // by which the epoch of lb2 is newer
		recorded             bool
		want                 string
	}{
		"a step":                    {generations: 1, want: stalled},
		"a step that is in the log": {generations: 1, recorded: true, want: stalled},
		"a placement by the leader": {entries: 1},
	} {
		before := Summarize(readFacts(t, cluster+"holds lb1 public\n"))
		f := readFacts(t, cluster+"holds lb2 public\n")
		epoch := f.View.Placements["public"].Epoch
		epoch.Generation += c.generations
		epoch.Index += c.entries
		f.Answers["lb2"].Report.VIPs[0].Epoch = epoch.String()
		if c.recorded {
			f.View.Placements["public"] = state.Placement{VIP: "public", Node: "lb2", Epoch: epoch, Recorded: 99}
		}
		after := Summarize(f)

		tracker := events.NewTracker(f.At)
		tracker.Observe(&before, &state.View{}, nil) // This view stores no events, so all are local.
		if _, got := tracker.Observe(&after, &state.View{}, nil); len(got) != 1 || got[0].Why != c.want {
			t.Errorf("%s: got %+v, want the reason %q", name, got, c.want)
		}
	}
}
