//go:build e2e && long

package lab

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
)

var (
	staleSeed  = flag.Uint64("stale.seed", 1, "the seed of the crashes and promotions of a database")
	staleSteps = flag.Int("stale.steps", 10, "how many of them are drawn")
)

// replicaSet is a database whose servers crash, are promoted and return, behind balance = "single".
type replicaSet struct {
	*database
	port  int
	check string // the kind of the check, and its settings

	// Without these, the database's own manager promotes, and makes a returning server a standby.
	promote func(i int)
	follow  func(i, primary int) // It makes a stopped server a standby, and starts it.

	// forget makes a stopped standby lose its setting, so that it starts as a primary. It is nil
	// where skein cannot tell that from a promotion.
	forget func(i int)
	// connected waits until a standby is connected to its primary. It is nil if forget is.
	connected func(i int)

	primary  int
	replaced [3]bool  // It has been the primary, and no standby since.
	stopped  [3]bool  // Only a replaced one stays so.
	detached [3]bool  // It has not been made a standby of the present primary.
	reigns   []string // These servers were to get the writes, in this order.
}

// seen waits until every node finds a server so.
func (r *replicaSet) seen(i int, what string, is func(document.Seen) bool) {
	r.t.Helper()
	r.wait(r.hosts[i].Name+" is "+what+" on every node", func(st *document.Status) bool {
		if len(st.Backends) == 0 {
			return false
		}
		all := st.Backends[0].Servers[i].Seen
		return len(all) == 3 && !slices.ContainsFunc(all, func(s document.Seen) bool { return s.Pending || !is(s) })
	})
}

func (r *replicaSet) awaitStandby(i int) {
	r.t.Helper()
	r.seen(i, "a standby", func(s document.Seen) bool { return !s.Up && s.Cause == document.CauseOtherRole })
}

// writesDirectly waits until a server takes a write that bypasses skein, and then until skein's
// checks have had the time to find it healthy.
func (r *replicaSet) writesDirectly(i int) {
	begin := time.Now()
	defer r.keepWriting(-1, r.hosts[i].Addr)()
	r.until(r.hosts[i].Name+" takes writes", func() bool {
		own := slices.DeleteFunc(r.since(begin), func(w write) bool { return w.writer >= 0 })
		return len(own) > 0 && own[len(own)-1].acked.Sub(own[0].acked) > 4*checkInterval
	})
}

// enthrone records that the clients have to move to a server.
func (r *replicaSet) enthrone(next int) {
	r.replaced[r.primary], r.replaced[next], r.primary = true, false, next
	r.detached = [3]bool{true, true, true}
	r.reigns = append(r.reigns, r.hosts[next].Name)
}

func (r *replicaSet) kill(i int) {
	r.must(r.hosts[i].Kill())
	r.stopped[i] = true
}

func (r *replicaSet) revive(i int) {
	r.start(i)
	r.stopped[i] = false
}

// rebuild makes a server a standby of the primary.
func (r *replicaSet) rebuild(i int) {
	r.kill(i)
	r.seen(i, "down", func(s document.Seen) bool { return !s.Up && s.Cause != document.CauseOtherRole })
	r.follow(i, r.primary)
	r.awaitStandby(i)
	r.replaced[i], r.stopped[i], r.detached[i] = false, false, false
}

// attach waits until a standby replicates from the primary, and skein's checks have seen that.
func (r *replicaSet) attach(i int) {
	if r.detached[i] {
		r.rebuild(i)
	}
	if r.connected == nil {
		return
	}
	r.connected(i)
	begin := time.Now()
	r.until("some checks have passed", func() bool {
		all := r.since(begin)
		return len(all) > 0 && all[len(all)-1].acked.Sub(begin) > 4*checkInterval
	})
}

