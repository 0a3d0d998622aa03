//go:build e2e

package importer_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
	"github.com/skeinlb/skein/importer/verify"
	"github.com/skeinlb/skein/internal/testkit/testbinary"
)

var failingFiles = flag.Int("import.failing", usualFailingFiles, "generated files whose servers fail")

var nothingElse = importer.Options{
	Env:  func(string) (string, bool) { return "", false },
	Read: func(string) ([]byte, error) { return nil, os.ErrNotExist },
	Glob: func(string) []string { return nil },
}

func haproxyFile(text string) []importer.File {
	return []importer.File{{Name: "haproxy.cfg", Data: []byte(text)}}
}

// poolOf returns the copy of the first backend of a file.
func poolOf(text string) standin.Pool {
	return importer.StandIn(importer.HAProxy, haproxyFile(text), nothingElse, "/nowhere").Pools[0]
}

// drill runs the drills. spoil changes the text of the import.
func drill(t *testing.T, all []verify.Drill, spoil func(string) string) verify.Outcome {
	t.Helper()
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	out, err := verify.Drills{Skein: testbinary.Path(t), Convert: func(file []byte) (*importer.Result, error) {
		res, err := importer.Import(haproxyFile(string(file)), nothingElse)
		if err == nil {
			res.Text = []byte(spoil(string(res.Text)))
		}
		return res, err
	}}.Run(t.Context(), all)
	must(t, err)
	return out
}

// Each generated file has one backend, whose servers fail and return at random. haproxy and the
// import send the same checks, choose the same servers and close the same connections, unless the
// report has a line about it.
func TestGeneratedFilesFailAlike(t *testing.T) {
	t.Parallel()
	var files []string
	var drills []verify.Drill
	named := 0
	for seed := *firstSeed; len(files) < *failingFiles; seed++ {
		g := generator{rand.New(rand.NewPCG(seed, 1))}
		file := fmt.Sprintf("# seed %d\n%s", seed, g.failingBackend())
		res, err := importer.Import(haproxyFile(file), nothingElse)
		if must(t, err); res.Found.HasErrors() {
			t.Fatalf("the import is not valid: %v\n%s\n%s", res.Found, file, res.Text)
		}
		if slices.ContainsFunc(res.Notes, func(n draft.Note) bool {
			return n.Kind == draft.Decide || n.Kind == draft.Changed && namesFailure.MatchString(n.Why)
		}) {
			if named++; named > 20+*failingFiles/2 {
				t.Fatalf("the reports of %d files name a difference, and only %d do not", named, len(files))
			}
			continue
		}
		pool := poolOf(file)
		files, drills = append(files, file), append(drills, verify.Drill{Pool: pool, Changes: g.changes(pool)})
	}
	out := drill(t, drills, func(text string) string { return text })
	for _, f := range out.Findings {
		t.Errorf("after %q: %s\n-- it: %s\n-- skein: %s\n%s", f.After, f.Subject, f.Original, f.Import, files[f.Drill])
	}
	for _, i := range out.Unserved {
		t.Errorf("haproxy has served no client\n%s", files[i])
	}
	t.Logf("compared %d files; the reports of %d others name a difference", len(files), named)
}

// namesFailure matches the notes about checks, the choice of a server and open connections.
var namesFailure = regexp.MustCompile("skein checks all of them|never finds a server down|TLS name and the PROXY header|" +
	"closes its connections|sends no request|only connects|stay open when this server returns|the first value is used|" +
	"hello inside")

// changes returns random changes of the servers that are checked, or else one failure.
func (g generator) changes(p standin.Pool) (all []verify.Change) {
	states := make([]verify.State, len(p.Servers))
	for range 3 {
		i := g.IntN(len(states))
		if p.Sticky {
			i = 0
		}
		next := verify.State(1 + g.IntN(verify.States(p)-1))
		if !p.Servers[i].Checked {
			return append(all, verify.Change{Server: i, State: verify.Down})
		}
		if states[i] != verify.Healthy {
			next = verify.Healthy
		}
		states[i], all = next, append(all, verify.Change{Server: i, State: next})
	}
	return all
}

