//go:build e2e && long

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// routers are hosts with a keepalived.conf each, and what happens to them.
type routers struct {
	hosts     int
	advert    string // advert_int
	instances []routed
	steps     []trouble
}

// routed is a vrrp_instance: its priority on each host.
type routed struct {
	name       string
	priorities []int
	more       string
}

// trouble is what happens to a host, and who has the address of each instance then.
type trouble struct {
	what string // "starts", "dies", "comes back", "is ill": its check fails, "is well"
	host int
	want []int
}

// crossed are two hosts of which each is the first for one address and goes back to it.
var crossed = routers{
	hosts:     2,
	advert:    "0.1",
	instances: []routed{{"web", []int{150, 100}, "preempt_delay 1"}, {"mail", []int{100, 150}, "preempt_delay 1"}},
	steps: []trouble{
		{"starts", 0, []int{0, 1}},
		{"dies", 0, []int{1, 1}},
		{"comes back", 0, []int{0, 1}},
		{"is ill", 1, []int{0, 0}},
		{"is well", 1, []int{0, 1}},
		{"dies", 1, []int{0, 0}},
	},
}

// staying are three hosts with an address that stays where it is while that is well. Without preemption the backup whose timer ends first keeps the
// address, so interval and priorities put the timers 200 ms apart: a busy machine must not change their order.
var staying = routers{
	hosts:     3,
	advert:    "0.5",
	instances: []routed{{"web", []int{250, 150, 50}, "nopreempt"}},
	steps: []trouble{
		{"starts", 0, []int{0}},
		{"dies", 0, []int{1}},
		{"comes back", 0, []int{1}},
		{"is ill", 1, []int{0}},
		{"dies", 0, []int{2}},
		{"is well", 1, []int{2}},
	},
}

// TestImportKeepsTheOrderOfSuccession has keepalived run its files on some hosts, and skein what `skein import` makes of the same files on others. After
// each of the same faults the same host has the address.
func TestImportKeepsTheOrderOfSuccession(t *testing.T) {
	parallel(t)
	for name, r := range map[string]routers{"two hosts with an address each": crossed, "three hosts, nopreempt": staying} {
		t.Run(name, func(t *testing.T) {
			t.Run("keepalived", func(t *testing.T) { r.play(t, false) })
			t.Run("skein", func(t *testing.T) { r.play(t, true) })
		})
	}
}

func hostName(i int) string { return fmt.Sprintf("lb%d", i+1) }

// file is the keepalived.conf of host i.
func (r routers) file(dir string, i int) string {
	text := fmt.Sprintf("global_defs {\n  router_id %s\n  vrrp_version 3\n  script_user root\n  enable_script_security\n}\n", hostName(i)) +
		fmt.Sprintf("vrrp_script app {\n  script \"/usr/bin/test ! -e %s\"\n  interval 1\n  fall 1\n  rise 1\n}\n", filepath.Join(dir, hostName(i)+".ill"))
	for k, in := range r.instances {
		text += fmt.Sprintf("vrrp_instance %s {\n  interface eth0\n  virtual_router_id %d\n  priority %d\n  advert_int %s\n  %s\n  virtual_ipaddress {\n    %v/24\n  }\n  track_script {\n    app\n  }\n}\n",
			in.name, 51+k, in.priorities[i], r.advert, in.more, address(k))
	}
	return text
}

// named is a host that is there.
func (s *stage) named(name string) *lab.Host {
	hosts := s.world.Hosts()
	return hosts[slices.IndexFunc(hosts, func(h *lab.Host) bool { return h.Name == name })]
}

func address(k int) netip.Addr { return netip.AddrFrom4([4]byte{198, 18, 0, byte(100 + k)}) }

