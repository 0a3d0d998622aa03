package single

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// watcher is the primaries of one node, with checks that rise and fall at once.
type watcher struct {
	primaries
	backend  *config.Backend
	gate     *gate
	verdicts map[healthcheck.Key]healthcheck.Verdict
}

func newWatcher(kind config.CheckKind, balance config.Balance) *watcher {
	b := &config.Backend{Name: "db", Balance: balance, Check: &config.Check{Kind: kind, Role: "primary", Interval: time.Second}}
	for i, name := range []string{"a", "b", "c"} {
		b.Servers = append(b.Servers, &config.Server{Name: name, Weight: 1, Address: netip.MustParseAddrPort(fmt.Sprintf("192.0.2.%d:5432", i+1))})
	}
	w := &watcher{backend: b, gate: newGate("db")}
	w.hint = func(healthcheck.Key) string { return "" }
	return w
}

// see plays one round of checks, such as "b:-PS": the cluster has chosen b, a is down, b is a
// primary and c a standby. A dot is no new check, s a standby that is still up, and f such a
// failure. U is a primary that was promoted, R one that has restarted, F the same with a standby, and
// C one of a Redis Cluster. Without balance = "single" there is no choice.
func (w *watcher) see(round string, others ...*watcher) {
	time.Sleep(time.Second)
	if chosen, rest, has := strings.Cut(round, ":"); has {
		round = rest
		if at := addressOf(w.backend.Server(chosen)); at != w.gate.Choice.Address {
			w.gate.Known.Index = uint64(time.Now().Unix())
			w.gate.Choice = state.Choice{Server: chosen, Address: at, Epoch: w.gate.Known}
		}
	}
	next := map[healthcheck.Key]healthcheck.Verdict{}
	for i, is := range round {
		key := healthcheck.Key{Backend: w.backend.Name, Server: w.backend.Servers[i].Name}
		was := w.verdicts[key]
		origin, shard := map[rune]healthcheck.Origin{'U': healthcheck.Promoted, 'R': healthcheck.Restarted, 'F': healthcheck.Restarted}[is], is == 'C'
		followed := is == 'F'
		if origin != healthcheck.OriginUnknown || shard {
			is = 'P'
		}
		v := healthcheck.Verdict{Origin: origin, Shard: shard, Followed: followed, Up: is == 'P' || is == 's' || is == 'f', Failing: is != 'P', OtherRole: is == 'S' || is == 's', Probed: true, Checks: was.Checks + 1, Since: was.Since}
		if v.Up != was.Up {
			v.Since = time.Now()
		}
		if is == '.' {
			v = was
		}
		next[key] = v
	}
	var heard []*report
	for _, o := range others {
		heard = append(heard, &report{Roles: o.reports, Backends: map[string]backendReport{"db": {Known: o.gate.Known}}})
	}
	w.verdicts = next
	w.step(&state.View{}, &config.Config{Backends: []*config.Backend{w.backend}}, healthcheck.VerdictsOf(next), map[string]*gate{w.backend.Name: w.gate}, heard)
}

// play is see for several rounds. "wait" repeats the last one for a minute.
func (w *watcher) play(rounds string, others ...*watcher) {
	last := ""
	for round := range strings.FieldsSeq(rounds) {
		if round != "wait" {
			last = round
			w.see(round, others...)
		}
		for i := 0; round == "wait" && i < 61; i++ {
			w.see(last, others...)
		}
	}
}

// wantUsable names the primaries that may get clients.
func (w *watcher) wantUsable(t *testing.T, want string) {
	t.Helper()
	var got []string
	for key, v := range w.verdicts {
		if _, held := w.held[key]; v.Up && !held {
			got = append(got, key.Server)
		}
	}
	slices.Sort(got)
	if got := strings.Join(got, ""); got != want {
		t.Errorf("usable: %q, want %q; the roles are %+v", got, want, w.roles.Get())
	}
}

