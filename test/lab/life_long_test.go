//go:build e2e && long

package lab

import (
	"context"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/test/life"
)

var lives = flag.Int("lab.lives", 20, "lives of a pair that are played")

func TestTheLifeOfAPair(t *testing.T) {
	for seed := range uint64(*lives) {
		t.Run(fmt.Sprint("seed ", seed+1), func(t *testing.T) {
			t.Parallel()
			p := newRealPair(t)
			p.start()
			life.Play(p, seed+1, 8, false)
		})
	}
}

// realPair implements life.Pair with processes. Each host has its own files.
type realPair struct {
	*listed
	cut bool
}

func newRealPair(t *testing.T) *realPair {
	p := &realPair{listed: &listed{stage: newWorld(t)}}
	p.fleet = &fleet.Fleet{World: p.world, Binary: *binary, Dir: p.dir}
	p.logsOnFailure()
	p.client = p.host("client")
	p.add()
	p.add()
	for i := range p.nodes {
		p.configure(i, "s", 0, 1)
		p.Write(i, life.First)
	}
	return p
}

func (p *realPair) add() int {
	n, err := p.fleet.Add(fmt.Sprint("lb", len(p.nodes)+1))
	p.must(err)
	p.nodes = append(p.nodes, n)
	return len(p.nodes) - 1
}

func (p *realPair) configure(i int, secret string, members ...int) {
	n, list := p.nodes[i], ""
	for _, m := range members {
		list += fmt.Sprintf("\"%v\",", p.nodes[m].Host.Addr)
	}
	p.write(n.Name+"/secret", strings.Repeat(secret, 32))
	p.write(n.Name+"/node.hcl", fmt.Sprintf("name = %q\ndata_dir = %q\nmembers = [%s]\nsecret_file = %q\nconfiguration = %q\n",
		n.Name, n.Data, list, filepath.Join(n.Dir, "secret"), filepath.Join(n.Dir, "edge.hcl")))
}

func (p *realPair) start() {
	for _, n := range p.nodes {
		p.must(n.Start())
	}
	p.Await("the pair is whole", p.Whole)
	p.Sleep(2 * time.Second)
}

// lifeSites are served at the VIP, and on port 81 and 82 of each host.
const lifeSites = `frontend "a" {
  bind = "0.0.0.0"
  http = 81
  route "all" {
    respond {
      status = 200
      body   = "%d"
    }
  }
}
frontend "b" {
  bind = "0.0.0.0"
  http = 82
  route "all" {
    respond {
      status = 200
      body   = "%d"
    }
  }
}
`

func (p *realPair) Write(i int, t life.Text) {
	p.write(p.nodes[i].Name+"/edge.hcl", fmt.Sprintf(lifeSites, t[0], t[1])+"vip \"public\" { address = \"198.51.100.10/24\" }\n")
}

func (p *realPair) Reload(i int) bool {
	out, err := p.nodes[i].Skein(p.ctx, "reload")
	p.Logf("%s%v", out, err)
	return err == nil
}

func (p *realPair) Restart(i int) {
	p.must(p.nodes[i].Stop(p.ctx))
	p.must(p.nodes[i].Start())
}

func (p *realPair) PowerOff(i int) {
	p.must(p.nodes[i].Host.PowerOff())
	p.ended(p.nodes[i])
}

func (p *realPair) Boot(i int) {
	p.must(p.nodes[i].Host.PowerOn())
	if p.cut { // PowerOn has ended it.
		p.Cut(true)
	}
	p.must(p.nodes[i].Start())
}

func (p *realPair) data(i int) string { return filepath.Join(p.nodes[i].Data, "cluster") }
func (p *realPair) Wipe(i int)        { p.must(os.RemoveAll(p.data(i))) }
func (p *realPair) Damage(i int)      { p.must(os.Truncate(filepath.Join(p.data(i), "raft.db"), 100)) }

func (p *realPair) Stage(i int) {
	staging := p.add()
	p.configure(staging, "x", staging)
	p.write(p.nodes[staging].Name+"/edge.hcl", fmt.Sprintf(lifeSites, 999, 999))
	p.must(os.CopyFS(p.data(staging), os.DirFS(p.data(i))))
	p.must(p.nodes[staging].Start())
	p.Await("the copy runs its own text", func() bool { return p.Runs(staging) == life.Text{999, 999} && p.alarm(staging, "data_set_aside") })
	p.PowerOff(staging)
}

func (p *realPair) Cut(cut bool) {
	p.cut = cut
	p.must(p.world.Heal())
	if cut {
		p.must(p.world.Cut(p.nodes[0].Host))
	}
}

// Runs asks as a client on that host, once the host has read its file.
func (p *realPair) Runs(i int) (t life.Text) {
	if own := p.status(i).ReportOf(p.nodes[i].Name); own != nil && len(own.Files) > 0 {
		t = p.servedAt(i, p.nodes[i].Host.Addr)
	}
	return t
}

func (p *realPair) servedAt(from int, at netip.Addr) (t life.Text) {
	for k := range t {
		_, _ = fmt.Sscan(p.body(p.nodes[from].Host, at, uint16(81+k)), &t[k]) // An error is no text.
	}
	return t
}

func (p *realPair) status(i int) *document.Status {
	ctx, cancel := context.WithTimeout(p.ctx, 5*time.Second)
	defer cancel()
	c := client.New(p.nodes[i].Socket())
	defer c.Close()
	if s, err := c.Status(ctx); err == nil {
		return s
	}
	return &document.Status{}
}

func (p *realPair) alarm(i int, code string) bool {
	return slices.ContainsFunc(p.status(i).Alarms, func(a document.Alarm) bool { return a.Code == code && a.Node == p.nodes[i].Name })
}

func (p *realPair) Whole() bool {
	a, b := p.status(0), p.status(1)
	runs := p.Runs(0)
	return fleet.Whole(a, 2) && fleet.Whole(b, 2) && a.AsOf.Leader == b.AsOf.Leader && runs == p.Runs(1) && p.body(p.client, vip, 81) == fmt.Sprint(runs[0])
}

func (p *realPair) Saved(i int, t life.Text) bool {
	paths, err := filepath.Glob(filepath.Join(p.nodes[i].Data, "lost-changes", "*", "config.hcl"))
	p.must(err)
	return p.alarm(i, "changes_lost") && slices.ContainsFunc(paths, func(path string) bool {
		text, err := os.ReadFile(path)
		return err == nil && strings.HasPrefix(string(text), fmt.Sprintf(lifeSites, t[0], t[1]))
	})
}

func (p *realPair) Await(what string, ok func() bool) {
	p.until(what, func() bool {
		time.Sleep(200 * time.Millisecond) // Each question costs a status.
		return ok()
	})
}

func (p *realPair) Sleep(d time.Duration)             { time.Sleep(d) }
func (p *realPair) Logf(format string, args ...any)   { p.t.Logf(format, args...) }
func (p *realPair) Fatalf(format string, args ...any) { p.t.Fatalf(format, args...) }
