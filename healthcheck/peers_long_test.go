//go:build long

package healthcheck

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/peertest"
)

const rounds = 200

// peer is the place of a real server.
type peer struct {
	*testing.T
	dir  string
	addr netip.AddrPort
	port string
}

func newPeer(t *testing.T) peer {
	port := peertest.Port(t)
	return peer{t, peertest.Dir(t), netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port), fmt.Sprint(port)}
}

func (p peer) run(name string, args ...string) string { return peertest.Run(p, p.dir, name, args...) }

func (p peer) write(name, text string) {
	if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o644); err != nil {
		p.Fatal(err)
	}
}

var fullTexts = regexp.MustCompile("Too many connections|slots are reserved|max number of clients")

// check probes n times. want is a part of the reason for which the server is down; "": it is up.
func (p peer) check(n int, c config.Check, want string) {
	p.Helper()
	probe := newProbe(Target{Address: p.addr, Check: &c})
	for range n {
		ctx, cancel := context.WithTimeout(p.Context(), time.Minute)
		said, err := probe(ctx)
		cancel()
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			p.Fatalf("user %q, role %q: %q, %v; want %q", c.User, c.Role, said, err, want)
		}
		if full := fullTexts.MatchString(want); isFull(err) != full {
			p.Fatalf("%v: want full = %v", err, full)
		}
	}
}

// logs checks that a server logs so many lines while f runs.
func (p peer) logs(s *peertest.Server, want int, f func()) {
	p.Helper()
	before := len(s.Log())
	f()
	if added := s.Log()[before:]; strings.Count(added, "\n") != want {
		p.Errorf("want %d lines in the server's log, got:\n%.2000s", want, added)
	}
}

func TestChecksOfMariaDB(t *testing.T) {
	p := newPeer(t)
	common := []string{"--no-defaults", "--datadir=" + p.dir + "/db", "--innodb-log-file-size=8M"}
	p.run("mariadb-install-db", append(common, "--skip-test-db", "--auth-root-authentication-method=normal")...)
	p.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=db", "-keyout", "key", "-out", "cert")
	s := peertest.Start(t, p.dir, "mariadbd", append(common, "--socket="+p.dir+"/s", "--bind-address=127.0.0.1", "--port="+p.port,
		"--ssl-cert="+p.dir+"/cert", "--ssl-key="+p.dir+"/key",
		"--plugin-load-add=auth_ed25519", "--max-connections=10")...)
	s.Await(t, "Version: ")
	sql := func(q string) string { return p.run("mariadb", "--no-defaults", "-uroot", "--socket=s", "-Ne", q) }
	sql("create user skein identified by 'x'; create user curve identified via ed25519 using password('x'); create user open")
	as := func(user, password, role string) config.Check {
		return config.Check{Kind: config.CheckMySQL, User: user, Password: password, Role: role}
	}
	p.logs(s, 0, func() {
		for _, c := range []config.Check{as("", "", ""), as("open", "", ""), as("skein", "x", "primary"), as("curve", "x", "")} {
			p.check(rounds, c, "")
		}
	})
	const counters = "select sum(variable_value) from information_schema.global_status where variable_name rlike '^(aborted_|access_denied|connection_errors)'"
	if n := sql(counters); n != "0" {
		t.Errorf("the server has counted %s errors", n)
	}
	p.logs(s, 1, func() { p.check(rounds, as("absent", "", ""), "") })
	p.check(1, as("skein", "wrong", ""), "Access denied")
	sql("set global require_secure_transport = 1")
	p.logs(s, 1, func() { p.check(rounds, as("skein", "x", "primary"), "") }) // Only the first login is without TLS.
	sql("set global require_secure_transport = 0")
	sql("set global read_only = 1")
	p.check(1, as("skein", "x", "primary"), "it is a standby")
	p.check(1, as("skein", "x", "standby"), "")
	conf := mysql.NewConfig()
	conf.User, conf.Addr = "open", p.addr.String()
	for range 10 {
		if c, err := loginMySQL(t.Context(), conf); err == nil {
			defer c.Close()
		}
	}
	p.check(1, as("skein", "x", ""), "Too many connections")
}