// checks returns the lines of a kind of check.
func (g generator) checks() (option string, rules []string) {
	maybe := func(n int, lines ...string) {
		if g.IntN(n) == 0 {
			rules = append(rules, g.one(lines...))
		}
	}
	connect := []string{"", " default", " port 9200", g.one(" ssl", " linger", " default"), " port 9200 send-proxy", " default port 9200 linger"}
	switch g.IntN(8) {
	case 0:
		return "", nil
	case 1:
		return "option " + g.one("redis-check", "pgsql-check user checker", "mysql-check user checker",
			"mysql-check user checker post-41", "mysql-check", "smtpchk", "ldap-check", "ssl-hello-chk"), nil
	case 2, 3:
		maybe(2, "tcp-check connect"+g.one(connect...))
		maybe(3, `tcp-check send AUTH\ pass\r\n`+"\ntcp-check expect string +OK",
			`tcp-check send "AUTH checker pass"\r\n`+"\ntcp-check expect string +OK")
		maybe(2, `tcp-check send PING\r\n`+"\ntcp-check expect string +PONG")
		rules = append(rules, `tcp-check send info\ replication\r\n`, "tcp-check expect "+
			g.one("string role:master", "string role:master", "rstring role:slave", "string master_link_status:up"))
		maybe(2, `tcp-check send QUIT\r\n`+"\ntcp-check expect string +OK", `tcp-check send QUIT\r\n`)
		return "option tcp-check", rules
	case 4:
		maybe(2, "tcp-check connect"+g.one(connect...))
		maybe(3, `tcp-check expect string *\ OK`)
		maybe(1, `tcp-check send ruok`+"\ntcp-check expect string imok", `tcp-check send stats\n`+"\ntcp-check expect rstring leader")
		maybe(4, `tcp-check send mode\n`+"\ntcp-check expect string writable comment mode")
		maybe(4, "tcp-check send-binary 00ff10\ntcp-check expect binary fe01", `tcp-check send lag\n`+"\ntcp-check expect rstring lag=[0-9]s")
		if strings.Contains(rules[0], "connect") {
			maybe(2, "tcp-check connect port 9300\ntcp-check expect string ready", "tcp-check connect port 9300")
		}
		return "option tcp-check", rules
	}
	maybe(4, "http-check connect"+g.one(connect...))
	maybe(3-2*len(rules), "http-check send meth GET uri /ready", "http-check send hdr Host db.example hdr X-A 1",
		"http-check send meth POST uri /q ver HTTP/1.1 hdr Host db.example body ping",
		`http-check send uri /auth hdr Authorization "Basic YTpi"`)
	maybe(2, "http-check expect "+g.one("status 200", "status 200-299,404", "rstatus ^2", "! status 503", "! rstatus ^5"))
	maybe(4, "http-check expect "+g.one("string synced", "rstring primary", "! status 302", "! string donor", "rstring role.(leader|master)"))
	return "option httpchk" + g.one("", " /primary", " GET /primary", " GET /replica?lag=1MB HTTP/1.1"), rules
}

// failingBackend returns a file with one backend, and the words that databases usually have.
func (g generator) failingBackend() string {
	var defaults, own []string
	place := func(lines ...string) {
		if g.IntN(4) == 0 {
			defaults = append(defaults, lines...)
		} else {
			own = append(own, lines...)
		}
	}
	words := func(n int, all ...string) (text string) {
		for _, w := range g.some(n, all...) {
			text += " " + w.open
		}
		return text
	}
	option, rules := g.checks()
	http := g.IntN(3) == 0 && (option == "" || strings.Contains(option, "httpchk"))
	place(map[bool]string{true: "mode http", false: "mode tcp"}[http])
	if g.IntN(8) == 0 { // The option and its rules are apart.
		defaults, own = append(defaults, option), append(own, rules...)
	} else {
		place(append([]string{option}, rules...)...)
	}
	place(g.one("", "", "timeout check 10s", "timeout check 10s", "timeout check 1s", "timeout check 2s"))
	place(g.one("", "", "balance roundrobin", "balance leastconn", "balance first", "balance source", "balance random"))
	place(g.one("", "", "", "option allbackups"))
	place(g.one("", "option redispatch"))
	if g.IntN(8) == 0 {
		own = append(own, "stick-table type ip size 1k", "stick on "+g.one("src", "dst", "dst"))
	}
	shared := words(3, "port 9200", "on-marked-down shutdown-sessions") +
		words(30, "ssl verify none", "check-ssl verify none") + words(8, g.one("send-proxy", "send-proxy-v2"), "check-send-proxy") +
		words(40, "no-check-ssl", "check-sni db.example", "addr 192.0.2.9", "on-marked-up shutdown-backup-sessions")
	if g.IntN(15) > 0 {
		shared += " check"
	}
	if g.IntN(2) == 0 {
		place("default-server inter 2s" + shared)
		shared = ""
	}
	backups := g.IntN(3) == 0
	for i := range 2 + g.IntN(2) {
		l := fmt.Sprintf("server db%d 192.0.2.%d:5432%s", i, 1+i, shared)
		if i > 0 && backups && g.IntN(5) > 0 {
			l += " backup"
		}
		if i > 0 {
			l += words(25, "weight 0", "disabled")
		}
		own = append(own, l)
	}
	head := "listen db\nbind :5000\n"
	if g.IntN(2) == 0 {
		head = fmt.Sprintf("frontend db\nbind :5000\nmode %s\ndefault_backend db\nbackend db\n", map[bool]string{true: "http", false: "tcp"}[http])
	}
	return regexp.MustCompile(`\n+`).ReplaceAllString("defaults\n"+strings.Join(defaults, "\n")+"\n"+head+strings.Join(own, "\n")+"\n", "\n")
}

