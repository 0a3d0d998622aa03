package discovery

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/sources/follow"
	"github.com/skeinlb/skein/internal/testkit/dnstest"
)

// followed is a Follower with one block, whose name is "s".
type followed struct {
	*Follower
	t      *testing.T
	ctx    context.Context
	config *config.Config
	end    func()
}

func following(t *testing.T, dir string) *followed {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	f := &followed{Follower: New(slog.New(slog.DiscardHandler), dir), t: t, ctx: ctx}
	f.silence = time.Hour
	done := make(chan struct{})
	go func() { defer close(done); f.Run(ctx) }()
	f.end = func() { cancel(); <-done }
	t.Cleanup(f.end)
	return f
}

// set puts a configuration in force, whose block has these lines. top goes before its backend.
func (f *followed) set(top, format string, args ...any) *followed {
	f.t.Helper()
	c, diags := config.Parse("t.hcl", fmt.Appendf(nil, "%s\nbackend \"b\" {\nservers \"s\" {\n%s\n}\n}\n", top, fmt.Sprintf(format, args...)))
	if c == nil {
		f.t.Fatal(diags)
	}
	f.config = c
	f.Set(c)
	f.InForce(c)
	return f
}

func (f *followed) block() *config.Server { return f.config.Backends[0].Servers[0] }

// servers returns the servers as "address*weight", with the reason of a drain.
func (f *followed) servers() string {
	var all []string
	for _, s := range f.Fill(f.config).Backends[0].Servers {
		if !s.Lost() {
			all = append(all, strings.TrimSpace(fmt.Sprintf("%v*%d %s", s.Address, s.Weight, s.Draining)))
		}
	}
	return strings.Join(all, ", ")
}