// play runs the files with keepalived or with skein, and has everything happen.
func (r routers) play(t *testing.T, imported bool) {
	s := newWorld(t)
	ctx, cancel := context.WithTimeout(s.ctx, 2*patience)
	defer cancel()
	var files []string
	for i := range r.hosts {
		files = append(files, filepath.Join(s.dir, hostName(i)+".conf"))
		s.must(os.WriteFile(files[i], []byte(r.file(s.dir, i)), 0o644))
	}
	var c succession = &originals{s: s, path: find(t, "keepalived")["keepalived"], files: files}
	if imported {
		c = &imports{s: s, files: files}
	}
	var watches []*lab.ARPWatch
	for k := range r.instances {
		w, h := &lab.ARPWatch{Addr: address(k)}, s.host(fmt.Sprintf("watcher%d", k))
		watches = append(watches, w)
		s.background("the watcher", func(ctx context.Context) error { return w.Run(ctx, h) })
	}
	c.start(ctx)
	var begun time.Time // of the faults
	for n, step := range r.steps {
		name := hostName(step.host)
		ill := filepath.Join(s.dir, name+".ill")
		switch step.what {
		case "dies":
			s.must(s.named(name).PowerOff())
		case "comes back":
			s.must(s.named(name).PowerOn())
			c.boot(ctx, step.host)
		case "is ill":
			s.must(os.WriteFile(ill, nil, 0o644))
		case "is well":
			s.must(os.Remove(ill))
		}
		for k, in := range r.instances {
			want := hostName(step.want[k])
			s.until(fmt.Sprintf("%s %s: %s has the address of %s, not %s", name, step.what, want, in.name, watches[k].Holder(s.world)), func() bool {
				return watches[k].Holder(s.world) == want
			})
		}
		if c.rest(ctx); n == 0 {
			begun = time.Now()
		}
	}
	if !imported {
		return // where keepalived has an address in between is its own affair
	}
	for k, in := range r.instances {
		var want []string
		got := []string{hostName(r.steps[0].want[k])}
		for _, step := range r.steps {
			want = append(want, hostName(step.want[k]))
		}
		for _, reign := range watches[k].Timeline(s.world, begun) {
			got = append(got, reign.Holders...)
		}
		if got, want := slices.Compact(got), slices.Compact(want); !slices.Equal(got, want) {
			t.Errorf("%s was held by %s, want %s", in.name, strings.Join(got, ", "), strings.Join(want, ", "))
		}
	}
}

// succession is who runs the files.
type succession interface {
	start(ctx context.Context)       // on all hosts, the first one first
	boot(ctx context.Context, i int) // on one that was off
	rest(ctx context.Context)        // returns when nothing is to move any more
}

// originals is keepalived.
type originals struct {
	s     *stage
	path  string
	files []string
}

func (o *originals) start(ctx context.Context) {
	for i := range o.files {
		o.s.host(hostName(i))
		o.boot(ctx, i)
	}
}

func (o *originals) boot(_ context.Context, i int) {
	pid := strings.TrimSuffix(o.files[i], "conf") + "vrrp"
	os.Remove(pid)
	log, err := os.Create(pid + ".log")
	o.s.must(err)
	defer log.Close()
	cmd := lab.Command(o.path, "-n", "-l", "-P", "-f", o.files[i], "-p", pid+".parent", "-r", pid)
	cmd.Stdout, cmd.Stderr = log, log
	_, err = o.s.named(hostName(i)).Start(cmd)
	o.s.must(err)
	o.s.until("keepalived takes part in its groups", func() bool { // which is some time after its start
		said, _ := os.ReadFile(log.Name())
		return strings.Contains(string(said), "Entering BACKUP STATE")
	})
}

func (o *originals) rest(context.Context) {}

// imports is skein with what it makes of the files.
type imports struct {
	s     *stage
	files []string
}

func (c *imports) start(ctx context.Context) {
	s := c.s
	out, err := s.host("admin").Output(ctx, *binary, append([]string{"import", "-o", "json"}, c.files...)...)
	s.must(err)
	var doc struct {
		Text  string            `json:"text"`
		Hosts map[string]string `json:"hosts"`
	}
	s.must(json.Unmarshal([]byte(out), &doc))
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	for i := range c.files {
		_, err := s.fleet.Add(hostName(i), doc.Hosts[hostName(i)])
		s.must(err)
	}
	s.must(s.fleet.Found(ctx, func(string, string) {}))
	if len(c.files) > 2 {
		s.must(s.fleet.Voting(ctx))
	}
	s.must(s.fleet.Nodes()[0].Apply(ctx, doc.Text, "imported"))
}

func (c *imports) boot(ctx context.Context, i int) {
	n := c.s.fleet.Nodes()[i]
	c.s.must(n.Start())
	c.s.must(n.Ready(ctx))
	_, err := c.s.fleet.WaitWhole(ctx)
	c.s.must(err)
}

// rest waits until the leader has nothing in mind.
func (c *imports) rest(ctx context.Context) {
	c.s.until("no address is about to move", func() bool {
		for _, n := range c.s.fleet.Nodes() {
			if st, err := n.Status(ctx); err == nil {
				return !slices.ContainsFunc(st.VIPs, func(v document.VIPStatus) bool { return v.Returns != nil })
			}
		}
		return false
	})
}
