//go:build e2e && long

package lab

import (
	"bufio"
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/peertest"
)

// database is a replicated database on the hosts db1 to db3, behind a recipe of the manual.
type database struct {
	*stage
	hosts []*lab.Host
	dirs  []string

	start      func(i int)                      // It starts the programs of a host.
	client     func(to netip.Addr) []string     // It is a command that reads statements.
	write      func(id int64) string            // This statement writes, and prints the server's name.
	switchOver func(from, to int)               // It changes the primary on purpose.
	ready      func()                           // It waits until the database could fail over; it may be nil.
	thaw       func(i int)                      // It lets a frozen host continue; the default is resume.
	announces  func(primary int) bool           // It reports whether Sentinels name that one; it may be nil.
	stored     func(primary int) map[int64]bool // It is nil if the database may lose writes.

	ids atomic.Int64
	mu  sync.Mutex
	// mu guards the following.
	writes []write
}

// write is one that the database has acknowledged.
type write struct {
	id          int64
	writer      int // It is negative for those that bypass skein.
	server      string
	sent, acked time.Time
}

// writers is the number of clients of the VIP. Spread gives them to different nodes.
const writers = 4

// checkInterval is that of the recipes.
const checkInterval = 500 * time.Millisecond

func newDatabase(t *testing.T) *database {
	needsEBPF(t)
	serial(t)
	d := &database{stage: newWorld(t)}
	d.fleet = &fleet.Fleet{World: d.world, Binary: *binary, Dir: d.dir}
	d.thaw = d.resume
	d.logsOnFailure()
	for i := range 3 {
		_, err := d.fleet.Add(fmt.Sprint("lb", i+1))
		d.must(err)
		d.hosts, d.dirs = append(d.hosts, d.host(fmt.Sprint("db", i+1))), append(d.dirs, peertest.Dir(t))
	}
	d.stage.client = d.host("client")
	t.Cleanup(func() {
		for i, h := range d.hosts {
			d.must(h.Kill())
			if text, _ := os.ReadFile(filepath.Join(d.dirs[i], "log")); t.Failed() {
				t.Logf("--- the end of %s's log\n%s", h.Name, text[max(0, len(text)-3000):])
			}
		}
	})
	d.must(d.fleet.Boot(d.ctx, func(string, string) {}))
	return d
}

// unprivileged returns a command that runs as the user nobody.
func unprivileged(dir string, args ...string) *exec.Cmd {
	cmd := lab.Command(args[0], args[1:]...)
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.Dir, cmd.SysProcAttr.Credential = dir, &syscall.Credential{Uid: 65534, Gid: 65534}
	cmd.Env = append(os.Environ(), "HOME="+dir, "TMPDIR="+dir, "LC_ALL=C", "PATH="+os.Getenv("PATH")+":/usr/sbin")
	return cmd
}

// run starts a program on a host of the database.
func (d *database) run(i int, args ...string) *lab.Process {
	log, err := os.OpenFile(filepath.Join(d.dirs[i], "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666)
	d.must(err)
	defer log.Close()
	cmd := unprivileged(d.dirs[i], args...)
	cmd.Stdout, cmd.Stderr = log, log
	p, err := d.hosts[i].Start(cmd)
	d.must(err)
	return p
}

// resume lets the stopped programs of a host continue.
func (d *database) resume(i int) { d.must(d.hosts[i].Signal(unix.SIGCONT)) }

// file writes a file that the programs of a host may change.
func (d *database) file(i int, name, format string, args ...any) string {
	path := filepath.Join(d.dirs[i], name)
	d.must(os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o644))
	d.must(os.Chown(path, 65534, 65534))
	return path
}

// succeeds repeats a command on the client until its output has a text, and returns the output.
func (d *database) succeeds(want string, args ...string) (out string) {
	d.t.Helper()
	d.until(fmt.Sprint(args, " prints ", want), func() bool {
		var err error
		if out, err = d.stage.client.Output(d.ctx, args[0], args[1:]...); err == nil && strings.Contains(out, want) {
			return true
		}
		time.Sleep(300 * time.Millisecond)
		return false
	})
	return out
}

// session writes over one connection until a write fails. It has no timeout of its own, so a
// connection to a frozen server ends only if skein closes it.
func (d *database) session(ctx context.Context, writer int, to netip.Addr) {
	cmd := unprivileged("/", d.client(to)...)
	in, err := cmd.StdinPipe()
	if err != nil {
		return
	}
	out, stdout, err := os.Pipe()
	if err != nil {
		return
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = stdout, stdout
	p, err := d.stage.client.Start(cmd)
	stdout.Close()
	if err != nil {
		return
	}
	defer p.Kill()
	defer context.AfterFunc(ctx, p.Kill)()
	for lines := bufio.NewScanner(out); ; time.Sleep(20 * time.Millisecond) {
		w := write{id: d.ids.Add(1), writer: writer, sent: time.Now()}
		if _, err := fmt.Fprintln(in, d.write(w.id)); err != nil || !lines.Scan() {
			return
		}
		w.server, w.acked = lines.Text(), time.Now()
		if d.index(w.server) < 0 {
			return
		}
		d.mu.Lock()
		d.writes = append(d.writes, w)
		d.mu.Unlock()
	}
}

func (d *database) index(server string) int {
	return slices.IndexFunc(d.hosts, func(h *lab.Host) bool { return h.Name == server })
}

// keepWriting runs a writer until the function that it returns is called.
func (d *database) keepWriting(writer int, to netip.Addr) (stop func()) {
	ctx, cancel := context.WithCancel(d.ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			d.session(ctx, writer, to)
		}
	})
	stop = func() { cancel(); wg.Wait() }
	d.t.Cleanup(stop)
	return stop
}

