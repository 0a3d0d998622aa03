package haproxy

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/watch"
)

const example = `
frontend "web" {
  bind    = "127.0.0.1"
  http    = 80
  backend = "shop"
}
frontend "web-2" {
  bind    = "127.0.0.1"
  http    = 81
  backend = "stats"
}
backend "shop" {
  check "tcp" {}
  server "a" { address = "192.0.2.1:80" }
  server "b" { address = "192.0.2.2:80" }
}
backend "stats" {
  haproxy "stats" { scope = "shop:prod" }
}
backend "metrics" {
  haproxy "metrics" {}
}
haproxy {
  socket "unix:SOCKET" { mode = "640" }
  frontends = { web-2 = "web" }
  backends  = { shop = "shop:prod" }
}
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func socketPath(t *testing.T) string {
	dir, err := os.MkdirTemp("", "s") // The path of a socket has to be short.
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return filepath.Join(dir, "admin.sock")
}

// running starts an adapter without a cluster, and waits until it has tried to open its socket.
func running(t *testing.T, path string) (*Adapter, *watch.Value[*config.Config]) {
	c, found := config.ParseFile("edge.hcl", []byte(strings.Replace(example, "SOCKET", path, 1)))
	if found.HasErrors() {
		t.Fatal(found)
	}
	a, served := New(), new(watch.Value[*config.Config])
	c, err := a.Fill(c, nil)
	must(t, err)
	served.Set(c)
	three := plan.Totals{Connections: 3, Ended: 2, Requests: 3}
	stats := engine.Stats{
		Frontends: []engine.FrontendStats{{Name: "web", Mode: config.HTTP, Totals: three}, {Name: "web-2", Mode: config.HTTP, Totals: three}},
		Backends: []engine.BackendStats{{Name: "stats"}, {Name: "shop", Totals: three,
			Servers: []engine.ServerStats{{Name: "a", Usable: true, Weight: 1, Totals: three}, {Name: "b", Weight: 1}}}},
	}
	verdicts := map[healthcheck.Key]healthcheck.Verdict{{Backend: "shop", Server: "b"}: {Why: "HTTP 503, want 200"}}
	var wg sync.WaitGroup
	t.Cleanup(a.Close)
	t.Cleanup(wg.Wait)
	wg.Go(func() {
		a.Run(t.Context(), Sources{Log: slog.New(slog.DiscardHandler), Served: served, Dashboard: func() string { return "https://lb1/" },
			Stats: func(func(string) bool) engine.Stats { return stats }, Verdicts: func() healthcheck.Verdicts { return healthcheck.VerdictsOf(verdicts) }})
	})
	a.closed.Wait(t.Context(), func(m map[string]error) bool { return m != nil })
	return a, served
}

func ask(t *testing.T, path, text string) string {
	c, err := net.Dial("unix", path)
	must(t, err)
	defer c.Close()
	io.WriteString(c, text)
	out, _ := io.ReadAll(c)
	return string(out)
}

func TestTheSocketAnswersInHAProxysWords(t *testing.T) {
	path := socketPath(t)
	running(t, path)
	for line, want := range map[string]string{
		"show stat":                       `\nweb,FRONTEND,,,2,,\d+,6,.*\nshop:prod,a,.*,UP,1,1,0,.*\nshop:prod,b,.*,DOWN,.*,HTTP 503; want 200,.*\nshop:prod,BACKEND,.*,UP,1,1,0,.*\n\n$`,
		"show stat shop:prod 4 2":         `^# pxname,.*\nshop:prod,b,.*\n\n$`,
		"show servers state shop:prod":    `\n3 shop:prod 1 a 192.0.2.1 2 0 1 1 .*\n3 shop:prod 2 b 192.0.2.2 0 `,
		"get weight #3/#1; get weight a":  `^1 \(initial 1\)\n\nRequire 'backend/server'.\n\n$`,
		"show info":                       `^Name: HAProxy\n`,
		"get weight shop/a":               `^No such backend.`,
		"get weight":                      `^Usage`,
		"disable server shop:prod/a":      `^Permission denied\n\n$`,
		"user; add acl a.lst 192.0.2.1":   `^\nPermission denied`,
		"add acl a.lst 192.0.2.1":         "skein cluster init",
		"show sess; show cli level":       "^Unknown command.*skein conn list.*\n\noperator\n",
		"prompt\nshow cli level\nquit":    `^\n> operator\n\n> $`,
		"POST / HTTP/1.1\n\nshow backend": `^$`,
		strings.Repeat("x", maxLine):      "longer than 64 KiB",
	} {
		if got := ask(t, path, line+"\n"); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%.40s: got %q, want %s", line, got, want)
		}
	}
}