func TestWhichPrimariesAreUsable(t *testing.T) {
	const redis, mysql = config.CheckRedis, config.CheckMySQL
	for _, c := range []struct {
		name         string
		kind         config.CheckKind
		rounds, want string
	}{
		{"the old primary returns", redis, "a:PSS a:-PS b:-PS b:PPS b:P-S", ""},
		{"also with MySQL", mysql, "a:PSS a:-PS b:-PS b:PPS wait b:P-S", ""},
		{"MySQL is promoted before the crash", mysql, "a:PSS a:PPS a:PPS a:-PS b:-PS b:P-S", ""},
		{"it is rebuilt", redis, "a:PSS b:-PS b:SPS b:P-S", "a"},
		{"it is a standby for one check", mysql, "a:PSS b:-PS b:PPS b:sPS b:P-S", "a"},
		{"it was read-only before its crash", mysql, "a:PSS a:SSS a:-PS b:-PS b:P-S", ""},
		{"a switchover and back", redis, "a:PSS b:SPS b:P-S", "a"},
		{"the operator chooses it", redis, "a:PSS b:-PS b:PPS a:PPS", "a"},
		{"two promotions", redis, "a:PSS b:-P- b:-P- c:--P c:PPP", "c"},
		{"poolers of one primary", redis, "a:PPP b:-PP b:PPP", "abc"},
		{"the old primary has two poolers", redis, "a:PPS c:--P c:PPP", "c"},
		{"the new one has two", redis, "a:PSS b:-PP b:-PP c:--P c:-PP", "bc"},
		{"a writer of several was read-only", mysql, "a:PSP a:PPP wait b:-PP b:PPP", "abc"},

		{"a replica restarts empty", redis, "PSS P-S PPS wait", "a"},
		{"the old primary returns beside the new", redis, "PSS -PS PPS", "b"},
		{"so does MySQL", mysql, "PSS -PS PPS wait", "b"},
		{"a writer of MySQL was read-only", mysql, "PSP PPP", "abc"},
		{"the later one takes over", redis, "PSS PPS -PS", "b"},
		{"the earlier one is demoted", redis, "PSS PPS SPS", "b"},
		{"both return from an outage", redis, "PSS PPS --- PPS", "a"},
		{"an empty replica does not share with a promoted one", redis, "PSS PSP wait -PP -PP", "b"},
		{"a promotion precedes the demotion", redis, "PSS PUS PUS", "b"},
		{"and is taken back", redis, "PSS PUS PSS PSS", "a"},
		{"and is taken back under single", redis, "a:PSS a:PUS b:PUS b:FSS b:FSS", "a"},
		{"a crashed primary with a forgotten standby", redis, "a:PSS a:-US b:-US b:FUS b:FSS b:FSS", ""},
		{"one that was stopped after the promotion", redis, "a:PSS a:PUS b:PUS b:-US b:FUS b:FSS b:FSS", ""},
		{"the promoted one has two poolers", redis, "PSS PUU PUU", "bc"},
		{"a stray does not stand in", redis, "PSS PRS -RS", ""},
		{"the writer returns to a stray", redis, "PSS PRS -RS RRS", "a"},
		{"the writer follows a stray", redis, "PSS PRS SFS", "b"},
		{"also under single", redis, "a:PSS a:PRS a:SFS", "b"},
		{"the writer follows a third server", redis, "PSS PRS SRS SRU", "c"},
		{"a stray is mended and promoted", redis, "PSS PRS PSS -US", "b"},
		{"a promotion by a restart", redis, "PSS -SS -RS RRS", "b"},
		{"a stray under single", redis, "a:PSS a:PRS a:-RS", ""},
		{"a slow switchover under single", redis, "a:PSS a:PUS wait a:SUS", "b"},
		{"shards", redis, "PSS CCS CCC", "abc"},
		{"independent caches", redis, "PPP P-P PPP -PP PPP", "abc"},
		{"poolers of a database that was a standby", redis, "PPP SSS SSS .P. PP. PPP", "abc"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWatcher(c.kind, config.RoundRobin)
				if strings.Contains(c.rounds, ":") {
					w.backend.Balance = config.Single
				}
				w.play(c.rounds)
				w.wantUsable(t, c.want)
			})
		})
	}
}

func TestANodeThatWasOffLearnsWhoIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on, off := newWatcher(config.CheckRedis, config.Single), newWatcher(config.CheckRedis, config.Single)
		off.play("a:PSS b:-PS")
		on.play("a:PSS b:-PS b:SPS a:P-S a:PPS")
		off.play("b:PPS", on) // It has not learned the newest choice yet, and must not undo it.
		on.play("a:PPS", off)
		on.wantUsable(t, "a")
		off.gate = on.gate
		off.play("a:PPS", on)
		off.wantUsable(t, "a")
	})
}

func TestARenamedBackendKeepsItsRoles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatcher(config.CheckRedis, config.Single)
		w.play("a:PSS b:-PS")
		w.backend.Name, w.backend.Servers[0].Name = "other", "d"
		w.play("b:P-S")
		w.wantUsable(t, "")
	})
}

func TestNodesThatHearEachOtherUseOnePrimary(t *testing.T) {
	for name, c := range map[string]struct{ before, alone, meanwhile, want string }{
		"a new node has seen no standby":       {"", "PPS", "PPS", "a"},
		"it has missed a failover":             {"PSS", "", "-PS PPS wait", "b"},
		"it was cut off, and found b first":    {"PSS", "--- -PS -PS", "PPS", "a"},
		"it was cut off during a failover":     {"PSS", "--- P-S", "-PS PPS", "b"},
		"it has seen nothing of the promotion": {"", "PPS", "-PS PPS", "b"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				x, y := newWatcher(config.CheckRedis, config.RoundRobin), newWatcher(config.CheckRedis, config.RoundRobin)
				y.play(c.before)
				x.play("PSS " + c.meanwhile)
				x.stepped = x.stepped.Add(time.Hour) // It goes on stepping while the other plays.
				y.play(c.alone)
				for range 2 {
					y.play("PPS", x)
					x.play("PPS", y)
				}
				x.wantUsable(t, c.want)
				y.wantUsable(t, c.want)
			})
		})
	}
}

