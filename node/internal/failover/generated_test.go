package failover

import (
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/internal/testkit/sickhosts"
	"github.com/skeinlb/skein/node/internal/liveness"
	"github.com/skeinlb/skein/node/internal/vipstate"
)

const (
	movesWithin = 15 * time.Second
	staysFor    = 30 * time.Second // Nothing more may happen in this time.
)

// situationPlayer parses each configuration only once.
type situationPlayer struct {
	*testing.T
	configs map[string]*config.Config
}

func newSituationPlayer(t *testing.T) situationPlayer {
	return situationPlayer{t, map[string]*config.Config{}}
}

func (p situationPlayer) start(s sickhosts.Situation, seed uint64) *modelCluster {
	text := s.Config(netip.MustParsePrefix("192.0.2.10/24"), modelAddresses[:s.Hosts], netip.MustParseAddr("198.51.100.1"), "/srv")
	if p.configs[text] == nil {
		c, problems := config.Parse("edge.hcl", []byte(text))
		if c == nil {
			p.Fatal(problems)
		}
		p.configs[text] = c
	}
	return newModelCluster(p.configs[text], s, rand.New(rand.NewPCG(seed, 0)))
}

// play returns the outcome of the last fault. A move that is late counts as missed, and a second
// move as needless.
func (p situationPlayer) play(s sickhosts.Situation, seed uint64) (sickhosts.Outcome, *modelCluster) {
	m := p.start(s, seed)
	if s.Earlier != "" {
		for host := range m.hosts {
			if s.EarlierOn.Includes(host, m.holder) {
				m.world.Faults[host] = []sickhosts.Fault{s.Earlier}
			}
		}
		m.run(staysFor)
	}
	from, before := m.holder, slices.Clone(m.world.Faults)
	m.moves = 0
	for elapsed := time.Duration(0); elapsed < movesWithin; elapsed += modelTick {
		for host := range m.hosts {
			since := elapsed
			if host != from {
				since -= s.Lead
			}
			m.world.Faults[host] = before[host]
			if s.Target.Includes(host, from) && since >= 0 && (s.Lasts == 0 || since < s.Lasts) {
				m.world.Faults[host] = append([]sickhosts.Fault{s.Fault}, before[host]...)
			}
		}
		m.step()
	}
	inTime := m.world.Judge(from, m.holder)
	if m.holder != from && s.Earlier == "" && s.OldPeer == "" {
		p.wantOnlyStuckSessionsEnded(s, m, from)
	}
	m.run(staysFor)
	switch outcome := m.world.Judge(from, m.holder); {
	case outcome != sickhosts.Right:
		return outcome, m
	case m.moves > 1:
		return sickhosts.Needless, m
	}
	return inTime, m
}

// wantOnlyStuckSessionsEnded plays the drain of each VIP on the host that has lost it. The sockets
// and the engine, which ends a session whose server is silent, are models.
func (p situationPlayer) wantOnlyStuckSessionsEnded(s sickhosts.Situation, m *modelCluster, from int) {
	h, vips, sessions := m.hosts[from], s.VIPs(), m.world.Sessions(from)
	for i, name := range vips {
		signs := map[liveness.Conn]liveness.Sign{}
		for site := i; site < len(sessions); site += len(vips) {
			c := liveness.Conn{VIP: netip.AddrPortFrom(netip.Addr{}, sickhosts.SitePort(site))}
			signs[c] = liveness.Sign{Moved: sessions[site].ClientAnswers, Unanswered: !sessions[site].ClientAnswers}
		}
		var clients liveness.Tracker
		fault := h.seen.fault(h.name, name)
		for range 5 {
			clients.Look(signs, fault >= vipstate.RemoteSilent)
		}
		for site := i; site < len(sessions); site += len(vips) {
			ended := fault != vipstate.NoFault && (clients.Mute() || clients.Answered() && !sessions[site].ServerAnswers)
			// Without a remote server, a broken host looks like one whose application is stopped.
			undecidable := fault == vipstate.NoFault && !strings.ContainsAny(string(s.Placement), "Rr")
			if ended == sessions[site].Works() && !undecidable {
				p.Errorf("%v: the session of site %d works: %v, and is ended: %v", s, site, sessions[site].Works(), ended)
			}
		}
	}
}

// wantMoveAllowed fails if an operator could not move the VIP between hosts that both serve all
// sites from primary servers.
func (p situationPlayer) wantMoveAllowed(s sickhosts.Situation, m *modelCluster) {
	flawless := func(host int) bool { // The log and the probes of ports need new connections.
		return slices.Min(m.world.Grades(host)) == sickhosts.ByPrimary && m.world.Connects(host)
	}
	seen := m.hosts[m.holder].seen
	for i, h := range m.hosts {
		if i == m.holder || !flawless(i) || !flawless(m.holder) || s.OldPeer != "" {
			continue
		}
		if verdict := seen.Standings.Judge(seen.Unit(modelVIP), h.name); !verdict.Keeps {
			p.Errorf("%v: %s would not keep the VIP: it %v", s, h.name, verdict.Because)
		}
	}
}

