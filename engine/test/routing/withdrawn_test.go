package routing_test

import (
	"bufio"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go/http3"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// The password of both hashes is "password".
const (
	oneHash     = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="
	anotherHash = "$apr1$saltsalt$yAAkm4libquA.ZWLHbSBq/"
)

// endless answers /events with a stream that lasts until its client leaves, and /chat with a tunnel.
func endless(t *testing.T) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/events" {
			kit.SocketHandler(t)(w, q)
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		w.(http.Flusher).Flush()
		<-q.Context().Done()
	}
}

// reviewed runs change, and returns when the loops have ended what it has withdrawn.
func reviewed(t *testing.T, e *engine.Engine, change func()) {
	t.Helper()
	change()
	e.Withdraw(e.Withdrawn(e.Accesses()))
	e.Accesses() // A loop runs this after what it was told before.
}

// Each row opens a WebSocket and a stream of events in each version of HTTP, and makes one change.
func TestLongRequestsEndWhenTheirClientIsShutOut(t *testing.T) {
	users := func(lines string) string { return fmt.Sprintf("userlist \"staff\" { users = %q }\n", lines) }
	token := func(key, more string) string {
		return fmt.Sprintf("jwt \"api\" {\nissuer = \"id\"\naudience = \"shop\"\nalgorithms = \"HS256\"\nkey = %q\n%s\n}\n", key, more)
	}
	rule := func(lines string) string { return "rule \"r\" {\n" + lines + "\n}\n" }
	refuse := func(when string, status int) string {
		return kit.NamedRoute("r", fmt.Sprintf("when = %s\nrespond { status = %d }", when, status))
	}
	const (
		staff, api, proxy = "auth = \"staff\"\n", "auth = \"api\"\n", "trusted = \"proxy\"\n"
		proxies           = "list \"proxy\" { cidrs = [\"127.0.0.1\"] }\n"
		both              = "ann:" + oneHash + "\nbob:" + oneHash
	)
	bob, bearer := []string{"Authorization", "Basic Ym9iOnBhc3N3b3Jk"}, bearerOf(`"sub":"bob"`)
	proxied := []string{"X-Forwarded-For", "203.0.113.7"}
	type text struct{ front, top string }
	for name, c := range map[string]struct {
		before, after text
		ban           string
		fields        []string
		ends          bool
	}{
		"a deleted user":         {text{staff, users(both)}, text{staff, users("ann:" + oneHash)}, "", bob, true},
		"another user":           {text{staff, users(both)}, text{staff, users("bob:" + oneHash)}, "", bob, false},
		"a new hash":             {text{staff, users(both)}, text{staff, users("bob:" + anotherHash)}, "", bob, false},
		"no more login":          {text{staff, users(both)}, text{}, "", bob, false},
		"a removed address":      {text{front: rule(`allow = "127.0.0.1"`)}, text{front: rule(`allow = "127.0.0.2"`)}, "", nil, true},
		"a further address":      {text{front: rule(`allow = "127.0.0.1"`)}, text{front: rule(`allow = "127.0.0.0/8"`)}, "", nil, false},
		"a refusing route":       {text{front: refuse(`client == "127.0.0.2"`, 403)}, text{front: refuse(`client == "127.0.0.1"`, 403)}, "", nil, true},
		"maintenance":            {text{staff, users(both)}, text{staff + refuse(`client != "127.0.0.2"`, 503), users(both)}, "", bob, false},
		"maintenance for others": {text{staff, users(both)}, text{staff + refuse(`client != "127.0.0.2"`, 503), users("ann:" + oneHash)}, "", bob, false},
		"an unknown cipher":      {text{staff, users(both)}, text{staff + refuse(`tls.version != "TLSv1.3"`, 403), users(both)}, "", bob, false},
		"a ban":                  {text{front: proxy}, text{front: proxy}, "203.0.113.7/32", proxied, true},
		"another's ban":          {text{front: proxy}, text{front: proxy}, "203.0.113.8/32", proxied, false},
		"a frontend's deny":      {text{front: proxy}, text{front: proxy + `deny = "203.0.113.7"`}, "", proxied, true},
		"a replaced key":         {text{api, token(jwtSecret, "")}, text{api, token(jwtSecret+"2", "")}, "", bearer, true},
		"a required claim":       {text{api, token(jwtSecret, "")}, text{api, token(jwtSecret, `require = { sub = "ann" }`)}, "", bearer, true},
		"a claim that it has":    {text{api, token(jwtSecret, "")}, text{api, token(jwtSecret, `require = { sub = "bob" }`)}, "", bearer, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := kit.ServeHTTP(t, endless(t))
			r := kit.StartTLS(t, engine.Options{}, "https", "", server)
			apply := func(x text) {
				if err := r.Engine.Apply(kit.Parse(t, proxies+x.top+kit.FrontendTLS("https", r.Port(), "http3 = true\n"+x.front, server))); err != nil {
					t.Fatal(err)
				}
			}
			apply(c.before)
			open := []io.Reader{openTunnel(t, r, c.fields)}
			for _, client := range r.ClientsOfEachVersion() {
				open = append(open, openEvents(t, r, client, c.fields))
			}
			change := func() {
				apply(c.after)
				if c.ban != "" {
					r.Engine.SetList(config.Bans, []config.ListEntry{kit.Entry(true, c.ban)})
				}
			}
			if !c.ends {
				reviewed(t, r.Engine, change)
				if active := r.Backend().Active; active != int64(len(open)) {
					t.Errorf("%d of %d requests are left", active, len(open))
				}
				return
			}
			change()
			for _, body := range open {
				_, _ = io.Copy(io.Discard, body)
			}
			kit.WaitFor(t, "the servers' connections to end", r.BackendIdle)
		})
	}
}

