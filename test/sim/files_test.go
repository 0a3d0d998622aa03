package sim

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

var simFiles = flag.Int("sim.files", 0, "play this many schedules of hosts that are set up by files (0: a few)")

// estate is hosts that get nothing but files. It plays their service manager.
type estate struct {
	*World
	head    string // of each text
	members []netip.Addr
	hosts   []*listedHost
	ordered bool   // No file may bring back an older version.
	cluster string // the ID of the only one that there may be
}

type listedHost struct {
	*Node
	etc     string
	secret  string
	version int // of its file
	waits   watch.Value[string]
	forming chan error // It is nil unless the host waits for its cluster.
	abort   func()
	more    func(*config.Node)
	members []netip.Addr // nil: those of the estate
	boots   int
	foreign bool // It is meant to have a cluster of its own.
}

func inEstate(t *testing.T, seed uint64, size int, head string, f func(e *estate)) {
	synctest.Test(t, func(t *testing.T) {
		e := &estate{World: empty(t, seed, 0), head: head}
		e.pair = &pair{
			w: e.World, ties: pairTies, guards: map[*Node]*vip.Virtual{},
			deaf: map[way]bool{}, silent: map[asked]bool{}, alone: map[*Node]time.Time{}, races: map[string]bool{},
		}
		e.equip = func(n *Node, o *node.Options) {
			h := e.hosts[slices.Index(e.Nodes, n)]
			o.Config.Members, o.Config.SecretFile, o.Config.Configuration = e.membersOf(h), h.put("secret", h.secret), filepath.Join(h.etc, "edge.hcl")
			o.Boot = fmt.Sprint(h.Name, h.boots)
			if h.more != nil {
				h.more(o.Config)
			}
		}
		for range size {
			e.add()
		}
		defer e.Close()
		defer func() {
			for _, h := range e.hosts {
				h.off()
			}
		}()
		f(e)
	})
}

func (e *estate) add() *listedHost {
	h := &listedHost{Node: e.host(fmt.Sprint("lb", len(e.hosts)+1), config.Balancer), etc: e.tb.TempDir(), secret: strings.Repeat("s", 32)}
	e.hosts, e.members = append(e.hosts, h), append(slices.Clone(e.members), h.addr.Addr())
	e.write(1, h)
	return h
}

func (e *estate) membersOf(h *listedHost) []netip.Addr {
	if h.members != nil {
		return h.members
	}
	return e.members
}

// listed returns the hosts of members.
func (e *estate) listed() []*listedHost {
	return slices.DeleteFunc(slices.Clone(e.hosts), func(h *listedHost) bool { return !slices.Contains(e.members, h.addr.Addr()) })
}

// put writes a file.
func (h *listedHost) put(name, text string) string {
	path := filepath.Join(h.etc, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		h.w.Fatalf("%v", err)
	}
	return path
}

func (e *estate) text(version int) string { return fmt.Sprintf("# %d\n%s%s", version, e.head, edge) }

func (e *estate) write(version int, hosts ...*listedHost) {
	for _, h := range hosts {
		e.Logf("%s gets version %d", h.Name, version)
		h.version = version
		h.put("edge.hcl", e.text(version))
	}
}

func versionOf(r state.ConfigRevision) (version int) {
	fmt.Sscanf(string(r.Text), "# %d", &version)
	return version
}

func (e *estate) start(hosts ...*listedHost) {
	for _, h := range hosts {
		if h.up || h.forming != nil {
			continue
		}
		e.Logf("%s starts", h.Name)
		h.wait()
		e.net.change(func() { e.net.host(h.addr.Addr()).up = true })
		a := cluster.Applicant{Newcomer: h.newcomer(), Roster: cluster.Roster{Members: e.membersOf(h), Secret: []byte(h.secret)}}
		proc := a.Network.(*process)
		a.Serve, a.Log = true, slog.New(traceHandler{t: &e.trace, who: h.Name, of: proc})
		a.Waits = func(why string) {
			if why != h.waits.Get() {
				e.Logf("%s waits: %s", h.Name, why)
			}
			h.waits.Set(why)
		}
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		h.forming, h.abort = done, func() { proc.kill(); cancel() }
		go func() { done <- cluster.Form(ctx, a) }()
	}
}

func (h *listedHost) restart() {
	h.stop()
	h.startAgent()
}