// Zabbix marks an item as unsupported if its column is empty.
func TestTheCountersThatZabbixReadsAreFilled(t *testing.T) {
	path := socketPath(t)
	running(t, path)
	stat := ask(t, path, "show stat\n")
	for row, read := range map[string]string{
		"web,FRONTEND":      "scur slim ereq dreq bin bout",
		"shop:prod,BACKEND": "econ dresp eresp qcur wredis wretr stot weight act bck",
		"shop:prod,a":       "econ dresp eresp qcur wredis wretr stot weight act bck lbtot",
	} {
		values := strings.Split(stat[strings.Index(stat, row):], ",")
		for column := range strings.FieldsSeq(read) {
			if values[slices.Index(columns, column)] == "" {
				t.Errorf("%s has no %s", row, column)
			}
		}
	}
}

func TestTheStatisticsShowOnlyWhatTheirBackendPermits(t *testing.T) {
	_, served := running(t, socketPath(t))
	for _, c := range []struct{ backend, request, has, lacks string }{
		{"stats", "GET /haproxy?stats;csv;norefresh HTTP/1.0", "shop:prod,b,", "FRONTEND"},
		{"stats", "GET /;up;csv HTTP/1.0", "shop:prod,a,", "shop:prod,b,"},
		{"stats", "GET /;csv HTTP/1.0", "200 OK", "192.0.2.1"},
		{"stats", "GET / HTTP/1.0\r\nAccept: text/html", `href="https://lb1/"`, "192.0.2.1"},
		{"stats", "GET / HTTP/1.0", "Refresh: 10", "Frontend <"},
		{"stats", "GET /;norefresh HTTP/1.0", "HTTP 503, want 200", "Refresh"},
		{"stats", "POST / HTTP/1.0", " 405 ", "shop"},
		{"metrics", "GET / HTTP/1.0", `haproxy_frontend_sessions_total{proxy="web"} 6`, "max_sessions"},
		{"metrics", "GET /?scope=server HTTP/1.0", `haproxy_server_status{proxy="shop:prod",server="b",state="DOWN"} 1`, "frontend"},
	} {
		got := ask(t, served.Get().Backend(c.backend).Servers[0].Socket, c.request+"\r\n\r\n")
		if !strings.Contains(got, c.has) || strings.Contains(got, c.lacks) {
			t.Errorf("%s: want %q, and not %q, in\n%s", c.request, c.has, c.lacks, got)
		}
	}
}

// HAProxy still runs at first. At last the socket leaves the configuration, with its clients.
func TestASocketIsTakenOnlyWhenItIsFree(t *testing.T) {
	path := socketPath(t)
	other, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	must(t, err)
	other.SetUnlinkOnClose(false)
	a, served := running(t, path)
	if got := fmt.Sprint(a.Closed()); !strings.Contains(got, "another process") {
		t.Fatalf("got %s", got)
	}
	other.Close()
	a.closed.Wait(t.Context(), func(m map[string]error) bool { return len(m) == 0 })
	c, err := net.Dial("unix", path)
	must(t, err)
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Minute))
	io.WriteString(c, "prompt\n")
	_, err = io.ReadFull(c, make([]byte, len("\n> ")))
	must(t, err)
	served.Set(&config.Config{})
	if last, err := io.ReadAll(c); string(last) != closing {
		t.Errorf("got %q, %v; a script takes silence for success", last, err)
	}
}

