package outcome

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func minute(n int) time.Time { return start.Add(time.Duration(n) * time.Minute) }

func TestWhatHasOneCauseIsOneIncident(t *testing.T) {
	part := func(node, site, cause, server string, at int) *Joined {
		return PartOf(node, Incident{Frontend: "web", Site: site, Began: minute(at), Last: minute(at + 1), Causes: Shares{cause: 1}, Addresses: []string{server}})
	}
	var got string
	for _, j := range Join([]*Joined{
		part("lb1", "shop", "no_server", "a:80", 0), part("lb2", "blog", "connect_refused", "a:81", 0),
		part("lb1", "wiki", "no_server", "b:80", 1),
		part("lb1", "shop", "status_5xx", "a:80", 5), part("lb1", "shop", "status_5xx", "a:80", 12),
	}) {
		got += fmt.Sprint(j.Places, j.Nodes, j.Last.Sub(j.Began), "; ")
	}
	if want := "[shop] [lb1] 1m0s; [wiki] [lb1] 1m0s; [blog shop] [lb1 lb2] 6m0s; "; got != want {
		t.Errorf("got %s", got)
	}
}

func TestAnIncidentIsNeitherHiddenNorReopenedByOtherSites(t *testing.T) {
	second := func(n int) time.Time { return start.Add(time.Duration(n) * time.Second) }
	counted := func(site, cause, server string, from, to int) Incident {
		return Incident{Frontend: "web", Site: site, Began: second(from), Last: second(to), Causes: Shares{cause: 1},
			Addresses: []string{server}, Backends: Shares{site: 1}}
	}
	alarm := func(code, subject string, from, to int, sites ...string) Incident {
		return Incident{Site: subject, Alarm: code, Unserved: code, Began: second(from), Last: second(to), Sites: sites}
	}
	for name, c := range map[string]struct {
		first, later Incident
		want         int
	}{
		"a repaired certificate":      {alarm("expired", "c1", 0, 60, "shop"), counted("blog", "status_5xx", "a:80", 152, 200), 2},
		"another site's certificate":  {alarm("expired", "c1", 0, 300, "shop"), counted("blog", "status_5xx", "a:80", 92, 200), 2},
		"the site's own certificate":  {alarm("expired", "c1", 0, 300, "shop"), counted("shop", "client_alert", "", 92, 200), 1},
		"an alarm of the node":        {alarm("disk", "lb1", 0, 300), counted("blog", "status_5xx", "a:80", 92, 200), 1},
		"such an alarm that is over":  {alarm("disk", "lb1", 0, 30), counted("blog", "status_5xx", "a:80", 92, 200), 2},
		"a later alarm of that kind":  {alarm("down", "shop", 0, 30, "shop"), alarm("down", "blog", 92, 200, "blog"), 2},
		"a later alarm of other kind": {alarm("expired", "c1", 0, 300, "shop"), alarm("down", "blog", 92, 200, "blog"), 2},
		"two sites at once":           {alarm("expired", "c1", 0, 300, "shop"), alarm("down", "blog", 5, 200, "blog"), 2},
		"another port of the host":    {counted("shop", "no_server", "a:80", 0, 30), counted("blog", "no_server", "a:81", 65, 99), 2},
		"a host that is still down":   {counted("shop", "no_server", "a:80", 0, 90), counted("blog", "no_server", "a:81", 65, 99), 1},
		"the same server again":       {counted("shop", "no_server", "a:80", 0, 30), counted("blog", "no_server", "a:80", 65, 99), 1},
		"another site's handshakes":   {counted("shop", "client_alert", "a:80", 0, 30), counted("blog", "client_alert", "b:80", 65, 99), 2},
	} {
		if got := Join([]*Joined{PartOf("lb1", c.first), PartOf("lb1", c.later)}); len(got) != c.want {
			t.Errorf("%s: got %d incidents, want %d", name, len(got), c.want)
		}
	}
}

func TestOnlyTheAbsenceOfAllHostsIsABlackout(t *testing.T) {
	first := []Gap{{To: minute(0), Why: Unborn}, {minute(1), minute(2), Crashed}, {minute(10), minute(20), Stopped}, {minute(30), minute(40), Unwritten}}
	second := []Gap{{To: minute(5), Why: Unborn}, {minute(15), minute(35), Stopped}}
	var got string
	for _, in := range Blackouts([][]Gap{first, second}) {
		got += fmt.Sprint(in.Began.Minute(), "-", in.Last.Minute(), " ", in.Explanation(), "; ")
	}
	if want := "1-2 an agent or its host had crashed; 15-20 the last agent was stopped; "; got != want {
		t.Errorf("got %s", got)
	}
}

