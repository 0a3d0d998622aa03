//go:build e2e && long

package lab

import (
	"bytes"
	"fmt"
	"io"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/testkit/peertest"
)

func TestTheRecipeForPatroniHasOneWriter(t *testing.T) { newPatroni(t).exercise("patroni.hcl") }

// newPatroni starts PostgreSQL under Patroni, with db1 as the primary.
func newPatroni(t *testing.T) *database {
	path := find(t, "patroni", "patronictl", "etcd", "pg_controldata")
	d := newDatabase(t)
	etcd := d.host("etcd")
	url := fmt.Sprintf("http://%v:2379", etcd.Addr)
	_, err := etcd.Start(unprivileged(peertest.Dir(t), path["etcd"], "--listen-client-urls", url, "--advertise-client-urls", url))
	d.must(err)
	var files []string
	for i, h := range d.hosts {
		files = append(files, d.file(i, "patroni.yml", `scope: lab
name: %[1]s
restapi: {listen: "%[2]v:8008", connect_address: "%[2]v:8008"}
etcd3: {host: "%[3]v:2379"}
bootstrap:
  dcs:
    ttl: 8
    loop_wait: 1
    retry_timeout: 3
    synchronous_mode: true
    postgresql: {use_pg_rewind: true, parameters: {wal_log_hints: "on", fsync: "off", shared_buffers: 16MB, wal_keep_size: 256MB}}
  initdb: [no-sync]
postgresql:
  listen: "0.0.0.0:5432"
  connect_address: "%[2]v:5432"
  data_dir: %[4]s/data
  bin_dir: %[5]s
  pgpass: %[4]s/pgpass
  pg_hba: ["host all all all trust", "host replication all all trust"]
  authentication: {superuser: {username: postgres}, replication: {username: postgres}}
  parameters: {unix_socket_directories: %[4]s, lab.server: %[1]s}
`, h.Name, h.Addr, etcd.Addr, d.dirs[i], filepath.Dir(path["pg_controldata"])))
	}
	d.start = func(i int) { d.run(i, path["patroni"], files[i]) }
	d.client = func(to netip.Addr) []string {
		return []string{filepath.Join(filepath.Dir(path["pg_controldata"]), "psql"), "-XAtq", "-v", "ON_ERROR_STOP=1", "-U", "postgres", "-h", to.String()}
	}
	sql := func(i int, statement string) string {
		return d.succeeds("", append(d.client(d.hosts[i].Addr), "-c", statement)...)
	}
	d.write = func(id int64) string {
		return fmt.Sprintf("insert into writes values (%d) returning current_setting('lab.server');", id)
	}
	d.stored = func(i int) map[int64]bool { return numbersIn(sql(i, "select id from writes")) }
	d.ready = func() { d.succeeds("Sync Standby", path["patronictl"], "-c", files[0], "list") }
	d.switchOver = func(from, _ int) {
		d.succeeds("Successfully", path["patronictl"], "-c", files[0], "switchover", "--force", "--master", d.hosts[from].Name)
	}
	// Patroni 3.0 renews its lock in etcd without comparing the holder. A leader that was stopped
	// within its cycle takes the lock back when it continues, and the new primary's writes are lost.
	// So it continues without a route to etcd, until it has demoted itself.
	d.thaw = func(i int) {
		route := func(verb string) {
			_, err := d.hosts[i].Output(d.ctx, "ip", "route", verb, "blackhole", etcd.Addr.String())
			d.must(err)
		}
		route("add")
		d.resume(i)
		const role = "select 'standby' where pg_is_in_recovery()"
		d.succeeds("standby", append(d.client(d.hosts[i].Addr), "-c", role)...)
		route("del")
	}
	d.start(0)
	sql(0, "create table writes (id bigint)")
	d.start(1)
	d.start(2)
	return d
}