// await waits until the source has these servers, and a problem with that text or none.
func (f *followed) await(servers, problem string) {
	f.t.Helper()
	f.mu.Lock()
	d := f.feeds[*f.block().Source]
	f.mu.Unlock()
	s, err := d.State().Wait(f.ctx, func(s follow.State[serverList]) bool {
		return f.servers() == servers && strings.Contains(fmt.Sprint(s.Problem), problem) && (s.Problem == nil) == (problem == "")
	})
	if err != nil {
		f.t.Fatalf("got %q with the problem %q, want %q with %q", f.servers(), s.Problem, servers, problem)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// script is a server whose answers the test gives one by one.
type script struct {
	*httptest.Server
	t     *testing.T
	calls chan call
}

type call struct {
	http.ResponseWriter
	request *http.Request
	done    chan struct{}
}

func newScript(t *testing.T) *script {
	s := &script{t: t, calls: make(chan call)}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := call{w, r, make(chan struct{})}
		select {
		case s.calls <- c:
			select {
			case <-c.done:
			case <-t.Context().Done():
			}
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(s.Close)
	return s
}

// next returns the next request, whose URL and token must have the given parts.
func (s *script) next(parts ...string) call {
	s.t.Helper()
	select {
	case c := <-s.calls:
		got := c.request.URL.String() + " " + c.request.Header.Get("Authorization")
		for _, part := range parts {
			if !strings.Contains(got, part) {
				s.t.Errorf("the request %q lacks %q", got, part)
			}
		}
		return c
	case <-time.After(time.Minute):
		s.t.Fatalf("no request with %q", parts)
		panic("unreachable")
	}
}

func (c call) send(text string) call {
	fmt.Fprintln(c, text)
	c.ResponseWriter.(http.Flusher).Flush()
	return c
}

func (c call) answer(status int, text string, header ...string) {
	for i := 0; i < len(header); i += 2 {
		c.Header().Set(header[i], header[i+1])
	}
	c.WriteHeader(status)
	fmt.Fprint(c, text)
	close(c.done)
}

// begin is set for a source that the test has yet to answer.
func (f *followed) begin(format string, args ...any) *followed {
	c, diags := config.Parse("t.hcl", fmt.Appendf(nil, "backend \"b\" {\nservers \"s\" {\n%s\n}\n}\n", fmt.Sprintf(format, args...)))
	if f.config = c; c == nil {
		f.t.Fatal(diags)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.feeds[*f.block().Source] = f.start(*f.block().Source, c.Resolver)
	return f
}

const one = "198.18.0.1:80*1"

func TestBrokenFileChangesNothing(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s.json")
	write(t, path, `[{"targets": ["198.18.0.1:80", "198.18.0.1:80"]}]`)
	f := following(t, "").set("", "file = %q", path)
	if got := f.servers(); got != one {
		t.Fatalf("Set has returned with %q", got)
	}
	write(t, path, "[\n{\"targets\": [\"198.18.0.2:80\"")
	f.await(one, "line 2: unexpected end")
	os.Remove(path)
	f.await(one, "no such file")
	write(t, path, `[{"targets": ["198.18.0.1:81"], "labels": {"weight": "1000"}}, {"targets": ["[2001:2::1]:80"], "labels": {"weight": "250", "zone": "a"}},
		{"targets": ["198.18.0.3:80"], "labels": {"drain": "true"}}]`)
	f.await("198.18.0.1:81*256, 198.18.0.3:80*0 its source has the label drain, [2001:2::1]:80*64", "")
	write(t, path, "[]")
	f.await("", "")
	if why, _ := f.Why(f.block()); !strings.HasSuffix(why, "its list has no target") {
		t.Errorf("the reason is %q", why)
	}
}

// YAML needs several times the memory of JSON, so a small node refuses the same list only in YAML.
func TestYAMLThatIsTooLargeForTheBudgetIsRefused(t *testing.T) {
	const small, large = 100_000, 1 << 20
	text := "[" + strings.Repeat(`{"targets": ["198.18.0.1:80"]},`, 200) + `{"targets": []}]`
	for _, c := range []struct {
		name   string
		budget int64
		want   string
	}{
		{"s.yml", small, "too large for this node's memory"},
		{"s.yml", large, "accepted"},
		{"s.json", small, "accepted"},
	} {
		path := filepath.Join(t.TempDir(), c.name)
		write(t, path, text)
		ctx, stop := context.WithCancelCause(t.Context())
		source := file{path, &Follower{Budget: func() int64 { return c.budget }}}
		stop(source.watch(ctx, func(listing) { stop(errors.New("accepted")) }))
		if got := context.Cause(ctx); !strings.Contains(got.Error(), c.want) {
			t.Errorf("%s with %d bytes: got %q, want %q", c.name, c.budget, got, c.want)
		}
	}
}

func TestBadTargetsAreRefusedAsAWhole(t *testing.T) {
	for text, want := range map[string]string{
		"":     "it is empty",
		"null": "it is not a list", `{"error": "x"}`: "it is not a list", `[{"hosts": []}]`: "group 1 has no targets",
		`[{"targets": ["198.18.0.1"]}]`: "not an address with a port", `[{"targets": ["198.18.0.1:0"]}]`: "no valid port",
		`[{"targets": ["198.18.0.999:80"]}]`: "not the address of a server", `[{"targets": ["0.0.0.0:80"]}]`: "not the address of a server",
		`[{"targets": ["a b:80"]}]`: "not the address of a server", `[{"targets": [], "labels": {"weight": "-1"}}]`: "the weight",
		`[{"targets": [], "labels": {"drain": "yes"}}]`: "not true or false",
	} {
		path := filepath.Join(t.TempDir(), "s.json")
		write(t, path, text)
		if err := (file{path, &Follower{}}).watch(t.Context(), func(listing) { t.Fatalf("%s is accepted", text) }); !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %q, want %q", text, err, want)
		}
	}
}

func TestLastServersSurviveARestartAndANewToken(t *testing.T) {
	t.Parallel()
	source := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer good" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, `[{"targets": ["198.18.0.1:80"]}]`)
	}))
	source.Listener.Close()
	var err error
	if source.Listener, err = lab.ListenLoopback(); err != nil {
		t.Fatal(err)
	}
	source.Start()
	defer source.Close()
	const block = "url = %q\ntoken = %q"
	dir := t.TempDir()
	f := following(t, dir).set("", block, source.URL, "good")
	f.set("", block, source.URL, "bad").await(one, "HTTP 403")
	f.end()
	source.Close()
	f = following(t, dir).set("", block, source.URL, "good")
	f.await(one, "connection refused")
	empty := filepath.Join(t.TempDir(), "empty.json")
	write(t, empty, "[]")
	f.set("", "file = %q", empty).await("", "")
	f.Set(&config.Config{})
	f.InForce(&config.Config{})
	f.end()
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("%v is left of a source that is gone", left)
	}
}