func TestASocketGetsItsPermissionsAndReplacesNoFile(t *testing.T) {
	conf, want := config.HAProxySocket{Path: socketPath(t), Mode: 0o660}, owner{os.Geteuid(), os.Getegid()}
	if os.Chown(filepath.Dir(conf.Path), 4000, 4000) == nil {
		conf.User, conf.Group, want = "4001", "4002", owner{4001, 4002}
	}
	must(t, os.WriteFile(conf.Path, nil, 0o600))
	if _, err := listen(conf); err == nil {
		t.Fatal("a file was replaced")
	}
	must(t, os.Remove(conf.Path))
	s, err := listen(conf)
	must(t, err)
	defer s.listener.Close()
	info, err := os.Stat(conf.Path)
	must(t, err)
	left, _ := os.ReadDir(filepath.Dir(conf.Path))
	if info.Mode().Perm() != conf.Mode || ownerOf(info) != want || len(left) != 1 {
		t.Errorf("got %v of %v in %v", info.Mode(), ownerOf(info), left)
	}
}

func TestRatesAndTimesForgetOldRequests(t *testing.T) {
	var h recent
	var started time.Time
	for _, c := range []struct {
		at, spent                time.Duration
		requests, rate, response int64
	}{{10, 200, 2000, 200, 100}, {11, 220, 4000, 2000, 10}, {21, 220, 4000, 0, 10}} {
		r := &row{rowKey: rowKey{kind: serverRow}, counts: map[string]int64{"stot": c.requests}}
		r.times[plan.SpanResponse] = c.spent * time.Second
		h.add([]*row{r}, started.Add(c.at*time.Second), started, true)
		if r.counts["rate"] != c.rate || r.counts["rtime"] != c.response {
			t.Errorf("got %v, want %+v", r.counts, c)
		}
	}
}

// In an upgrade, the admin API ends while the engine still has clients.
func TestTheStatisticsOutlastTheSockets(t *testing.T) {
	first, served := running(t, socketPath(t))
	a := New()
	defer a.Close()
	c, err := a.Fill(served.Get(), nil)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	a.Run(ctx, first.from)
	if got := ask(t, c.Backend("stats").Servers[0].Socket, "GET /;csv HTTP/1.0\r\n\r\n"); !strings.Contains(got, "shop:prod,a,") {
		t.Errorf("got %q", got)
	}
}

// slowClient calls a function while it gets its response.
type slowClient struct {
	http.ResponseWriter
	meanwhile func()
}

func (c slowClient) Write(b []byte) (int, error) {
	c.meanwhile()
	return len(b), nil
}

func TestASlowClientKeepsOthersWaitingOnlyIfMemoryIsShort(t *testing.T) {
	a, _ := running(t, socketPath(t))
	for want, unsent := range []int64{0, maxUnsent} {
		a.unsent.Store(unsent)
		got := -1
		a.send(slowClient{meanwhile: func() { got = len(a.readers) }}, new(http.Request), func(w io.Writer, t *table) { writeCSV(w, t.rows) })
		if got != want || a.unsent.Load() != unsent {
			t.Errorf("with %d bytes unsent, it held %d places and left %d bytes", unsent, got, a.unsent.Load())
		}
	}
}

func TestAReplacedDirectoryIsNotUsed(t *testing.T) {
	dir, link := t.TempDir(), socketPath(t)
	must(t, os.Symlink(dir, link))
	for name, mode := range map[string]os.FileMode{link: 0o700, dir: 0o770} {
		must(t, os.Chmod(dir, mode))
		if f, err := openPrivate(name, owner{}); err == nil {
			f.Close()
			t.Errorf("%s with mode %v was opened", name, mode)
		}
	}
}