func TestTheRecipeForGaleraHasOneWriter(t *testing.T) {
	path := find(t, "mariadbd", "mariadb", "mariadb-install-db", "rsync")
	d := newDatabase(t)
	var files []string
	for i, h := range d.hosts {
		files = append(files, "--defaults-file="+d.file(i, "my.cnf", `[mysqld]
datadir=%[3]s/data
socket=%[3]s/socket
skip_name_resolve
binlog_format=ROW
innodb_autoinc_lock_mode=2
innodb_buffer_pool_size=16M
innodb_log_file_size=8M
innodb_flush_log_at_trx_commit=0
wsrep_on=ON
wsrep_provider=/usr/lib/galera/libgalera_smm.so
wsrep_provider_options="gcache.size=8M"
wsrep_cluster_address=gcomm://%[4]v,%[5]v,%[6]v
wsrep_node_name=%[1]s
wsrep_node_address=%[2]v
`, h.Name, h.Addr, d.dirs[i], d.hosts[0].Addr, d.hosts[1].Addr, d.hosts[2].Addr))
	}
	d.start = func(i int) { d.run(i, path["mariadbd"], files[i]) }
	d.client = func(to netip.Addr) []string {
		return []string{path["mariadb"], "--no-defaults", "-BNn", "--skip-reconnect", "-u", "app", "-h", to.String(), "lab"}
	}
	sql := func(i int, statement string) string {
		return d.succeeds("", append(d.client(d.hosts[i].Addr), "-e", statement)...)
	}
	d.write = func(id int64) string {
		return fmt.Sprintf("insert into writes values (%d); select @@wsrep_node_name;", id)
	}
	d.stored = func(i int) map[int64]bool { return numbersIn(sql(i, "select id from writes")) }
	d.switchOver = func(_, to int) { d.skein(d.fleet.Nodes()[0], "server", "promote", "galera/"+d.hosts[to].Name) }

	<-d.run(0, path["mariadb-install-db"], files[0], "--skip-test-db").Done()
	setup := d.file(0, "setup.sql", "create database lab;\ncreate table lab.writes (id bigint primary key);\n"+
		"create user app;\ngrant all on lab.* to app;\ncreate user skein identified by 'only-for-checks';\n")
	d.run(0, path["mariadbd"], files[0], "--wsrep-new-cluster", "--init-file="+setup)
	sql(0, "select 1")
	for i := 1; i < 3; i++ {
		<-d.run(i, "mkdir", "data").Done()
		d.start(i)
		sql(i, "select count(*) from writes")
	}
	d.exercise("galera.hcl")
}

func TestTheRecipeForRedisHasOneWriter(t *testing.T) {
	path := find(t, "redis-server", "redis-cli")
	d := newDatabase(t)
	var servers, sentinels []string
	for i, h := range d.hosts {
		follows := ""
		if i > 0 {
			follows = fmt.Sprintf("replicaof %v 6379", d.hosts[0].Addr)
		}
		servers = append(servers, d.file(i, h.Name+".conf", "bind %v\nprotected-mode no\nsave \"\"\nrepl-diskless-sync-delay 0\n%s\n", h.Addr, follows))
		sentinels = append(sentinels, d.file(i, "sentinel.conf", "bind %v\nprotected-mode no\nsentinel monitor mymaster %v 6379 2\n"+
			"sentinel down-after-milliseconds mymaster 5000\nsentinel failover-timeout mymaster 5000\n", h.Addr, d.hosts[0].Addr))
	}
	d.start = func(i int) {
		d.run(i, path["redis-server"], servers[i])
		d.run(i, path["redis-server"], sentinels[i], "--sentinel")
	}
	d.client = func(to netip.Addr) []string { return []string{path["redis-cli"], "-h", to.String()} }
	d.write = func(id int64) string {
		return fmt.Sprintf(`eval "redis.call('sadd', 'writes', %d) return redis.call('info', 'server'):match('(db%%d).conf')" 0`, id)
	}
	sentinel := func(i int, want string, words ...string) {
		d.succeeds(want, append([]string{path["redis-cli"], "-h", d.hosts[i].Addr.String(), "-p", "26379", "sentinel"}, words...)...)
	}
	d.switchOver = func(from, _ int) { sentinel(from, "OK", "failover", "mymaster") }
	d.announces = func(primary int) bool {
		agree := 0
		for _, h := range d.hosts {
			c, err := d.stage.client.Dial(d.ctx, "tcp", netip.AddrPortFrom(h.Addr, 26379).String())
			if err != nil {
				continue
			}
			_ = c.SetDeadline(time.Now().Add(100 * time.Millisecond)) // One Sentinel may be frozen.
			fmt.Fprint(c, "sentinel get-master-addr-by-name mymaster\r\nquit\r\n")
			if reply, _ := io.ReadAll(c); bytes.Contains(reply, []byte(d.hosts[primary].Addr.String()+"\r")) {
				agree++
			}
			c.Close()
		}
		return agree >= 2
	}
	d.ready = func() {
		for i := range d.hosts {
			sentinel(i, "OK 3 usable", "ckquorum", "mymaster")
		}
	}
	for i := range d.hosts {
		d.start(i)
	}
	d.exercise("redis.hcl")
}