func TestMistypedSourceTakesNoServerAway(t *testing.T) {
	t.Parallel()
	good, mistyped := filepath.Join(t.TempDir(), "shop.json"), filepath.Join(t.TempDir(), "shpo.json")
	write(t, good, `[{"targets": ["198.18.0.1:80"]}]`)
	dir := t.TempDir()
	f := following(t, dir).set("", "file = %q", good)
	f.await(one, "")
	f.InForce(f.config)
	f.set("", "file = %q", mistyped).await(one, "no such file")
	f.end()
	f = following(t, dir).set("", "file = %q", mistyped)
	f.await(one, "no such file")
	before := f.Changes().Get()
	write(t, mistyped, "[]")
	f.await("", "")
	if _, err := f.Changes().Wait(f.ctx, func(n uint64) bool { return n > before }); err != nil {
		t.Error("the end of the former members is no change")
	}
}

// A source publishes at the start of a turn, and its reader may have more servers than it has.
func TestTurnsOfAllLengthsBeginTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sizes := []int{0, 700, 2000, 5000, limits.DiscoveredServers}
		for range 20 {
			time.Sleep(137 * time.Millisecond)
			longest := NextTurn(sizes[len(sizes)-1])
			if wait := time.Until(longest); wait <= 0 || wait > 750*time.Millisecond {
				t.Fatalf("the next turn begins in %v", wait)
			}
			time.Sleep(time.Until(longest) - time.Millisecond)
			for _, n := range sizes {
				if next := NextTurn(n); !next.Equal(longest) {
					t.Fatalf("the turn of %d servers begins %v after the longest", n, next.Sub(longest))
				}
			}
		}
	})
}

func TestURLIsAskedAgainWithItsETagAndTheNewestToken(t *testing.T) {
	t.Parallel()
	s, token := newScript(t), filepath.Join(t.TempDir(), "token")
	write(t, token, "first\n")
	f := following(t, "").begin("url = \"%s/list\"\ninterval = \"200ms\"\ntoken_file = %q", s.URL, token)
	c := s.next("/list", "Bearer first")
	write(t, token, "second\n")
	c.answer(200, `[{"targets": ["198.18.0.1:80"]}]`, "ETag", `"v1"`)
	if c = s.next("Bearer second"); c.request.Header.Get("If-None-Match") != `"v1"` {
		t.Errorf("the request has %v", c.request.Header)
	}
	c.answer(304, "")
	s.next().answer(302, "", "Location", s.URL+"/elsewhere")
	s.next("/elsewhere", "Bearer second").answer(500, "")
	f.await(one, "HTTP 500")
	s.next("/list").answer(200, `[{"targets": ["198.18.0.2:80"]}]`)
	f.await("198.18.0.2:80*1", "")
}

func TestNamesInAYAMLFileAreResolved(t *testing.T) {
	t.Parallel()
	dns, path := dnstest.Start(t), filepath.Join(t.TempDir(), "s.yml")
	dns.Host("web.example.com", "198.18.0.1")
	write(t, path, "- targets: [web.example.com:80, gone.example.com:80]\n  labels:\n    weight: 3\n")
	f := following(t, "").set(fmt.Sprintf("resolver { servers = %q }", dns.Addr), "file = %q\nweight = 2", path)
	f.await("198.18.0.1:80*6", "")
	if s := f.Fill(f.config).Backends[0].Servers[0]; s.Host != "web.example.com" || s.Name != config.MemberName("s", netip.MustParseAddrPort("198.18.0.1:80"), true) {
		t.Errorf("the server is %+v", s)
	}
}

func TestListBeyondTheLimitIsAFailure(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s.json")
	list := func(n int) string {
		return `[{"targets": ["198.18.0.1:80"` + strings.Repeat(`,"198.18.0.1:80"`, n-1) + "]}]"
	}
	write(t, path, list(limits.DiscoveredServers))
	f := following(t, "").set("", "file = %q", path)
	f.await(one, "")
	write(t, path, list(limits.DiscoveredServers+1))
	f.await(one, "it lists 50001 servers")
}

func TestSourceIsVerifiedAndGetsTheClientCertificate(t *testing.T) {
	t.Parallel()
	source := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `[{"targets": ["198.18.0.1:80"]}]`)
	}))
	source.TLS, source.Config.ErrorLog = &tls.Config{ClientAuth: tls.RequireAnyClientCert}, log.New(io.Discard, "", 0)
	source.StartTLS()
	defer source.Close()
	f := following(t, "").set("", "url = %q", source.URL)
	f.await("", "unknown authority")
	ca := filepath.Join(t.TempDir(), "ca.crt")
	write(t, ca, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: source.Certificate().Raw})))
	f.set("", "url = %q\nca_file = %q\ncertificate = \"own\"", source.URL, ca).await("", `there is no certificate "own"`)
	f.SetCertificates(map[string][]tls.Certificate{"own": source.TLS.Certificates})
	f.await(one, "")
}
