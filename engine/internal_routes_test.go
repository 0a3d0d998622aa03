package engine_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/skeinlb/skein/engine"
)

// handingInside is a server that hands every request to /inside, where h responds.
func handingInside(t *testing.T, h http.HandlerFunc) net.Addr {
	return serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path == "/inside" {
			h(w, q)
		} else {
			w.Header().Set("X-Accel-Redirect", "/inside")
		}
	})
}

func insideRoute(lines string) string {
	return namedRoute("inside", inLines(`path = "/inside"; internal = true; backend = "b"; `+lines))
}

func TestAnInternalRouteHasTheValuesOfItsOwnRequest(t *testing.T) {
	t.Parallel()
	log := fmt.Sprintf(`log {; to = %q; fields = { id = "${request_id}" }; }; `, filepath.Join(t.TempDir(), "log"))
	for _, top := range []string{"", inLines(log)} {
		heard, release := make(chan string, 1), make(chan struct{})
		origin := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Path == "/" && q.Header.Get("X-Other") == "" {
				heard <- q.Header.Get("X-Who")
				<-release
				w.Header().Set("X-Accel-Redirect", "/inside")
			}
			_, _ = io.WriteString(w, q.Header.Get("X-Who"))
		})
		r := start(t, engine.Options{}, func(port int) string {
			return with(httpFrontend(port, "", origin), top, insideRoute("")+`request_headers { set = { X-Who = "${client} ${request_id}" } }`)
		})
		response := r.beginGet()
		want := <-heard
		r.asked("127.0.0.3", "X-Other: 1\r\n")
		close(release)
		if _, got := answer(t, response, "GET"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnInternalRouteKeepsTheTraceAndTheClaimsOfATrustedProxy(t *testing.T) {
	t.Parallel()
	origin := handingInside(t, func(w http.ResponseWriter, q *http.Request) {
		fmt.Fprintf(w, "%.35s %s", q.Header.Get("Traceparent"), q.Header.Get("X-Forwarded-Host"))
	})
	traces, _ := tracing(t, "0%")
	r := start(t, engine.Options{}, func(port int) string {
		return with(httpFrontend(port, "", origin), traces, insideRoute("")+`trusted = "cdn"`) + `list "cdn" { cidrs = "127.0.0.1" }`
	})
	for from, host := range map[string]string{"127.0.0.1": "shop", "127.0.0.2": ""} {
		if got := r.asked(from, "Traceparent: "+caller+"00\r\nX-Forwarded-Host: shop\r\n"); got != caller[:35]+" "+host {
			t.Errorf("from %s: got %q", from, got)
		}
	}
}

func TestALimitOnUploadsLeavesAnInternalRouteItsBandwidth(t *testing.T) {
	t.Parallel()
	origin := handingInside(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, pattern(slowSize)) })
	r := start(t, engine.Options{}, func(port int) string {
		return inFrontend(routed(port, `bandwidth { request = "1MB/s" }`, "", origin), insideRoute(slow))
	})
	began := time.Now()
	if _, body := r.get(""); len(body) != slowSize || time.Since(began) < slowTime {
		t.Errorf("got %d bytes in %v", len(body), time.Since(began))
	}
}

// Over HTTP/2 and HTTP/3, the end of the stream can come after the server has responded.
func TestAnInternalRouteNeedsOnlyTheAnnouncedBytesOfABody(t *testing.T) {
	t.Parallel()
	ended := make(chan struct{})
	origin := handingInside(t, func(w http.ResponseWriter, _ *http.Request) {
		http.NewResponseController(w).Flush()
		<-ended
		fmt.Fprint(w, "file")
	})
	r := start(t, engine.Options{}, func(port int) string { return with(httpFrontend(port, "", origin), "", insideRoute("")) })
	f := r.dialFrames(1 << 16)
	id := f.open("POST", "/", "content-length", "2")
	_ = f.WriteData(id, false, []byte("ab"))
	if status := nextFrame[*http2.MetaHeadersFrame](f).PseudoValue("status"); status != "200" {
		t.Fatalf("got %s", status)
	}
	_ = f.WriteData(id, true, nil)
	f.sync()
	close(ended)
	if got := f.body(); got != "file" {
		t.Errorf("got %q", got)
	}
}

func TestAnInternalRouteHasOnlyTheUserWhoHasLoggedIn(t *testing.T) {
	t.Parallel()
	origin := handingInside(t, func(w http.ResponseWriter, q *http.Request) { _, _ = io.WriteString(w, "user "+q.Header.Get("X-Who")) })
	for _, c := range []struct{ frontend, route, login, want string }{
		{`auth = "staff"`, `auth = "none"`, "Basic YmVuOndyb25n", "user "},
		{"", `auth = "staff"`, staffLogin, "user ben"},
	} {
		r := start(t, engine.Options{}, func(port int) string {
			routes := insideRoute("") + namedRoute("first", inLines(`path = "/"; backend = "b"; `+c.route))
			return with(httpFrontend(port, "", origin), staff, routes+c.frontend+"\n"+`request_headers { set = { X-Who = "${user}" } }`)
		})
		if got := r.asked("127.0.0.1", "Authorization: "+c.login+"\r\n"); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestTheHeadersOfAnInternalRouteAreNotForItsRefusal(t *testing.T) {
	t.Parallel()
	r := start(t, engine.Options{}, func(port int) string {
		rule := inLines(`rule "/*" {; response_headers { set = { X-All = "1" } }; }`)
		return with(httpFrontend(port, "", dead(t)), "", insideRoute(`response_headers { set = { X-Key = "1" } }`)+rule)
	})
	if p, _, _ := fetch(t, http.DefaultClient, r, "GET", "/inside"); p.Header.Get("X-Key") != "" || p.Header.Get("X-All") == "" {
		t.Errorf("got %s with %v", p.Status, p.Header)
	}
}