// pick draws one of the other servers that fit, or returns -1.
func (r *replicaSet) pick(dice *rand.Rand, fits func(i int) bool) int {
	for _, i := range dice.Perm(len(r.hosts)) {
		if i != r.primary && fits(i) {
			return i
		}
	}
	return -1
}

// step plays one drawn event, and reports whether that was possible.
func (r *replicaSet) step(dice *rand.Rand, event string) bool {
	standby := r.pick(dice, func(i int) bool { return !r.replaced[i] })
	stale := r.pick(dice, func(i int) bool { return r.replaced[i] && !r.stopped[i] })
	stopped := r.pick(dice, func(i int) bool { return r.stopped[i] })
	former, managed := r.primary, r.promote == nil
	switch {
	case event == "crash" && managed && stopped < 0:
		r.ready()
		r.kill(former)
		r.enthrone(r.index(r.allWrite(r.hosts[former].Name)))
	case event == "return" && managed && stopped >= 0:
		r.revive(stopped)
		r.awaitStandby(stopped)
		r.replaced[stopped] = false
	case event == "restart of skein":
		for _, n := range r.fleet.Nodes() {
			r.must(n.Kill())
			r.ended(n)
		}
		for _, n := range r.fleet.Nodes() {
			r.must(n.Start())
		}
		r.whole()
	case managed:
		return false
	case event == "crash" && standby >= 0:
		r.kill(former)
		r.promote(standby)
		r.enthrone(standby)
	case event == "early promotion" && standby >= 0:
		r.promote(standby)
		r.writesDirectly(standby)
		r.kill(former)
		r.enthrone(standby)
	case event == "switchover, promotion first" && standby >= 0 && r.forget != nil:
		r.attach(standby)
		r.promote(standby)
		r.enthrone(standby)
		r.allWrite(r.hosts[former].Name) // The old primary still runs, and would lose these writes.
		r.rebuild(former)
	case event == "switchover, stop first" && standby >= 0:
		r.attach(standby)
		r.kill(former)
		r.seen(former, "down", func(s document.Seen) bool { return !s.Up })
		r.promote(standby)
		r.enthrone(standby)
		r.rebuild(former)
	case event == "standby forgets its setting" && standby >= 0 && r.forget != nil:
		r.kill(standby)
		r.forget(standby)
		r.revive(standby)
		r.seen(standby, "a second primary", func(s document.Seen) bool { return s.Cause == document.CauseOtherData })
		r.replaced[standby] = true
	case event == "return" && stopped >= 0:
		r.revive(stopped)
		r.writesDirectly(stopped)
	case event == "restart" && stale >= 0:
		r.kill(former)
		r.seen(former, "down", func(s document.Seen) bool { return !s.Up })
		r.writesDirectly(stale)
		r.revive(former)
	case event == "server promote" && stale >= 0:
		r.skein(r.fleet.Nodes()[dice.IntN(3)], "server", "promote", "db/"+r.hosts[stale].Name)
		r.enthrone(stale)
	case event == "rebuild" && max(stale, stopped) >= 0:
		r.rebuild(max(stale, stopped))
	default:
		return false
	}
	r.t.Logf("%s: %s is the primary; replaced %v, stopped %v", event, r.hosts[r.primary].Name, r.replaced, r.stopped)
	r.allWrite("")
	r.judge()
	return true
}

// judge demands that the writes have gone to the intended primaries, each in its turn. The writes
// of one client are in order, and an acknowledgement that another client reads late proves nothing.
func (r *replicaSet) judge() {
	r.t.Helper()
	got := make([][]string, writers)
	for _, w := range r.since(time.Time{}) {
		if w.writer >= 0 {
			got[w.writer] = append(got[w.writer], w.server)
		}
	}
	for writer, servers := range got {
		if servers = slices.Compact(servers); !slices.Equal(servers, r.reigns) {
			r.t.Fatalf("client %d has written to %v, want %v", writer, servers, r.reigns)
		}
	}
}

