//go:build e2e

package importer_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/testkit/testbinary"
)

// wantVerified runs `skein import --verify` on a text. It checks the exit code, and how often the
// report has each of some texts.
func wantVerified(t *testing.T, text string, code int, counts map[string]int) {
	t.Helper()
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	cmd := exec.Command(testbinary.Path(t), "import", "--verify", "original")
	cmd.Dir = t.TempDir()
	must(t, os.WriteFile(filepath.Join(cmd.Dir, "original"), []byte(text), 0o644))
	out, _ := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != code {
		t.Errorf("got the exit code %d, want %d", got, code)
	}
	for part, want := range counts {
		if got := strings.Count(string(out), part); got != want {
			t.Errorf("got %q %d times, want %d", part, got, want)
		}
	}
	if t.Failed() {
		t.Logf("the report:\n%s", out)
	}
}

// nginx sends the service of an `auth_request` the Content-Length of a POST, and never its body.
func TestVerifyEndsIfNginxAnnouncesABodyAndSendsNone(t *testing.T) {
	t.Parallel()
	wantVerified(t, `server {
		listen 8080;
		location /_auth { internal; proxy_pass http://127.0.0.1:9002; proxy_pass_request_body off; }
		location / { auth_request /_auth; proxy_pass http://127.0.0.1:9001; }
	}`, 0, map[string]int{"0 opened, 0 with other differences": 1})
}

// The URI of a monitor is compared with and without a query. The second file has a rule that the
// import cannot convert, and that only the request with a query reaches.
func TestVerifyComparesTheMonitorWithAQuery(t *testing.T) {
	t.Parallel()
	const file = "listen web\nmode http\nbind :80\nserver a 127.0.0.1:9001\nmonitor-uri /ping\n"
	wantVerified(t, file, 0, nil)
	wantVerified(t, file+"http-request set-method POST if { url_reg ^/p.ng.a=1$ }\n", 2,
		map[string]int{"\ndiffers GET http://other.example/ping?a=1\n": 1})
}

// HAProxy's hdr(host) has the port, and skein's host does not. The report names that once, and
// still finds what differs for a Host without the port.
func TestVerifyNamesThePortInHostOnce(t *testing.T) {
	t.Parallel()
	const cause = "the port in Host"
	const file = `defaults
		mode http
	frontend web
		bind :8080
		use_backend app if { hdr(host) -i a.test }
		default_backend rest
	backend app
		server a 127.0.0.1:9001
		RULE
	backend rest
	`
	const serves, refuses = "server b 127.0.0.1:9002\n", "tcp-request content reject\n"
	plain := strings.Replace(file, "RULE", "", 1)
	wantVerified(t, plain+serves, 0, map[string]int{cause: 1, "\nknown ": 1})
	wantVerified(t, plain+refuses, 2,
		map[string]int{cause: 1, " 1 opened, 0 with other differences": 1, "not verified": 0})
	wantVerified(t, strings.Replace(file, "RULE", "http-request set-method POST", 1)+serves, 2,
		map[string]int{cause: 1, "\ndiffers GET http://a.test:8080/ | Host: a.test\n": 1})
}

// skein refuses the path of an internal location with a final slash too, as the report notes.
func TestVerifyKnowsTheRefusalOfAnotherFinalSlash(t *testing.T) {
	t.Parallel()
	wantVerified(t, `server {
		listen 8080;
		location = /private { internal; proxy_pass http://127.0.0.1:9002; }
		location / { proxy_pass http://127.0.0.1:9001; }
	}`, 0, map[string]int{"\nknown   GET http://other.example:8080/private/\n": 1})
}

// Without a user, skein's check reads no greeting, as the report notes. Refusals are still compared.
func TestVerifyKnowsThatAMySQLCheckWithoutAUserOnlyConnects(t *testing.T) {
	t.Parallel()
	wantVerified(t, `listen db
		bind :3306
		option mysql-check
		server a 192.0.2.1:3306 check
		server b 192.0.2.2:3306 check backup
	`, 0, map[string]int{"only connects": 1, "late and wrong greetings": 1, "6 sequences of failing servers": 1})
}

// HAProxy keeps a connection with a TCP backend, whatever its later requests ask for.
func TestVerifyComparesATCPFrontendThatChoosesByTheRequest(t *testing.T) {
	t.Parallel()
	wantVerified(t, `frontend web
		mode tcp
		bind :80
		use_backend raw if { hdr(host) -i a.test }
		default_backend rest
	backend raw
		mode tcp
		server a 127.0.0.1:9001
	backend rest
		mode http
		server b 127.0.0.1:9002
	`, 0, map[string]int{"choose a backend for each request": 1})
}

// A port does not stay closed if another frontend serves it.
func TestVerifyKnowsAnEmptyFrontendOnThePortOfAnother(t *testing.T) {
	t.Parallel()
	wantVerified(t, `defaults
		mode http
	frontend empty
		bind *:80
	listen web
		bind :80
		server a 127.0.0.1:9001
	`, 0, map[string]int{"stays closed": 0, "haproxy shares them": 1})
}

// A check of the body alone accepts every status, but not the 404 that disables a server.
func TestVerifyKnowsThatA404TakesAServerDown(t *testing.T) {
	t.Parallel()
	wantVerified(t, `listen db
		bind :5432
		option httpchk
		http-check expect string ready
		http-check disable-on-404
		server a 192.0.2.1:5432 check on-marked-down shutdown-sessions
	`, 0, map[string]int{`"200-403", "405-599"`: 1, "omitted original:5: ": 1})
}

// nginx has the request's URI in PATH_INFO if `try_files` appends it to the program.
func TestVerifyKnowsThePathBehindAFrontController(t *testing.T) {
	t.Parallel()
	wantVerified(t, `server {
		listen 8080;
		root /srv/www;
		location / { try_files $uri /index.php$request_uri; }
		location ~ \.php(/|$) {
			fastcgi_split_path_info ^(.+?\.php)(/.*)$;
			fastcgi_param SCRIPT_FILENAME $document_root$fastcgi_script_name;
			fastcgi_param PATH_INFO $fastcgi_path_info;
			fastcgi_pass 127.0.0.1:9000;
		}
	}`, 0, map[string]int{"PATH_INFO what follows it": 1})
}

// HAProxy closes a TLS connection for which no rule has a backend, and skein sends an alert first.
func TestVerifyKnowsTheAlertForAnUnroutedName(t *testing.T) {
	t.Parallel()
	wantVerified(t, `frontend tls
		bind :443
		tcp-request inspect-delay 5s
		tcp-request content accept if { req.ssl_hello_type 1 }
		use_backend shop if { req.ssl_sni -i shop.example }
	backend shop
		server a 127.0.0.1:9001
	`, 0, map[string]int{"0 opened, 0 with other differences": 1})
}