func (h *listedHost) off() {
	h.boots++
	if h.forming != nil {
		h.w.net.change(func() { h.w.net.host(h.addr.Addr()).up = false })
		h.abort()
		<-h.forming
		h.forming = nil
	}
	h.powerOff()
	h.wait()
}

func (h *listedHost) wipe() {
	h.off()
	h.w.Logf("%s is wiped", h.Name)
	os.RemoveAll(h.dir)
	h.waits.Set("")
	h.w.mu.Lock()
	h.engine = nil
	h.w.mu.Unlock()
}

// hasLog reports whether the host has ever received the cluster's state since it was wiped.
func (h *listedHost) hasLog() bool {
	_, err := os.Stat(filepath.Join(h.dir, "cluster", "files.json"))
	return err == nil
}

func (h *listedHost) call(f func(context.Context, *client.Client) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := h.client()
	defer c.Close()
	return f(ctx, c)
}

// reload returns what has become of the configuration's file.
func (h *listedHost) reload() (result document.FileResult) {
	err := h.call(func(ctx context.Context, c *client.Client) error {
		done, err := c.ReloadFiles(ctx)
		if err == nil {
			result = done.Files[len(done.Files)-1]
		}
		return err
	})
	h.w.Logf("%s reloaded: %s %v %v", h.Name, result.State, result.Error, err)
	return result
}

func (h *listedHost) alarm(code string) bool {
	return slices.ContainsFunc(h.report().Alarms, func(a document.Alarm) bool { return a.Code == code })
}

// run lets time pass, starts the agents of hosts that have become members, and judges.
func (e *estate) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); e.Run(50 * time.Millisecond) {
		for _, h := range e.hosts {
			select {
			case err := <-h.forming:
				if err != nil {
					e.Fatalf("%s: %v", h.Name, err)
				}
				h.abort()
				h.forming = nil
				h.boot()
			default:
			}
			if !h.up {
				continue
			}
			select {
			case <-h.ended: // It starts over.
				h.off()
				e.start(h)
			default:
				if !h.foreign {
					e.judgeView(h.Name, h.view())
				}
			}
		}
	}
}

func (e *estate) judgeView(name string, v *state.View) {
	if !v.Founded() {
		return
	}
	if e.cluster != "" && e.cluster != v.Cluster.ID {
		e.Fatalf("%s is in a second cluster", name)
	}
	e.cluster = v.Cluster.ID
	for _, r := range v.Revisions {
		if e.ordered && versionOf(r) >= versionOf(v.Revision) && strings.HasPrefix(v.Revision.Author, "files@") {
			e.Fatalf("%s has version %d after %d", name, versionOf(v.Revision), versionOf(r))
		}
	}
}

func (e *estate) await(what string, ok func() bool) {
	for end := time.Now().Add(2 * time.Minute); !ok(); e.run(250 * time.Millisecond) {
		if time.Now().After(end) {
			e.Fatalf("still not: %s (%s)", what, e.unsettled())
		}
	}
}

// whole waits until all hosts are one cluster that serves. Version 0 is any.
func (e *estate) whole(version int) {
	e.await(fmt.Sprint("all hosts serve version ", version), func() bool { return e.isWhole(version) })
}

func (e *estate) isWhole(version int) bool {
	hosts := e.listed()
	return !slices.ContainsFunc(hosts, func(h *listedHost) bool {
		return !h.up || !h.hasLog() || len(h.view().Nodes) != len(hosts) || version != 0 && versionOf(h.view().Revision) != version
	}) && e.unsettled() == "" && (len(hosts) < 3 || len(hosts[0].report().Raft.Voters) == len(hosts))
}

func (e *estate) waitsFor(h *listedHost, words string) {
	e.await(h.Name+" reports: "+words, func() bool { return strings.Contains(h.waits.Get(), words) })
}

// image returns the newest version, or any that the cluster has had. Nothing could show that a text
// is old if all hosts have it and the cluster never had.
func (e *estate) image(newest int) int {
	versions := []int{newest}
	for _, h := range e.hosts {
		if v := h.view(); v != nil && v.Revision.Number > 0 {
			for _, r := range append(slices.Clone(v.Revisions), v.Revision) {
				versions = append(versions, versionOf(r))
			}
		}
	}
	return versions[e.rng.IntN(len(versions))]
}

