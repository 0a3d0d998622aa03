package healthcheck

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
)

// written returns the probe of a server whose backend has this text. Every secret is "s3cret".
func written(t *testing.T, server netip.AddrPort, text string, args ...any) probe {
	t.Helper()
	text = fmt.Sprintf("backend \"b\" {\nserver \"s\" { address = %q }\n%s\n}\n", server, fmt.Sprintf(text, args...))
	c, found := config.ParseFile("edge.hcl", []byte(text))
	if c == nil {
		t.Fatal(found)
	}
	c, err := c.Fill(func(config.SecretUse) (string, error) { return "s3cret", nil })
	if err != nil {
		t.Fatal(err)
	}
	return newProbe(Targets(c)[0])
}

// outcome runs a probe, and returns "up: ", "down: " or "other role: " with the reason.
func outcome(p probe, timeout time.Duration) string {
	m := member{probe: p, pace: pace{timeout: timeout}}
	switch r := m.askInTime(context.Background()); {
	case r.good:
		return "up: " + r.why
	case r.otherRole:
		return "other role: " + r.why
	default:
		return "down: " + r.why
	}
}

func TestStepsAreRunInTheirOrder(t *testing.T) {
	const login = `step {
		send = "AUTH ${secret("pw")}\r\n"
		expect { body = "+OK" }
	}
	step {
		send = "INFO\r\n"
		expect { regex = "role:(master|primary)" }
	}
	step {
		expect { not_body = ["loading:1", "link:down"] }
	}
	step { send = "QUIT\r\n" }`
	const binary = `step {
		hex  = true
		send = "00 ff"
		expect {
			body      = "fe01"
			not_regex = "^FE0100"
		}
	}`
	const auth, info = "<AUTH s3cret\r\n", "<INFO\r\n"
	for _, c := range []struct {
		steps  string
		server []string
		want   string
	}{
		{login, []string{auth, "+OK\r\n", info, "role:", "master\r\n", "<QUIT\r\n", "+OK\r\n"}, "up: responded as expected"},
		{login, []string{auth, "+OK\r\n", info, "role:slave"}, `down: step 2: the response was "role:slave", without a match of "role:(master|primary)"`},
		{login, []string{auth, "+OK\r\n", info, "role:master link:down"}, `down: step 3: the response was "role:master link:down", with "link:down"`},
		{login, []string{auth, "-ERR unknown command AUTH s3cret"}, `down: step 1: the response to a secret was without "+OK"`},
		{login, []string{auth, "+OK role:master", info}, "down: step 2: connection closed before the response was complete"},
		{binary, []string{"<\x00\xff", "\xfe\x01\x01"}, "up: responded as expected"},
		{binary, []string{"<\x00\xff", "\xfe\x01\x00"}, `down: step 1: the response was "\xfe\x01\x00", with a match of "^FE0100"`},
	} {
		if got := outcome(written(t, script(t, c.server...), "check \"tcp\" {\n%s\n}", c.steps), time.Minute); got != c.want {
			t.Errorf("server %q:\n got %s\nwant %s", c.server, got, c.want)
		}
	}
}

func TestAStepConnectsToAnyPortWithTLSOrAProxyHeader(t *testing.T) {
	secure := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "name="+r.TLS.ServerName)
	}))
	defer secure.Close()
	p := written(t, script(t, "220 first"), `proxy_protocol = "v1"
	check "tcp" {
		step {
			proxy_header = false
			expect { body = "220" }
		}
		step {
			port         = %d
			proxy_header = true
			expect { body = "second" }
		}
		step {
			port = %d
			tls  = true
			sni  = "mail.example.com"
			send = "GET / HTTP/1.0\r\n\r\n"
			expect { body = "name=mail.example.com" }
		}
	}`, script(t, "<PROXY TCP4 127.0.0.1 127.0.0.1 ", "second").Port(), secure.Listener.Addr().(*net.TCPAddr).Port)
	if got := outcome(p, time.Minute); got != "up: responded as expected" {
		t.Error(got)
	}
}

func TestEveryRequestOfAnHTTPDialogueMustPass(t *testing.T) {
	for body, want := range map[string]string{
		"lag=3":      "up: HTTP 200",
		"lag=300":    `down: step 2: HTTP 200, but without a match of "lag=\\d\\b" in the body`,
		"lag=3 fail": `down: step 2: HTTP 200, but with "fail" in the body`,
	} {
		first := script(t, "<GET /live HTTP/1.1\r\nHost: shop\r\n", "HTTP/1.1 401 No\r\n\r\n")
		second := script(t, "<POST /lag HTTP/1.1\r\nHost: shop\r\n", "HTTP/1.1 200 OK\r\n\r\n"+body)
		p := written(t, first, `check "http" {
			host = "shop"
			step {
				path = "/live"
				expect { status = 401 }
			}
			step {
				port = %d
				path = "/lag"
				send = "x"
				expect {
					regex    = "lag=\\d\\b"
					not_body = "fail"
				}
			}
		}`, second.Port())
		if got := outcome(p, time.Minute); got != want {
			t.Errorf("%q:\n got %s\nwant %s", body, got, want)
		}
	}
}

