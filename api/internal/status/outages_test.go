package status

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/node/dataplane"
	"github.com/skeinlb/skein/node/notify/incident"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/test/outages"
)

var firstOutage = flag.Uint64("outages.seed", 1, "the seed of the first generated outage")

// These are seconds after a fault: checks find it, a sick host yields, and the status must be true.
const checked, yielded, settled = 4, 10, 70

// virtualPair has the judges of two nodes. The story stands in for their engines and checks.
type virtualPair struct {
	*outages.Story
	rand   *rand.Rand
	facts  Input
	start  time.Time
	judges [2]*outcome.Judge
}

func TestGeneratedOutagesAreDescribedTruly(t *testing.T) {
	count := uint64(40)
	if os.Getenv("SKEIN_TEST_LONG") == "1" {
		count = 1000
	}
	kinds := append(outages.OfServers(), outages.PortTaken, outages.SickHost)
	for seed := *firstOutage; seed < *firstOutage+count; seed++ {
		p := &virtualPair{rand: rand.New(rand.NewPCG(seed, 0)), judges: [2]*outcome.Judge{outcome.NewJudge(), outcome.NewJudge()}}
		p.Story = outages.Draw(p.rand, []string{"198.51.100.21", "198.51.100.22"}, []float64{1.5, 5, 20}, kinds, 40)
		t.Run(fmt.Sprint(seed), p.play)
	}
}

func (p *virtualPair) play(t *testing.T) {
	p.facts = readFacts(t, "node lb1\nnode lb2\nasked lb2\nleader lb2\npair available\n")
	p.start = p.facts.At
	var reporter incident.Reporter
	for second := range p.LastFault() + settled + 10 {
		p.facts.At = p.start.Add(time.Duration(second) * time.Second)
		if second == 0 || second == p.ReloadAt {
			p.reload(t, second)
		}
		ids := p.step(second)
		if second < p.ReloadAt {
			continue
		}
		s := Summarize(p.facts)
		untruths := p.Untruths(&s, problems.Configured(p.facts.View.Config), second, second >= p.LastFault()+settled)
		if p.Has(outages.SickHost, second-yielded) && s.Nodes[0].State() == "ok" {
			untruths = append(untruths, "the sick node is ok")
		}
		for _, command := range outages.Commands(fmt.Sprint(s.Problems)) {
			if id, ok := strings.CutPrefix(command, "incident show "); ok && !slices.Contains(ids, id) {
				untruths = append(untruths, "no incident is "+id)
			}
		}
		for _, e := range reporter.Report(p.facts.At, nil, &s, []string{"chat"}).Unstored() {
			t.Logf("message at %d s: %s: %s", second, e.What, e.Why)
		}
		if len(untruths) > 0 {
			t.Fatalf("at %d s: %s\n%v", second, strings.Join(untruths, "\n"), p.Story)
		}
	}
}

func (p *virtualPair) reload(t *testing.T, second int) {
	const head = "cluster { pair = \"available\" }\nvip \"public\" { address = \"192.0.2.10/24\" }\n"
	c, found := config.Parse("edge.hcl", []byte(head+p.Config(second)))
	if c == nil {
		t.Fatal(found)
	}
	v := p.facts.View
	v.Config, v.Scope, v.Revision = c, state.ScopeOf(c), state.ConfigRevision{Number: v.Revision.Number + 1, At: p.facts.At}
}

// step plays one second, writes the reports of both nodes, and returns their incidents.
func (p *virtualPair) step(second int) (ids []string) {
	v, now, moved := p.facts.View, p.facts.At, p.Has(outages.SickHost, second-yielded)
	for i, judge := range p.judges {
		r := p.facts.Answers[v.Nodes[i].Name].Report
		r.At, r.Revision.Running, r.VIPs, r.Alarms = now, v.Revision.Number, nil, nil
		var cells []outcome.Cell
		if moved == (i == 1) {
			cells, r.VIPs = p.traffic(second), []document.HeldVIP{{Name: "public", Epoch: "1.40"}}
			v.Placements["public"] = state.Placement{VIP: "public", Node: r.Name, Epoch: state.Epoch{Generation: 1, Index: 40}}
		}
		judge.SetRevision(now, v.Revision.Number)
		judge.Step(now, cells)
		r.Failing = dataplane.FailingSites(judge.Findings(), v.Config)
		for _, f := range dataplane.FailureAlarms(judge.Findings()) {
			r.Alarms = append(r.Alarms, document.Alarm{Code: f.Code, Subject: f.Subject, What: f.What, Hint: f.Hint})
		}
		for _, f := range judge.Findings() {
			ids = append(ids, f.ID())
			p.judges[1-i].Inherit(now, f.Signature())
		}
		r.Servers = p.checks(second, i == 0 && p.Has(outages.SickHost, second-checked))
		if moved {
			r.SickHosts = []document.SickHost{{Node: "lb1", Healthy: "lb2", VIPs: []string{"public"}}}
		}
		if p.Has(outages.PortTaken, second) {
			r.Blocked = []document.BlockedListener{{Frontend: "sites", Address: "192.0.2.10:80", Error: "address in use"}}
		}
	}
	return ids
}

func (p *virtualPair) checks(second int, sick bool) (all []document.ServerReport) {
	for _, b := range p.facts.View.Config.Backends {
		for _, s := range b.Servers {
			r := document.ServerReport{Backend: b.Name, Server: s.Name, Checked: true, Up: true, Since: p.start}
			if sick || p.Has(outages.DeadMachine, second-checked) && s.Address.Addr().String() == p.Machines[0] {
				r.Up, r.Why, r.Cause = false, "no route to host", document.CauseNoConnection
			}
			all = append(all, r)
		}
	}
	return all
}

func (p *virtualPair) traffic(second int) (cells []outcome.Cell) {
	for i, site := range p.Sites {
		servers := p.facts.View.Config.Backend(site.Name).Servers
		if p.Has(outages.DeadMachine, second) {
			servers = servers[len(servers)-1:]
		}
		for at := p.rand.ExpFloat64(); at < site.Rate; at += p.rand.ExpFloat64() {
			path, meets := p.Next(i, second)
			if second > p.LastFault()+yielded {
				p.Record(i, meets != outages.None)
			}
			place := outcome.Place{
				Frontend: "sites", Site: site.Name, Route: site.Name, Backend: site.Name, Method: "GET", Status: 200,
				Server: site.Name + "/" + servers[p.rand.IntN(len(servers))].Name,
			}
			cause := outcome.None
			switch {
			case meets == outages.PortTaken:
				continue
			case meets == outages.DeadMachine, p.Has(outages.SickHost, second) && !p.Has(outages.SickHost, second-yielded):
				cause, place.Status, place.Server = "no_server", 503, ""
			case meets == outages.Hang:
				cause, place.Status = "response_timeout", 504
			case meets != outages.None:
				cause, place.Status = outcome.Status5xx, 500
			}
			client := netip.AddrFrom4([4]byte{203, 0, 113, byte(p.rand.IntN(12))})
			cells = append(cells, outcome.One(place, cause, outcome.Attempt{Client: client, Path: path, Took: time.Millisecond, Weight: 1}))
		}
	}
	return cells
}