// Hosts start, fail, are cut off and are rebuilt from old images, while new texts reach some of them.
func TestFilesNeverMakeTwoClustersOrAnOlderText(t *testing.T) {
	var p played
	p.seeds(t, 500, 3, *simFiles, func(t *testing.T, seed uint64) {
		inEstate(t, seed, 2+int(seed%2), "", func(e *estate) {
			e.split = true // Hosts that are cut off serve too.
			e.replicas.forked.Store(true)
			e.ordered = true
			newest := 1
			for step := range 16 {
				h := e.hosts[e.rng.IntN(len(e.hosts))]
				switch dice := e.rng.IntN(10); {
				case dice < 1 || step < 2:
					e.start(h)
				case dice < 3 || step == 4:
					e.Heal()
					e.start(e.hosts...)
					e.run(2 * time.Second)
				case dice < 4:
					h.off()
				case dice < 5:
					e.Partition(h.Node)
				case dice < 8:
					h.wipe()
					if !slices.ContainsFunc(e.hosts, func(o *listedHost) bool { return o.view() != nil && o.view().Founded() }) {
						e.cluster = "" // The last data is gone.
					}
					e.write(e.image(newest), h)
					e.start(h)
				default:
					newest++
					e.write(newest, h, e.hosts[e.rng.IntN(len(e.hosts))])
					if h.up && h.report().Raft.Quorum {
						h.reload()
					}
				}
				e.run(time.Duration(1+e.rng.IntN([]int{100, 1000, 3000}[e.rng.IntN(3)])) * time.Millisecond)
			}
			e.Heal()
			e.start(e.hosts...)
			e.whole(0)
			e.run(time.Second) // An edit before a host's first reading would only be pending.
			e.write(newest+1, e.hosts...)
			e.hosts[0].reload()
			e.whole(newest + 1)
		})
	})
}

// Each host in turn is replaced by a new image. The last one brings the change.
func TestNewImagesBringTheirText(t *testing.T) {
	for _, size := range []int{2, 3} {
		inEstate(t, 1, size, "", func(e *estate) {
			e.start(e.hosts[0])
			e.waitsFor(e.hosts[0], "198.18.0.2: it does not respond")
			e.start(e.hosts...)
			for _, h := range e.hosts {
				e.whole(1)
				h.wipe()
				e.write(2, h)
				e.start(h)
			}
			e.whole(2)
		})
	}
}

// The founder is wiped between a join and the arrival of the log. The identity must not block both.
func TestAHostWithoutALogStartsOver(t *testing.T) {
	inEstate(t, 1, 2, "", func(e *estate) {
		founder, late := e.hosts[0], e.hosts[1]
		e.start(founder, late)
		for !founder.up {
			e.run(time.Millisecond)
		}
		late.forming <- <-late.forming // It has joined, and its agent does not run yet.
		founder.wipe()
		e.cluster = ""
		e.replicas.forked.Store(true)
		e.start(founder)
		e.waitsFor(founder, "has not received the cluster's log")
		e.whole(1)
	})
}

// A host is admitted and displaced before it gets the answer, so it has only a key, which is revoked.
func TestAHostThatWasRemovedWhileItJoinedTakesANewKey(t *testing.T) {
	inEstate(t, 1, 2, "", func(e *estate) {
		e.start(e.hosts...)
		e.whole(1)
		h := e.hosts[1]
		file := filepath.Join(h.dir, "cluster", "node.key")
		revoked, err := os.ReadFile(file)
		h.wipe()
		e.start(h)
		e.whole(1)

		h.wipe()
		err = errors.Join(err, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, revoked, 0o600))
		if err != nil {
			e.Fatalf("%v", err)
		}
		e.start(h)
		e.waitsFor(h, "needs a new key")
		e.whole(1)
	})
}

func TestARebuiltVoterNeedsTheOperatorWithStop(t *testing.T) {
	inEstate(t, 1, 2, "cluster { without_majority = \"stop\" }\n", func(e *estate) {
		e.start(e.hosts...)
		e.whole(1)
		voter, survivor := e.hosts[0], e.hosts[1]
		voter.wipe()
		e.start(voter)
		e.waitsFor(voter, "`skein cluster takeover` on lb2")
		e.await("the survivor reports it", func() bool { return survivor.alarm("host_refused") })
		e.must(survivor, func(ctx context.Context, c *client.Client) error { _, err := c.TakeOver(ctx); return err })
		e.whole(1)
	})
}

