//go:build e2e && long

package lab

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/test/outages"
)

var firstOutage = flag.Uint64("outages.seed", 1, "the seed of the first generated outage")

func TestGeneratedOutagesOfAPairAreDescribedTruly(t *testing.T) {
	for seed := *firstOutage; seed < *firstOutage+20; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			playOutage(newWorld(t), seed)
		})
	}
}

// outage is a story on a real pair.
type outage struct {
	*stage
	story  *outages.Story
	second atomic.Int64
}

// These are seconds after the last fault: checks have found it, and the status must be true.
const outageChecked, outageSettled = 12, 30

func playOutage(s *stage, seed uint64) {
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	for _, name := range []string{"lb1", "lb2"} {
		_, err := s.fleet.Add(name)
		s.must(err)
	}
	s.must(s.fleet.Boot(s.ctx, func(string, string) {}))
	machines, client, node := []*lab.Host{s.host("web1"), s.host("web2")}, s.host("client"), s.fleet.Node("lb2")
	addresses := []string{machines[0].Addr.String(), machines[1].Addr.String()}
	o := &outage{stage: s, story: outages.Draw(rand.New(rand.NewPCG(seed, 0)), addresses, []float64{5, 10}, outages.OfServers(), 8)}
	var sites []document.Site
	for _, site := range o.story.Sites {
		sites = append(sites, document.Site{Name: site.Name})
		o.serve(machines[0], site.Port)
		o.serve(machines[1], site.Port)
	}
	head := fmt.Sprintf("vip \"public\" { address = \"%v/24\" }\n", vip)
	s.must(node.Apply(s.ctx, head+o.story.Config(0), "first"))
	s.wait("a healthy pair", func(st *document.Status) bool { return st.Verdict == document.OK })
	for i := range sites {
		o.visit(client, i)
	}
	var status *document.Status
	for second := range o.story.LastFault() + outageSettled + 3 {
		o.second.Store(int64(second))
		if second == o.story.ReloadAt {
			s.must(node.Apply(s.ctx, head+o.story.Config(second), "unrelated"))
		}
		if o.story.Has(outages.DeadMachine, second) && !o.story.Has(outages.DeadMachine, second-1) {
			s.must(s.world.Unplug(machines[0]))
		}
		time.Sleep(time.Second)
		status = s.wait("both reports", func(st *document.Status) bool { return st.ReportOf("lb1") != nil && st.ReportOf("lb2") != nil })
		if all := o.story.Untruths(status, sites, second, second >= o.story.LastFault()+outageSettled); all != nil {
			s.t.Fatalf("at %d s: %s\n%v", second, strings.Join(all, "\n"), o.story)
		}
	}
	for _, command := range outages.Commands(fmt.Sprint(status.Problems, status.Alarms)) {
		_, err := node.Skein(s.ctx, strings.Fields(command)...)
		s.must(err)
	}
	list, err := node.Skein(s.ctx, "incident", "list", "-o", "name")
	s.must(err)
	if len(o.story.Faults) == 1 && len(strings.Fields(list)) > 1 {
		s.t.Errorf("one fault makes the incidents %q\n%v", list, o.story)
	}
}

// serve runs a server that has the fault which each request names.
func (o *outage) serve(h *lab.Host, port int) {
	l, err := h.Listen("tcp", netip.AddrPortFrom(h.Addr, uint16(port)).String())
	o.must(err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch outages.Kind(q.Header.Get("Fault")) {
		case outages.None, outages.DeadMachine:
		case outages.Hang:
			<-q.Context().Done()
		default:
			w.WriteHeader(http.StatusInternalServerError)
		}
	})}
	go func() { _ = server.Serve(l) }()
	o.t.Cleanup(func() { server.Close() })
}

func (o *outage) visit(from *lab.Host, index int) {
	site := o.story.Sites[index]
	client := &http.Client{Transport: &http.Transport{DialContext: from.Dial}}
	ask := func(ctx context.Context) {
		second := int(o.second.Load())
		path, fault := o.story.Next(index, second)
		q, _ := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprint("http://", vip, path), nil)
		q.Host, q.Header = site.Name, http.Header{"Fault": {string(fault)}}
		p, err := client.Do(q)
		if err == nil {
			p.Body.Close()
		}
		if second > o.story.LastFault()+outageChecked {
			o.story.Record(index, err != nil || p.StatusCode != http.StatusOK)
		}
	}
	o.background(site.Name, func(ctx context.Context) error {
		for ; ctx.Err() == nil; time.Sleep(time.Duration(float64(time.Second) / site.Rate)) {
			go ask(ctx)
		}
		return nil
	})
}