func openTunnel(t *testing.T, r *kit.Rig, fields []string) io.Reader {
	t.Helper()
	c := r.DialTLS(&tls.Config{})
	head := "GET /chat HTTP/1.1\r\nHost: example.com\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
	if fields != nil {
		head += strings.Join(fields, ": ") + "\r\n"
	}
	in := bufio.NewReader(c)
	fmt.Fprint(c, head+"\r\n")
	if p, err := http.ReadResponse(in, nil); err != nil || p.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("the WebSocket: %v, %v", p, err)
	}
	return in
}

func openEvents(t *testing.T, r *kit.Rig, client *http.Client, fields []string) io.Reader {
	t.Helper()
	q := kit.Request(t, "GET", "https://"+r.Addr+"/events", nil)
	q.Host, q.Header["Accept"] = "example.com", []string{"text/event-stream"}
	if fields != nil {
		q.Header.Set(fields[0], fields[1])
	}
	p, err := client.Do(q)
	if err != nil || p.StatusCode != http.StatusOK {
		t.Fatalf("the stream: %v, %v", p, err)
	}
	t.Cleanup(func() { p.Body.Close() })
	return p.Body
}

func showing(client *http.Client, c *tls.Certificate) *http.Client {
	switch transport := client.Transport.(type) {
	case *http.Transport:
		transport.TLSClientConfig.Certificates = []tls.Certificate{*c}
	case *http3.Transport:
		transport.TLSClientConfig.Certificates = []tls.Certificate{*c}
	}
	return client
}

