package admission_test

import (
	"net/netip"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/proto/h1"
	"github.com/skeinlb/skein/internal/testkit/race"
)

const site = `
list "proxies" { cidrs = ["198.51.100.9"] }
frontend "f" {
  bind         = "192.0.2.10"
  http         = 80
  https        = 443
  redirect     = "https"
  certificates = "shop"
  trusted      = "proxies"
  max_body     = "1KiB"
  request_headers { set = { X-User = "${user}" } }
  route "env" {
    path = "/.env"
    drop = "reset"
  }
  route "scripts" {
    when = matches(path, "^/up/.*[.]php$")
    respond { status = 403 }
  }
  route "office" {
    when    = in_cidr(client, ["203.0.113.0/24"])
    backend = "web"
  }
  backend = "web"
}
backend "web" {
  server "s1" { address = "198.51.100.21:80" }
}`

func TestEveryVerdictHasItsReasonAndAllocatesNothing(t *testing.T) {
	c, diags := config.Parse("test.hcl", []byte(site))
	if c == nil {
		t.Fatal(diags)
	}
	p, err := plan.Compile(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	var challenges plan.Challenges
	if err := challenges.Set(map[string]string{"token": "proof"}); err != nil {
		t.Fatal(err)
	}
	type verdict struct {
		reason admission.Reason
		route  string
		status int
	}
	for _, c := range []struct {
		target, headers string
		tls             bool
		want            verdict
	}{
		{"/", "X-User: root\r\n", true, verdict{admission.Routed, "default", 0}},
		{"/", "", false, verdict{admission.NeedsTLS, "https", 308}},
		{"/", "X-Forwarded-Proto: https\r\nX-Forwarded-For: 203.0.113.5\r\n", false, verdict{admission.Routed, "office", 0}},
		{plan.ChallengePath + "token", "", false, verdict{admission.Challenge, "acme", 200}},
		{"/.env", "", true, verdict{admission.Dropped, "env", 0}},
		{"/up//a.php/x%2Fy", "", true, verdict{admission.Routed, "scripts", 403}},
		{"/", "Content-Length: 2000\r\n", true, verdict{admission.BodyTooLarge, "default", 413}},
	} {
		text := []byte("POST " + c.target + " HTTP/1.1\r\nHost: example.com\r\n" + c.headers + "\r\n")
		conn := &admission.Connection{Peer: netip.MustParseAddr("198.51.100.9"), Port: 80, TLS: c.tls, Challenges: &challenges}
		var q h1.Request
		var v admission.Verdict
		allocations := testing.AllocsPerRun(10, func() {
			q.Parse(text, h1.Limits{})
			admission.Decide(p.Frontends[0], conn, &q, &v)
		})
		if got := (verdict{v.Reason, v.Action.Name, v.Status}); got != c.want || q.Header("x-user") != nil {
			t.Errorf("%s %q: got %+v and X-User %q, want %+v", c.target, c.headers, got, q.Header("x-user"), c.want)
		}
		if allocations > 0 && !race.Enabled {
			t.Errorf("%s %q: %v allocations", c.target, c.headers, allocations)
		}
	}
}
