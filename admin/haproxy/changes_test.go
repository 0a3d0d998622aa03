package haproxy

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/watch"
)

const changeable = `
frontend "f" {
  bind = "127.0.0.1"
  tcp  = 443
  route "r" {
    sni     = "*"
    backend = map("m")
  }
}
map "m" {
  key     = sni
  entries = { "a.test" = "b" }
}
backend "b" {
  server "t" { address = "192.0.2.2:80" }
  server "s" {
    address = "192.0.2.1:80"
    weight  = 0
  }
}
haproxy {
  socket "unix:%s" { level = "admin" }
  disabled = { "b/s" = 10 }
}
`

// recordingAPI keeps the changes that it is asked for, and the weight of one server.
type recordingAPI struct {
	mu      sync.Mutex
	changes string
	set     []engine.ServerAdmin
	server  engine.ServerStats
}

func (a *recordingAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	body, _ := io.ReadAll(r.Body)
	a.changes += string(body)
	var req document.ServerRequest
	if json.Unmarshal(body, &req) == nil && req.Weight != nil {
		a.server.Weight, a.set = max(*req.Weight, 0), []engine.ServerAdmin{{Backend: "b", Server: "s", Weight: *req.Weight}}
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"servers": [{"admin": "enabled", "weight": %d}], "keys": [{"key": "a.test", "backend": "b"}, {"key": "*.c.test", "backend": "b"}]}`, a.server.Weight)
}

func (a *recordingAPI) stats(func(string) bool) engine.Stats {
	a.mu.Lock()
	defer a.mu.Unlock()
	return engine.Stats{Backends: []engine.BackendStats{{Name: "b", Servers: []engine.ServerStats{a.server}}}}
}

func (a *recordingAPI) admins() []engine.ServerAdmin {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.set
}

func TestCommandsChangeWhatTheyName(t *testing.T) {
	path := socketPath(t)
	c, found := config.ParseFile("edge.hcl", fmt.Appendf(nil, changeable, path))
	if found.HasErrors() {
		t.Fatal(found)
	}
	for _, match := range []string{"str", "end", "dom"} {
		c.HAProxy.Maps = append(c.HAProxy.Maps, config.HAProxyFile{Name: "m", File: match, Match: match})
	}
	a, api, served := New(), &recordingAPI{server: engine.ServerStats{Name: "s"}}, new(watch.Value[*config.Config])
	served.Set(c)
	var wg sync.WaitGroup
	t.Cleanup(a.Close)
	t.Cleanup(wg.Wait)
	wg.Go(func() {
		a.Run(t.Context(), Sources{Log: slog.New(slog.DiscardHandler), Served: served, Stats: api.stats, Admins: api.admins,
			Verdicts: func() healthcheck.Verdicts { return healthcheck.Verdicts{} },
			ServeAPI: func(ctx context.Context, l net.Listener) error {
				context.AfterFunc(ctx, func() { _ = l.Close() })
				return http.Serve(l, api)
			}})
	})
	_, _ = a.closed.Wait(t.Context(), func(m map[string]error) bool { return m != nil })
	for line, want := range map[string]string{
		"enable server b/s; set weight b/s 0; set weight b/s 100%": `\],"weight":10}$`,
		"del map str A.test":                               `"clear":\["a.test"\]`,
		"add map str A.test other":                         `^$`,
		"get map end W.C.test":                             `found=yes`,
		"del map end a.test":                               `"clear":\["a.test"\]`,
		"clear map dom":                                    `"\*.c.test"`,
		"add map str x.test b; add map str <<\ny.test b\n": `(?s)x.test.*y.test`,
		"show stat":                                        `,tcp,`,
	} {
		got := ask(t, path, line+"\n")
		api.mu.Lock()
		got, api.changes = strings.TrimSpace(got+api.changes), ""
		api.mu.Unlock()
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%q: got %q, want %s", line, got, want)
		}
	}
}

func TestNoMaintHidesAServerWhoseNameDoesNotResolve(t *testing.T) {
	lost := &row{rowKey: rowKey{kind: serverRow}, status: maint + " (resolution)"}
	if len(selected([]*row{lost}, []string{"no-maint"}, true)) > 0 {
		t.Error("it is shown")
	}
}