// silent returns the address of a port that accepts connections and never responds.
func silent(t *testing.T) netip.AddrPort {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return netip.MustParseAddrPort(l.Addr().String())
}

func TestSilenceDoesNotPassANegatedStep(t *testing.T) {
	p := written(t, silent(t), "check \"tcp\" {\nstep {\nexpect { not_body = \"ERR\" }\n}\n}")
	if got := outcome(p, 100*time.Millisecond); got != "down: step 1: no response within 100ms: "+
		"the server accepts the connection but sends no greeting, and may expect proxy_protocol" {
		t.Error(got)
	}
}

// A server is up only if it responds and more than half of all Sentinels name it.
func TestAMajorityOfSentinelsDecides(t *testing.T) {
	const question = "<*3\r\n$8\r\nSENTINEL\r\n$23\r\nget-master-addr-by-name\r\n$4\r\nmain\r\n"
	for _, c := range []struct{ votes, want string }{
		{"it it it", "up: 3 of 3 Sentinels name it as the primary"},
		{"it name hangs", "up: 2 of 3 Sentinels name it as the primary (C: no response in time)"},
		{"it other it", "up: 2 of 3 Sentinels name it as the primary (B names 127.0.0.2:PORT)"},
		{"other hangs other", "other role: 2 of 3 Sentinels name 127.0.0.2:PORT as the primary"},
		{"it port unknown", `down: no majority: 1 of 3 Sentinels name it as the primary (B names 127.0.0.1:1; C: it monitors no primary "main")`},
		{"it it locked other", "down: no majority: 2 of 4 Sentinels name it as the primary (C: NOAUTH; D names 127.0.0.2:PORT)"},
		{"it hangs hangs", "down: no majority: 1 of 3 Sentinels name it as the primary (B: no response in time; C: no response in time)"},
	} {
		server := script(t, "<*1\r\n$4\r\nPING\r\n", "+PONG\r\n")
		port := fmt.Sprint(server.Port())
		names := func(host, port string) string {
			return fmt.Sprintf("*2\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(host), host, len(port), port)
		}
		responses := map[string]string{"it": names("127.0.0.1", port), "name": names("localhost", port), "other": names("127.0.0.2", port),
			"port": names("127.0.0.1", "1"), "unknown": "*-1\r\n", "locked": "-NOAUTH\r\n"}
		var addresses []string
		letters := []string{":" + port, ":PORT"}
		for i, v := range strings.Fields(c.votes) {
			at := silent(t)
			if v != "hangs" {
				at = script(t, question, responses[v])
			}
			addresses, letters = append(addresses, fmt.Sprintf("%q", at)), append(letters, at.String(), string(rune('A'+i)))
		}
		p := written(t, server, "check \"redis\" {\nsentinels {\nname = \"main\"\naddresses = [%s]\n}\n}", strings.Join(addresses, ","))
		timeout := time.Hour // A Sentinel that hangs must not delay a majority.
		if strings.Count(c.votes, "hangs") > 1 {
			timeout = time.Second
		}
		if got := strings.NewReplacer(letters...).Replace(outcome(p, timeout)); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.votes, got, c.want)
		}
	}
}

// A server that waits for a PROXY header accepts the connection and sends nothing.
func TestAMissingGreetingIsNamed(t *testing.T) {
	const (
		late    = "down: no response within 300ms"
		greet   = late + ": the server accepts the connection but sends no greeting"
		ask     = greet + ", and may expect proxy_protocol"
		imap    = "check \"tcp\" {\nexpect { body = \"* OK\" }\n}"
		request = "check \"tcp\" {\nsend = \"PING\"\nexpect { body = \"PONG\" }\n}"
	)
	for text, want := range map[string]string{
		`check "smtp" {}`: ask,
		imap:              ask,
		request:           late,
		"proxy_protocol = \"v2\"\ncheck \"smtp\" {}": greet,
		"tls { verify = false }\ncheck \"smtp\" {}":  late,
	} {
		if got := outcome(written(t, silent(t), "%s", text), 300*time.Millisecond); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", text, got, want)
		}
	}
}