// Each of these faults has been in the importer, or would lose data. When it is put into the
// import, the drills of `--verify` find it.
func TestDrillsFindFaults(t *testing.T) {
	t.Parallel()
	const servers = "server a 192.0.2.1:5432\nserver b 192.0.2.2:5432\n"
	const redis = "option tcp-check\ntcp-check send AUTH\\ checker\\ pass\\r\\n\ntcp-check expect string +OK\n" +
		"tcp-check send info\\ replication\\r\\n\ntcp-check expect string role:master\ndefault-server check\n"
	faults := []struct {
		name, file  string
		from, to    string // The expression is replaced in the backend's block.
		state       verify.State
		wantSubject string
	}{
		{"all backups write", "default-server check\n" + strings.Replace(servers, "server b", "default-server backup\nserver b", 1) +
			"server c 192.0.2.3:5432\n", `backups += "first"`, "", verify.Down, "clients reach"},
		{"the timeout is cut to the interval", "option httpchk\ntimeout check 10s\ndefault-server check on-marked-down shutdown-sessions\n" + servers,
			`(?s)interval += ("\w+").*?timeout += "\w+"`, "interval = $1\ntimeout = $1", verify.Slow, "connections to a"},
		{"the writer changes with each client", "stick-table type ip size 1\nstick on dst\ndefault-server check\n" + servers,
			`balance += "single"`, "", verify.Down, "clients reach"},
		{"the dialogue loses a step", "option tcp-check\ntcp-check send a\ntcp-check expect string b\ntcp-check send c\ntcp-check expect string d\n" +
			"default-server check\n" + servers, `(?s)step \{\s+send = "c".*?\}\s+\}`, "", verify.Down, "the check of a sends"},
		{"sessions outlive their server", "default-server check on-marked-down shutdown-sessions\n" + servers,
			`on_down += "close"`, "", verify.Down, "connections to a"},
		{"the check has no PROXY header", "option httpchk\ndefault-server check port 9200 send-proxy check-send-proxy\n" + servers,
			`proxy_header += true`, "", verify.Down, "the check of a sends"},
		{"the check has another port", "default-server check port 9200\n" + servers, `port += 9200`, "", verify.Down, "the check of a sends"},
		{"the check loses the role", redis + servers, `role += "primary"`, "", verify.Down, "the check of a sends"},
		{"the check loses the user", redis + servers, `user += "checker"`, "", verify.Down, "the check of a sends"},
		{"the check loses the body", "option httpchk\nhttp-check expect string synced\ndefault-server check\n" + servers,
			`body += "synced"`, "", verify.OtherRole, "clients reach"},
	}
	var drills []verify.Drill
	for i, f := range faults {
		pool := poolOf("backend db\n" + f.file)
		// The name of a backend follows its slot, so a comment marks it.
		write := pool.Write
		pool.Write = func(slot int, unit time.Duration) string {
			return strings.Replace(write(slot, unit), "\nserver", fmt.Sprint("\n# fault ", i, ".\nserver"), 1)
		}
		drills = append(drills, verify.Drill{Pool: pool, Changes: []verify.Change{{State: f.state}}})
		if !slices.ContainsFunc(verify.DrillsOf(pool, 100), func(d verify.Drill) bool { return d.Changes[0].State == f.state }) {
			t.Errorf("%s: --verify has no such drill", f.name)
		}
	}
	out := drill(t, drills, func(text string) string {
		blocks := strings.SplitAfter(text, "\n}\n")
		for n, block := range blocks {
			for i, f := range faults {
				if strings.Contains(block, fmt.Sprint("# fault ", i, ".")) {
					blocks[n] = regexp.MustCompile(f.from).ReplaceAllString(block, f.to)
				}
			}
		}
		return strings.Join(blocks, "")
	})
	for i, f := range faults {
		if !slices.ContainsFunc(out.Findings, func(o verify.Finding) bool { return o.Drill == i && o.Subject == f.wantSubject }) {
			t.Errorf("%s: no difference in %q among %+v", f.name, f.wantSubject, out.Findings)
		}
	}
}

func TestTheDrillsFindAnotherVersionOfPROXY(t *testing.T) {
	t.Parallel()
	pool := poolOf("listen l\nbind :80\nserver a 198.18.1.1:80 send-proxy-v2 check\n")
	if out := drill(t, verify.DrillsOf(pool, 1), strings.NewReplacer(`"v2"`, `"v1"`).Replace); len(out.Findings) == 0 {
		t.Error("got no finding")
	}
}
