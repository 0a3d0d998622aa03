package engine_test

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
)

func TestRawPathIsThePathAsItWasSent(t *testing.T) {
	t.Parallel()
	probeEveryVersion(t, `
		route "odd" {
			when = matches(raw_path, "//|%41") || raw_path == "/a/./b"
			`+denied+`
		}
		route "open" { backend = "b" }`, "", targetEcho(t), []probe{
		{"/a/b?to=//x", nil, "200"},
		{"/A", nil, "200"},
		{"/%41", nil, "403"},
		{"/a//b", nil, "403"},
		{"/a/./b", nil, "403"},
	})
}

func TestATrustedProxyNamesTheClientInTheChosenHeader(t *testing.T) {
	t.Parallel()
	lines := `
		trusted       = "proxies"
		client_header = "X-Real-IP"
		route "who" {
			respond {
				status = 200
				body   = "${client}."
			}
		}`
	named := []string{"X-Real-IP", "198.18.0.1, 198.18.0.2", "X-Forwarded-For", "198.18.0.3"}
	probeEveryVersion(t, lines, `list "proxies" { cidrs = ["127.0.0.0/8"] }`, targetEcho(t), []probe{
		{"/", named, "200 198.18.0.2."},
		{"/", named[2:], "200 127.0.0.1."},
		{"/", []string{"X-Real-IP", "nobody"}, "200 127.0.0.1."},
	})
	probeEveryVersion(t, lines, `list "proxies" { cidrs = ["198.18.0.0/15"] }`, targetEcho(t), []probe{
		{"/", named, "200 127.0.0.1."},
	})
}

func TestAResponseShowsItsPageOnlyIfItAsks(t *testing.T) {
	t.Parallel()
	probeEveryVersion(t, `
		page {
			status = 403
			body   = "staff only"
		}
		route "paged" {
			path = "/paged"
			respond {
				status = 403
				page   = true
			}
		}
		route "own" {
			respond {
				status = 403
				body   = "no"
			}
		}`, "", targetEcho(t), []probe{
		{"/paged", nil, "403 staff only"},
		{"/", nil, "403 no"},
	})
}

func TestARouteHasItsOwnBodyLimitAndHeadersForErrors(t *testing.T) {
	t.Parallel()
	server := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		io.Copy(io.Discard, q.Body)
		if status, err := strconv.Atoi(q.URL.RawQuery); err == nil {
			w.WriteHeader(status)
		}
	})
	limited := func(name, size string) string {
		return fmt.Sprintf("route %q {\npath = \"/%[1]s\"\nmax_body = %s\nbackend = \"b\"\n}\n", name, size)
	}
	lines := limited("small", `"10B"`) + limited("any", "0") + `
		http3    = true
		max_body = "100B"
		response_headers {
			set           = { X-Good = "${host}", X-Always = "1" }
			not_on_errors = "x-good"
		}
		route "gone" {
			path = "/gone"
			respond { status = 410 }
		}
		route "rest" { backend = "b" }`
	r := startTLS(t, engine.Options{}, "https", "", server)
	if err := r.e.Apply(parseWarned(t, frontendTLS("https", r.port(), lines, server))); err != nil {
		t.Fatal(err)
	}
	for _, c := range everyVersion(t, r) {
		for _, tc := range []struct {
			target       string
			size, status int
		}{{"/small", 10, 200}, {"/small", 11, 413}, {"/", 100, 200}, {"/", 101, 413}, {"/any", 5000, 200}, {"/?404", 1, 404}, {"/gone", 0, 410}} {
			body := strings.Repeat("x", tc.size)
			for _, from := range []io.Reader{strings.NewReader(body), io.MultiReader(strings.NewReader(body))} {
				p, err := c.Do(request(t, "PUT", "https://"+r.addr+tc.target, from))
				if err != nil {
					t.Fatal(err)
				}
				p.Body.Close()
				good, always := p.Header.Get("X-Good") != "", p.Header.Get("X-Always") != ""
				if p.StatusCode != tc.status || good != (tc.status == 200) || always != (tc.status != 413) {
					t.Errorf("%s %+v: got %s with %v", p.Proto, tc, p.Status, p.Header)
				}
			}
		}
	}
}

func TestAnEmptyValueIsPresent(t *testing.T) {
	t.Parallel()
	probeEveryVersion(t, `
		route "debug" {
			when = present(header["x-debug"]) || present(cookie["debug"]) || present(query["debug"])
			`+denied+`
		}
		route "open" { backend = "b" }`, "", targetEcho(t), []probe{
		{"/?debugger", []string{"Cookie", "a=debug"}, "200"},
		{"/?debug", nil, "403"},
		{"/?debug=", nil, "403"},
		{"/", []string{"X-Debug", ""}, "403"},
		{"/", []string{"X_Debug", ""}, "403"},
		{"/", []string{"Cookie", "debug="}, "403"},
	})
}