// play begins with the story that has lost writes, and then draws.
func (r *replicaSet) play() {
	text := fmt.Sprintf("vip \"db\" { address = \"%v/24\" }\nfrontend \"db\" {\nvip = \"db\"\ntcp = %d\nbackend = \"db\"\n}\n"+
		"backend \"db\" {\nbalance = \"single\"\ncheck %s\nrole = \"primary\"\ninterval = \"%v\"\ntimeout = \"5s\"\n}\n", vip, r.port, r.check, checkInterval)
	for _, h := range r.hosts {
		text += fmt.Sprintf("server %q { address = \"%v:%d\" }\n", h.Name, h.Addr, r.port)
	}
	r.must(r.fleet.Nodes()[0].Apply(r.ctx, text+"}\n", "one writer"))
	r.awaitStandby(1)
	r.awaitStandby(2)
	for writer := range writers {
		r.keepWriting(writer, vip)
	}
	r.reigns = []string{r.allWrite("")}
	r.t.Logf("seed %d", *staleSeed)
	dice := rand.New(rand.NewPCG(*staleSeed, uint64(r.port)))
	for _, event := range []string{
		"crash", "return", "restart of skein", "restart", "rebuild",
		"switchover, promotion first", "switchover, stop first", "standby forgets its setting", "restart",
	} {
		r.step(dice, event)
	}
	events := []string{"crash", "crash", "early promotion", "return", "return", "restart", "restart", "server promote", "rebuild", "restart of skein"}
	events = append(events, "switchover, promotion first", "switchover, stop first", "standby forgets its setting", "rebuild")
	for played := 0; played < *staleSteps; {
		if r.step(dice, events[dice.IntN(len(events))]) {
			played++
		}
	}
}

const postgresCheck = "\"postgres\" {\nuser = \"postgres\""

func TestNoWriteReachesAReplacedPostgreSQL(t *testing.T) {
	bin := filepath.Dir(find(t, "pg_controldata")["pg_controldata"])
	d := newDatabase(t)
	d.start = func(i int) {
		d.run(i, bin+"/postgres", "-D", "data", "-h", "0.0.0.0", "-k", "", "-F", "-c", "shared_buffers=8MB", "-c", "lab.server="+d.hosts[i].Name)
	}
	d.client = func(to netip.Addr) []string {
		return []string{bin + "/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-U", "postgres", "-h", to.String()}
	}
	d.write = func(id int64) string {
		return fmt.Sprintf("insert into writes values (%d) returning current_setting('lab.server');", id)
	}
	sql := func(i int, statement string) { d.succeeds("", append(d.client(d.hosts[i].Addr), "-c", statement)...) }
	r := &replicaSet{database: d, port: 5432, check: postgresCheck}
	r.promote = func(i int) { sql(i, "select pg_promote()") }
	r.forget = func(i int) { <-d.run(i, "rm", "data/standby.signal").Done() }
	r.connected = func(i int) {
		d.succeeds("streaming", append(d.client(d.hosts[i].Addr), "-c", "select status from pg_stat_wal_receiver")...)
	}
	r.follow = func(i, primary int) {
		<-d.run(i, "rm", "-rf", "data").Done()
		<-d.run(i, bin+"/pg_basebackup", "-D", "data", "-NR", "-c", "fast", "-U", "postgres", "-h", d.hosts[primary].Addr.String()).Done()
		d.start(i)
	}
	<-d.run(0, bin+"/initdb", "-D", "data", "-N", "-U", "postgres").Done()
	d.file(0, "data/pg_hba.conf", "host all all all trust\nhost replication all all trust\n")
	d.start(0)
	sql(0, "create table writes (id bigint)")
	r.follow(1, 0)
	r.follow(2, 0)
	r.play()
}

func TestNoWriteReachesAReplacedPrimaryOfPatroni(t *testing.T) {
	(&replicaSet{database: newPatroni(t), port: 5432, check: postgresCheck}).play()
}