// wantTrueSickness fails if a status would call a host sick that gets an answer of such a server.
func (p situationPlayer) wantTrueSickness(s sickhosts.Situation, m *modelCluster) {
	for i, h := range m.hosts {
		for _, sick := range h.seen.sick {
			answers := func(server sickhosts.Server) bool {
				counts := server.Kind == 'R' || server.Kind != 'S' && !sick.RemoteOnly && h.routes
				return counts && m.world.Ask(i, server) <= sickhosts.Fails
			}
			if sick.Node == h.name && slices.ContainsFunc(m.world.Servers, answers) {
				p.Errorf("%v: %+v is not true", s, sick)
			}
		}
	}
}

// sample returns all situations, or every nth of them in a short run.
func sample(t *testing.T, all []sickhosts.Situation, nth int) []sickhosts.Situation {
	if need.Shortened(t) {
		return everyNth(all, nth)
	}
	return all
}

func everyNth(all []sickhosts.Situation, nth int) (some []sickhosts.Situation) {
	for i := 0; i < len(all); i += nth {
		some = append(some, all[i])
	}
	return some
}

func TestGeneratedFaultMovesTheVIPToTheHostThatServesMore(t *testing.T) {
	p := newSituationPlayer(t)
	all := slices.Concat(sickhosts.Single(2), sample(t, sickhosts.Varied(sickhosts.Single(2)), 5), sample(t, sickhosts.Single(3), 7))
	r := rand.New(rand.NewPCG(1, 0))
	var drawn []sickhosts.Situation
	for i := range 2000 {
		drawn = append(drawn, sickhosts.Draw(r, 2+i%2))
	}
	for i, s := range slices.Concat(all, sample(t, drawn, 7)) {
		got, m := p.play(s, uint64(i))
		p.wantTrueSickness(s, m)
		p.wantMoveAllowed(s, m)
		// Beside an old version, a cluster does what that version does.
		asBefore := s.OldPeer != "" && s.Target == sickhosts.Active && s.Lasts == 0 && (got == sickhosts.Missed || got == sickhosts.Right)
		if want := s.Expected(); got != want && !asBefore {
			t.Errorf("%v: got %s, want %s", s, got, want)
		}
	}
}

// A pair then has no leader, so the holder has to give way by itself.
func TestAGroupLeavesAHostThatLosesTheNetworkOfOneVIP(t *testing.T) {
	p := newSituationPlayer(t)
	for _, placement := range []sickhosts.Placement{"R R", "R L", "RR R"} {
		for _, earlier := range []sickhosts.Fault{"", sickhosts.LocalDown, sickhosts.ServersFail} {
			s := sickhosts.Situation{
				Placement: placement, Hosts: 2, Grouped: true, Fault: sickhosts.BackNetworkLost, Target: sickhosts.Active,
				Earlier: earlier, EarlierOn: sickhosts.Standby,
			}
			if got, _ := p.play(s, 1); got != sickhosts.Right && (earlier == "" || got == sickhosts.Harmful) {
				t.Errorf("%v: got %s", s, got)
			}
		}
	}
}

// The standby lacks that server too, but it is still the better host.
func TestADeadServerOfOneVIPDoesNotKeepItsGroupOnABrokenHost(t *testing.T) {
	p := newSituationPlayer(t)
	for _, placement := range []sickhosts.Placement{"R R", "R Rl"} {
		for _, fault := range []sickhosts.Fault{sickhosts.TCPLost, sickhosts.OutputDropped, sickhosts.LeaseLost} {
			s := sickhosts.Situation{
				Placement: placement, Hosts: 2, Grouped: true, Fault: fault, Target: sickhosts.Active,
				Earlier: sickhosts.OneIgnores, EarlierOn: sickhosts.All,
			}
			if got, _ := p.play(s, 1); got != sickhosts.Right {
				t.Errorf("%v: got %s", s, got)
			}
		}
	}
}

// Some pairs of faults hide each other. The VIP may then stay, or move between hosts that are
// equally bad, but clients must lose nothing.
func TestGeneratedSecondFaultCausesNoHarmfulMove(t *testing.T) {
	p := newSituationPlayer(t)
	all := slices.Concat(sickhosts.Double(2), sickhosts.Double(3))
	if os.Getenv("SKEIN_TEST_LONG") != "1" {
		all = sample(t, everyNth(all, 13), 11)
	}
	counts := map[sickhosts.Outcome]int{}
	for i, s := range all {
		got, m := p.play(s, uint64(i))
		counts[got]++
		p.wantTrueSickness(s, m)
		if (got == sickhosts.Harmful) != (s.Expected() == sickhosts.Harmful) {
			t.Errorf("%v: got %s", s, got)
		}
	}
	t.Log(counts)
}