func (e *estate) must(h *listedHost, f func(context.Context, *client.Client) error) {
	if err := h.call(f); err != nil {
		e.Fatalf("%s: %v", h.Name, err)
	}
}

func TestAHostNeedsTheListAndThePresentSecret(t *testing.T) {
	inEstate(t, 1, 1, "", func(e *estate) {
		restart := func(h *listedHost, letter string) { h.off(); h.secret = strings.Repeat(letter, 32); e.start(h) }
		first := e.hosts[0]
		e.start(first)
		e.whole(1)
		next := e.add()
		restart(next, "x")
		e.waitsFor(next, "does not list this host")
		restart(first, "s")
		e.waitsFor(next, "it has another secret")
		e.await("the member reports it", func() bool { return first.alarm("host_refused") })
		e.must(first, func(ctx context.Context, c *client.Client) error { _, err := c.Rotate(ctx); return err })
		restart(next, "s")
		e.waitsFor(next, "its keys were replaced")
		e.await("the member reports it", func() bool { return first.alarm("secret_unusable") })
		restart(first, "n")
		restart(next, "n")
		e.whole(1)
	})
}

func TestAReloadAppliesNoBadStaleOrUndoneText(t *testing.T) {
	inEstate(t, 1, 2, "", func(e *estate) {
		a, b := e.hosts[0], e.hosts[1]
		reload := func(h *listedHost, want document.FileState, version int) {
			t.Helper()
			if got := h.reload(); got.State != want {
				e.Fatalf("the reload gives %q, want %q", got.State, want)
			}
			e.whole(version)
		}
		e.start(a, b)
		e.whole(1)
		for _, bad := range []string{"vip {", "", "# It has no frontend.\n"} {
			a.put("edge.hcl", bad)
			reload(a, document.FileRefused, 1)
			reload(a, document.FileRefused, 1)
		}
		e.write(2, b)
		e.run(7 * time.Second) // Without a reload, it is only reported.
		if !b.alarm("file_differs") || !a.alarm("file_refused") {
			e.Fatalf("the files are not reported")
		}
		third := strings.Replace(e.text(3), "24h", "12h", 1)
		a.put("edge.hcl", third)
		reload(a, document.FileApplied, 3)
		if hint := b.reload().Error.Hint; !strings.Contains(hint, "copy lb1:"+a.etc) {
			e.Fatalf("the hint is %q", hint)
		}
		reload(b, document.FileRefused, 3)
		e.must(a, func(ctx context.Context, c *client.Client) error {
			return c.Apply(ctx, document.ApplyRequest{File: "revision 1", Text: e.text(1), BasedOn: new(uint64(2))}, func(document.ApplyEvent) {})
		})
		b.put("edge.hcl", third)
		reload(a, document.FileDiffers, 1)
		reload(b, document.FileRefused, 1)
		e.must(a, func(ctx context.Context, c *client.Client) error {
			s, err := c.Status(ctx)
			advises := func(a document.Alarm) bool {
				return a.Code == "file_differs" && strings.Contains(a.Hint, "skein apply")
			}
			if err == nil && (!s.NoFileRuns() || slices.ContainsFunc(s.Alarms, advises)) {
				t.Errorf("the status takes a stale file for the running one, or advises it: %+v", s.Alarms)
			}
			return err
		})
	})
}

func TestOneTextFromAllHostsIsOneRevision(t *testing.T) {
	inEstate(t, 1, 3, "", func(e *estate) {
		e.start(e.hosts...)
		e.whole(1)
		results := make(chan error, len(e.hosts))
		for _, h := range e.hosts {
			go func() {
				results <- h.call(func(ctx context.Context, c *client.Client) error {
					return c.Apply(ctx, document.ApplyRequest{Text: e.text(2), BasedOn: new(uint64(1))}, func(document.ApplyEvent) {})
				})
			}()
		}
		for range e.hosts {
			if err := <-results; err != nil {
				t.Error(err)
			}
		}
		e.whole(2)
		if got := e.hosts[0].view().Revision.Number; got != 2 {
			t.Errorf("the revision is %d, want 2", got)
		}
	})
}