func TestAnErrorKeepsItsWordsAndLosesItsSecrets(t *testing.T) {
	for text, want := range map[string]string{
		"x509: certificate has expired or is not yet valid: current time 2026-03-01T03:00:00Z is after": "",
		"UNAVAILABLE: can't reach db.internal:5432 (10.0.0.5:5432) within 1.5s over HTTP/2":             "",
		"UNIMPLEMENTED: Method not found! HTTP 400, want 200-399":                                       "",
		`password authentication failed for user "shop"`:                                                "",
		"read tcp 10.0.0.1:43122->10.0.0.5:5432: i/o timeout, as at [2001:db8::5]:5432: after 1m30s":    "",
		"452 4.3.1 [ERROR] status=503 from MySQL, OpenSSL or gRPC: java.io.IOException":                 "",
		"open /var/lib/app/data.db: not valid for *.example.com, web-01.eu-west-1.internal":             "",
		"pin=1234 sid=hunter /reset/hunter 123-45-6789 4111-111-111 fe80::1%<b> [a](b.example)":         "* * * * * * *",
		"dial postgres://shop:hunter@db/x password=hunter":                                              "dial * *",
		`password: hunter, api_key = hunter, token "hunter", Bearer hunter`:                             "password: * api_key = * token * Bearer *",
		"card 4111111111111111 of ann@example.com, xK9fQ2mZp7":                                          "card * of * *",
		"a\r\n\x1b[2J <!channel> `rm` b":                                                                "a * * * b",
		strings.Repeat("word ", 99):                                                                     strings.Repeat("word ", 39) + "*",
	} {
		if got := CleanDetail([]byte(text)); got != want && (want != "" || got != text) {
			t.Errorf("%q: got %q", text, got)
		}
	}
}

func TestAnExplanationHasTheErrorOrElseTheStatus(t *testing.T) {
	for want, c := range map[string]struct {
		cause  Cause
		status int
		detail string
	}{
		"got 4xx from their server (429)":                             {Status4xx, 429, ""},
		"got 5xx from their server (507)":                             {Status5xx, 507, ""},
		"were aborted by their server":                                {"server_closed", 200, ""},
		"hit a connection or TLS error at their server (expired 10s)": {"connect_error", 503, "expired %ds"},
	} {
		var in Incident
		for second := range 40 {
			var part Incident
			detail := strings.Replace(c.detail, "%d", fmt.Sprint(10+second), 1)
			part.add(witness{client: client(second), place: &Place{Status: c.status}, cause: c.cause, detail: detail, weight: 1})
			in.addCounts(&part)
		}
		if got := in.Explanation(); got != "100 % "+want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnIncidentHasNoMoreClientsThanFailures(t *testing.T) {
	for first := 0; first < 1000; first += 11 {
		in := Incident{Attempts: 11}
		for n := range 11 {
			in.add(witness{client: client(first + n), place: &Place{}, cause: Waiting, weight: 1})
		}
		var failed, attempts, clients int
		_, err := fmt.Sscanf(in.Extent(), "%d of %d attempts failed, for about %d clients", &failed, &attempts, &clients)
		if err != nil || clients > failed {
			t.Fatalf("%s: %v", in.Extent(), err)
		}
	}
}

func TestACrashSoonAfterTheOtherHostsReturnIsNoBlackout(t *testing.T) {
	gap := func(from, to int64, why GapReason) []Gap { return []Gap{{time.Unix(from, 0), time.Unix(to, 0), why}} }
	for i, c := range []struct {
		other, crash []Gap
		want         int
	}{
		{gap(100, 105, Stopped), gap(104, 300, Crashed), 0},
		{gap(100, 130, Stopped), gap(90, 300, Crashed), 0},
		{gap(10, 105, Crashed), gap(104, 300, Crashed), 0},
		{gap(100, 200, Stopped), gap(104, 300, Crashed), 1},
		{gap(100, 130, Stopped), gap(104, 110, Crashed), 1},
		{gap(100, 120, Crashed), gap(104, 125, Crashed), 1},
	} {
		for _, nodes := range [][][]Gap{{c.other, c.crash}, {c.crash, c.other}} {
			if got := Blackouts(nodes); len(got) != c.want {
				t.Errorf("case %d: got %+v, want %d", i, got, c.want)
			}
		}
	}
}

func TestOnlyFailedConnectionsJoinTheServicesOfAMachine(t *testing.T) {
	for cause, want := range map[string]int{"response_timeout": 2, "connect_timeout": 1, "connect_error": 1, "marked_down": 1, "no_server": 1} {
		var parts []*Joined
		for _, port := range []string{"25", "80"} {
			in := Incident{Frontend: port, Site: port, Causes: Shares{string(GaveUp): 9, cause: 1}, Affected: 10, Addresses: []string{"192.0.2.1:" + port}}
			parts = append(parts, PartOf("lb1", in))
		}
		if got := len(Join(parts)); got != want {
			t.Errorf("with %s: %d incidents, want %d", cause, got, want)
		}
	}
}