// The old primary restarts so quickly that the second node has not counted it as down.
func TestAFailoverThatBothNodesHaveSeenIsNotTakenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, y := newWatcher(config.CheckRedis, config.RoundRobin), newWatcher(config.CheckRedis, config.RoundRobin)
		x.play("PSS")
		y.play("PSS", x)
		x.play("PSS", y)
		y.play("fSS", x)
		x.play("-PS", y)
		for range 2 {
			y.play("PPS", x)
			x.play("PPS", y)
		}
		x.wantUsable(t, "b")
		y.wantUsable(t, "b")
	})
}

func TestANodeWithoutEvidenceFollowsAPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, y := newWatcher(config.CheckRedis, config.RoundRobin), newWatcher(config.CheckRedis, config.RoundRobin)
		x.play("PSS")
		y.play("PSS", x)
		x.play("PSS", y)
		for range 3 {
			y.play("PPS", x)
			x.play("PUS", y)
		}
		x.wantUsable(t, "b")
		y.wantUsable(t, "b")
	})
}

func TestANodeThatAloneCannotReachThePrimaryUsesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, y := newWatcher(config.CheckRedis, config.RoundRobin), newWatcher(config.CheckRedis, config.RoundRobin)
		x.play("PSS PPS")
		y.play("PPS -PS", x)
		y.wantUsable(t, "")
		if len(y.lacking) != 1 {
			t.Errorf("it lacks %q, and so keeps its VIPs", y.lacking)
		}
		y.play("-PS") // It does not wait for a node that it no longer hears.
		y.wantUsable(t, "b")
	})
}

func TestOnlyACheckForThePrimaryHasRoles(t *testing.T) {
	for role, want := range map[string]bool{"primary": true, "replica": false, "": false} {
		if got := hasRoles(&config.Backend{Check: &config.Check{Role: role}}); got != want {
			t.Errorf("role %q: got %v", role, got)
		}
	}
	if hasRoles(&config.Backend{}) {
		t.Error("a backend without a check has roles")
	}
}

// A node that was down during the failover has not seen it.
func TestAServerIsReplacedIfOneNodeKnowsIt(t *testing.T) {
	for _, knows := range []string{"lb1", "lb2"} {
		c := cluster{members: []state.Node{{Name: "lb1"}, {Name: "lb2"}}, reports: map[string]*report{}}
		for _, n := range c.members {
			servers := []serverReport{{Name: "a", Address: "192.0.2.1:5432", Health: up, Replaced: n.Name == knows}}
			c.reports[n.Name] = &report{Backends: map[string]backendReport{"db": {Servers: servers}}}
		}
		if all := c.tallies("db"); len(all) != 1 || !all[0].Replaced {
			t.Errorf("%s knows it: got %+v", knows, all)
		}
	}
}

func TestWhichServerTheLeaderChoosesNext(t *testing.T) {
	for rounds, want := range map[string]string{
		"a:PSS a:PUS a:PUS":       "b",
		"a:PSS a:PRS a:PRS":       "",
		"a:PSS a:PUS a:PSS":       "",
		"a:PSS a:PUU b:PUU":       "", // Two poolers lead to the promoted server.
		"a:PSS a:PUS b:PUS a:PUS": "", // The operator has taken the promotion back.
		"a:PSS b:-PS b:PPS b:s-S": "", // The old primary is a standby now, and not down yet.
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWatcher(config.CheckRedis, config.Single)
			w.play(rounds)
			v := &state.View{Choices: map[string]state.Choice{"db": w.gate.Choice}}
			own := backendReport{Known: w.gate.Known, Servers: serversOf(w.backend, v, healthcheck.VerdictsOf(w.verdicts))}
			w.annotate("db", own.Servers, healthcheck.VerdictsOf(w.verdicts))
			c := cluster{self: "lb1", members: []state.Node{{Name: "lb1"}}, voters: []string{"lb1"}}
			c.reports = map[string]*report{"lb1": {Backends: map[string]backendReport{"db": own}}}
			got := ""
			if cmd, ok := c.choose(v, "db", c.tallies("db")); ok {
				got = cmd.Server
			}
			if got != want {
				t.Errorf("%s: it chooses %q, want %q", rounds, got, want)
			}
		})
	}
}