func TestChecksOfPostgreSQL(t *testing.T) {
	p := newPeer(t)
	p.run("initdb", "-D", "db", "-U", "postgres", "--no-sync")
	p.run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=db", "-keyout", "db/server.key", "-out", "db/server.crt")
	p.write("db/pg_hba.conf", "local all all trust\nhost all postgres,app 127.0.0.1/32 trust\n"+
		"hostssl all skein 127.0.0.1/32 scram-sha-256\nhostnossl all clear 127.0.0.1/32 scram-sha-256\n")
	s := peertest.Start(t, p.dir, "postgres", "-D", "db", "-p", p.port, "-h", "127.0.0.1", "-k", p.dir, "-l", "-N", "10")
	s.Await(t, "ready to accept connections")
	p.run("psql", "-h", p.dir, "-p", p.port, "-U", "postgres", "-c", "create user skein password 'x'; create user clear password 'x'; create user app")
	as := func(user, password, role string) config.Check {
		return config.Check{Kind: config.CheckPostgres, User: user, Password: password, Role: role}
	}
	p.logs(s, 0, func() {
		for _, c := range []config.Check{as("", "", ""), as("skein", "", ""), as("skein", "x", "primary")} {
			p.check(rounds, c, "")
		}
	})
	p.logs(s, 1, func() { p.check(10, as("clear", "x", ""), "") })
	p.check(1, as("skein", "x", "standby"), "it is a primary")
	p.check(1, as("stranger", "", ""), "no pg_hba.conf entry")
	for range 10 {
		if c, err := pgconn.Connect(t.Context(), "host=127.0.0.1 user=app dbname=postgres port="+p.port); err == nil {
			defer c.Close(t.Context())
		}
	}
	for _, c := range []config.Check{as("", "", ""), as("app", "", ""), as("skein", "x", "")} {
		p.check(1, c, "slots are reserved")
	}
}

func TestChecksOfRedis(t *testing.T) {
	p := newPeer(t)
	p.write("conf", "bind 127.0.0.1\nport "+p.port+"\nsave \"\"\nuser default off\nuser skein on >x +ping +role\nuser admin on >y +@all\n")
	s := peertest.Start(t, p.dir, "redis-server", "./conf")
	s.Await(t, "Ready to accept connections")
	errors := func() string {
		info := p.run("redis-cli", "-p", p.port, "--user", "admin", "--pass", "y", "info", "stats")
		return regexp.MustCompile(`total_error_replies:(\d+)`).FindStringSubmatch(info)[1]
	}
	p.logs(s, 0, func() {
		p.check(rounds, config.Check{Kind: config.CheckRedis, User: "skein", Password: "x", Role: "primary"}, "")
		with := errors()
		p.check(rounds, config.Check{Kind: config.CheckRedis}, "")
		if without := errors(); with != "0" || without != "1" {
			t.Errorf("errors: %s with a user, and %s without; want 0 and 1", with, without)
		}
	})
	p.check(1, config.Check{Kind: config.CheckRedis, User: "skein", Password: "wrong"}, "WRONGPASS")

	only, err := net.Dial("tcp", p.addr.String())
	if err != nil {
		t.Fatal(err)
	}
	defer only.Close()
	admin := newRedisConn(only)
	if err := admin.login("admin", "y"); err != nil {
		t.Fatal(err)
	}
	if said, err := admin.ask("CONFIG", "SET", "maxclients", "1"); said != "+OK" {
		t.Fatal(said, err)
	}
	p.check(rounds, config.Check{Kind: config.CheckRedis, User: "skein", Password: "x", Role: "primary"}, "max number of clients")
}

func TestChecksOfOpenLDAP(t *testing.T) {
	p := newPeer(t)
	p.write("conf", "include /etc/ldap/schema/core.schema\n")
	s := peertest.Start(t, p.dir, "slapd", "-f", "conf", "-h", "ldap://"+p.addr.String(), "-d", "none")
	s.Await(t, "slapd starting")
	p.logs(s, 0, func() { p.check(rounds, config.Check{Kind: config.CheckLDAP}, "") })
}