func TestARevokedCertificateLosesItsConnections(t *testing.T) {
	for _, grace := range []time.Duration{time.Hour, time.Millisecond} {
		t.Run(grace.String(), func(t *testing.T) {
			t.Parallel()
			ours, file := kit.NewAuthority(t, "Ours"), filepath.Join(t.TempDir(), "clients.crl")
			ann, bob := ours.Issue("Ann"), ours.Issue("Bob")
			publish := func(list string) {
				if err := os.WriteFile(file, []byte(list), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			publish(ours.Revoke(time.Now().Add(time.Hour)))
			r := kit.StartTLS(t, engine.Options{WithdrawnGrace: grace}, "https",
				"http3 = true\n"+ours.Asks(fmt.Sprintf("revoked = %q", file)), kit.ServeHTTP(t, endless(t)))
			anns, bobs, streams := r.ClientsOfEachVersion(), r.ClientsOfEachVersion(), []io.Reader(nil)
			isServed := func(c *http.Client) bool {
				p, err := c.Get("https://" + r.Addr + "/")
				return err == nil && p.Body.Close() == nil
			}
			for version := range bobs {
				openEvents(t, r, showing(anns[version], ann), nil)
				streams = append(streams, openEvents(t, r, showing(bobs[version], bob), nil))
				if !isServed(bobs[version]) {
					t.Fatalf("%s: Bob is not served at first", version)
				}
			}

			// The list is late too, which ends no connection of Ann.
			reviewed(t, r.Engine, func() {
				publish(ours.Revoke(time.Now().Add(-time.Minute), bob))
				r.Engine.RereadFiles()
			})
			for version, client := range bobs {
				if isServed(client) {
					t.Errorf("%s: Bob is still served", version)
				}
			}
			want := int64(6) // Bob's streams may finish.
			if grace < time.Hour {
				_, _ = io.Copy(io.Discard, streams[0])
				want = 3
			}
			kit.WaitFor(t, fmt.Sprint(want, " streams"), func() bool { return r.Backend().Active == want })
		})
	}
}

// The running engine has another port in this test, so the accesses are moved to it.
func TestTheRunningEngineJudgesTheAccessesOfAPreviousOne(t *testing.T) {
	t.Parallel()
	ours, theirs, server := kit.NewAuthority(t, "Ours"), kit.NewAuthority(t, "Theirs"), kit.ServeHTTP(t, endless(t))
	const allow = "rule \"r\" { allow = %q }\n"
	previous := kit.StartTLS(t, engine.Options{}, "https", ours.Asks("")+fmt.Sprintf(allow, "127.0.0.1"), server)
	openEvents(t, previous, showing(previous.HTTP2Client(true), ours.Issue("Bob")), nil)
	sent, err := json.Marshal(previous.Engine.Former().Accesses())
	if err != nil {
		t.Fatal(err)
	}
	for front, want := range map[string]string{
		ours.Asks("") + fmt.Sprintf(allow, "127.0.0.1"):   "[]",
		ours.Asks("") + fmt.Sprintf(allow, "127.0.0.2"):   "[1]",
		theirs.Asks("") + fmt.Sprintf(allow, "127.0.0.1"): "[0]",
	} {
		running := kit.StartTLS(t, engine.Options{}, "https", front, server)
		var accesses []engine.Access
		if err := json.Unmarshal([]byte(strings.ReplaceAll(string(sent), previous.Addr, running.Addr)), &accesses); err != nil {
			t.Fatal(err)
		}
		var requests []uint64
		for _, id := range running.Engine.Withdrawn(accesses) {
			requests = append(requests, id.Request)
		}
		if got := fmt.Sprint(requests); got != want {
			t.Errorf("got the requests %s, want %s, where 0 is the connection", got, want)
		}
	}
}

func TestATunnelIsJudgedByItsSiteAfterARename(t *testing.T) {
	t.Parallel()
	server := kit.ServeHTTP(t, endless(t))
	r := kit.StartTLS(t, engine.Options{}, "https", "", server)
	apply := func(label, allowed string) {
		text := fmt.Sprintf("site %q {\nfrontend = \"f\"\nservers = %q\nallow = %q\n}\n", label, server, allowed)
		if err := r.Engine.Apply(kit.Parse(t, text+kit.FrontendTLS("https", r.Port(), "", server))); err != nil {
			t.Fatal(err)
		}
	}
	apply("https://example.com", "127.0.0.1")
	openTunnel(t, r, nil)
	accesses := r.Engine.Accesses()
	for allowed, want := range map[string]int{"127.0.0.1": 0, "127.0.0.2": 1} {
		apply("https://www.example.com, https://example.com", allowed)
		if got := r.Engine.Withdrawn(accesses); len(got) != want {
			t.Errorf("allow = %s: %d tunnels are withdrawn, want %d", allowed, len(got), want)
		}
	}
}