// since returns the writes that were sent after t.
func (d *database) since(t time.Time) []write {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(d.writes), func(w write) bool { return w.sent.Before(t) })
}

// allWrite waits until every writer has written to a server other than not, and returns that one.
func (d *database) allWrite(not string) (server string) {
	d.t.Helper()
	begin := time.Now()
	d.until("all writers to write, but not to "+not, func() bool {
		time.Sleep(50 * time.Millisecond)
		seen := map[int]bool{}
		for _, w := range d.since(begin) {
			if w.writer >= 0 && w.server != not {
				seen[w.writer], server = true, w.server
			}
		}
		return len(seen) == writers
	})
	return server
}

// healthy waits until status is OK, so that every server is in its role again.
func (d *database) healthy() {
	d.t.Helper()
	d.wait("OK, with all nodes serving", func(st *document.Status) bool {
		return st.Verdict == document.OK && len(st.VIPs[0].Shares) == 3 &&
			!slices.ContainsFunc(st.VIPs[0].Shares, func(n document.Share) bool { return n.Percent == 0 })
	})
}

// moves checks that the writers leave the primary after a fault, and compares their pause with that
// of clients which try the other servers directly.
func (d *database) moves(what string, fault func(primary int)) (former int) {
	d.t.Helper()
	d.healthy()
	if d.ready != nil {
		d.ready()
	}
	from := d.allWrite("")
	former = d.index(from)
	for i, h := range d.hosts {
		if i != former {
			defer d.keepWriting(-1, h.Addr)()
		}
	}
	begin := time.Now()
	fault(former)
	var announced time.Time
	if d.announces != nil {
		d.until("another primary to be announced", func() bool {
			time.Sleep(20 * time.Millisecond)
			announced = time.Now()
			return d.announces((former+1)%3) || d.announces((former+2)%3)
		})
	}
	to := d.allWrite(from)
	var last, first, direct, previous time.Time
	var ownPause time.Duration
	previous = begin
	for _, w := range d.since(begin.Add(-time.Second)) {
		switch {
		case w.writer >= 0 && w.server == from:
			last = w.acked
		case w.writer >= 0 && first.IsZero():
			first = w.acked
		case w.writer < 0 && w.server == to && w.acked.After(begin):
			// The database is back at the end of the longest gap in the direct writes.
			if gap := w.acked.Sub(previous); gap > ownPause {
				ownPause, direct = gap, w.acked
			}
			previous = w.acked
		}
	}
	if direct.IsZero() {
		direct = first
	}
	added := max(0, min(first.Sub(direct), first.Sub(announced), first.Sub(last)))
	d.t.Logf("%s: %s -> %s, pause %v, of which %v after the database had its new primary", what, from, to,
		first.Sub(last).Round(time.Millisecond), added.Round(time.Millisecond))
	// A client needs 200 ms and a new process to connect again.
	if *timed && added > checkInterval+400*time.Millisecond {
		d.t.Errorf("%s: skein has added %v to the pause", what, added)
	}
	return former
}

// exercise applies the recipe, and plays all faults while the writers count.
func (d *database) exercise(recipe string) {
	pairs := []string{"198.51.100.11", vip.String()}
	for i, h := range d.hosts {
		pairs = append(pairs, fmt.Sprint("198.51.100.3", i+1), h.Addr.String())
	}
	d.must(d.fleet.Nodes()[0].Apply(d.ctx, strings.NewReplacer(pairs...).Replace(shown(d.t, "guides/database.md", recipe)), recipe))
	d.healthy()
	for writer := range writers {
		d.keepWriting(writer, vip)
	}
	d.moves("switchover", func(i int) { d.switchOver(i, (i+1)%3) })
	d.start(d.moves("killed", func(i int) { d.must(d.hosts[i].Kill()) }))
	frozen := d.moves("frozen", func(i int) { d.must(d.hosts[i].Signal(unix.SIGSTOP)) })
	d.thaw(frozen) // For a moment it believes that it is the primary.
	d.healthy()

	before := d.allWrite("")
	d.must(d.fleet.Node(d.whole().VIPs[0].Holder).Host.PowerOff())
	if after := d.allWrite(""); after != before {
		d.t.Errorf("the holder's loss has moved the writers from %s to %s", before, after)
	}

	writes := slices.DeleteFunc(d.since(time.Time{}), func(w write) bool { return w.writer < 0 })
	// The writes are in the order of their acknowledgements.
	changes, current := 0, writes[0]
	for _, w := range writes {
		// Without balance = "single", each node follows its own check.
		if d.announces != nil && changes > 0 && w.acked.Sub(current.acked) < 2*checkInterval {
			continue // Only Redis accepts writes after it has been replaced.
		}
		if w.server != current.server {
			changes, current = changes+1, w
		}
	}
	d.t.Logf("%d acknowledged writes, %d changes of the server", len(writes), changes)
	if changes != 3 {
		d.t.Errorf("the writes have changed their server %d times, want 3: two servers took writes at the same time", changes)
	}
	if d.stored != nil {
		stored := d.stored(d.index(before))
		if lost := slices.DeleteFunc(writes, func(w write) bool { return stored[w.id] }); len(lost) > 0 {
			d.t.Errorf("%d acknowledged writes are lost, such as %+v", len(lost), lost[0])
		}
	}
}

func numbersIn(text string) map[int64]bool {
	all := map[int64]bool{}
	for word := range strings.FieldsSeq(text) {
		var n int64
		if _, err := fmt.Sscan(word, &n); err == nil {
			all[n] = true
		}
	}
	return all
}