func TestNoWriteReachesAReplacedMariaDB(t *testing.T) {
	path := find(t, "mariadbd", "mariadb", "mariadb-install-db")
	d := newDatabase(t)
	var files []string
	for i := range d.hosts {
		files = append(files, "--defaults-file="+d.file(i, "my.cnf", "[mysqld]\ndatadir=%[1]s/data\nsocket=%[1]s/socket\nskip_name_resolve\n"+
			"innodb_buffer_pool_size=16M\ninnodb_log_file_size=8M\nlog_bin=bin\nlog_slave_updates\nserver_id=%[2]d\n", d.dirs[i], i+1))
	}
	d.start = func(i int) { d.run(i, path["mariadbd"], files[i]) }
	as := func(user string, to netip.Addr) []string {
		return []string{path["mariadb"], "--no-defaults", "-BNn", "--skip-reconnect", "-u", user, "-h", to.String(), "lab"}
	}
	d.client = func(to netip.Addr) []string { return as("app", to) }
	d.write = func(id int64) string {
		return fmt.Sprintf("insert into writes values (%d); select concat('db', @@server_id);", id)
	}
	sql := func(i int, statement string) { d.succeeds("", append(as("dba", d.hosts[i].Addr), "-e", statement)...) }
	r := &replicaSet{database: d, port: 3306, check: "\"mysql\" {\nuser = \"skein\"\npassword = \"only-for-checks\""}
	r.promote = func(i int) { sql(i, "stop slave; reset slave all; set global read_only = 0") }
	replicate := func(i, primary int) {
		sql(i, fmt.Sprintf("set global read_only = 1; stop slave; change master to master_host = '%v', master_user = 'dba', master_use_gtid = current_pos; start slave", d.hosts[primary].Addr))
	}
	r.follow = func(i, primary int) {
		d.start(i)
		replicate(i, primary)
	}
	for i := range d.hosts {
		<-d.run(i, path["mariadb-install-db"], files[i], "--skip-test-db").Done()
		setup := d.file(i, "setup.sql", "set sql_log_bin = 0;\ncreate database lab;\ncreate table lab.writes (id bigint);\ncreate user app;\ngrant all on lab.* to app;\n"+
			"create user dba;\ngrant all on *.* to dba;\ncreate user skein identified by 'only-for-checks';\nreset master;\n")
		d.run(i, path["mariadbd"], files[i], "--init-file="+setup)
	}
	replicate(1, 0)
	replicate(2, 0)
	r.play()
}

func TestNoWriteReachesAReplacedRedis(t *testing.T) {
	path := find(t, "redis-server", "redis-cli")
	d := newDatabase(t)
	start := func(i int, more ...string) {
		file := d.file(i, d.hosts[i].Name+".conf", "protected-mode no\nappendonly yes\nrepl-diskless-sync-delay 0\n")
		d.run(i, append([]string{path["redis-server"], file}, more...)...)
	}
	d.start = func(i int) { start(i) }
	d.client = func(to netip.Addr) []string { return []string{path["redis-cli"], "-h", to.String()} }
	d.write = func(id int64) string {
		return fmt.Sprintf(`eval "redis.call('sadd', 'writes', %d) return redis.call('info', 'server'):match('(db%%d).conf')" 0`, id)
	}
	r := &replicaSet{database: d, port: 6379, check: "\"redis\" {"}
	r.promote = func(i int) { d.succeeds("OK", append(d.client(d.hosts[i].Addr), "replicaof", "no", "one")...) }
	r.forget = func(int) {} // Its primary was only an argument of its last start.
	r.connected = func(i int) { d.succeeds("connected", append(d.client(d.hosts[i].Addr), "role")...) }
	r.follow = func(i, primary int) { start(i, "--replicaof", d.hosts[primary].Addr.String(), "6379") }
	d.start(0)
	r.follow(1, 0)
	r.follow(2, 0)
	r.play()
}
