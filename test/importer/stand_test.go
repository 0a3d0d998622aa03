//go:build e2e

package importer_test

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/fcgi"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/importer"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testbinary"
)

// stand is a host with four servers, on which one balancer after the other runs.
type stand struct {
	host   *lab.Host
	binary string
	dir    string
}

func newStand(t *testing.T, log *slog.Logger) *stand {
	w, err := lab.New(log)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := w.Close(); err != nil {
			t.Error(err)
		}
	})
	s := &stand{dir: t.TempDir()}
	if s.host, err = w.AddHost("lb"); err != nil {
		t.Fatal(err)
	}
	s.binary = testbinary.Path(t)
	for i := range 4 {
		l, err := s.host.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", 9001+i))
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: repeats(fmt.Sprintf("s%d", i+1))}
		go server.Serve(l)
		t.Cleanup(func() { server.Close() })
	}
	s.certificate(t)
	programs(t)
	return s
}

// site is where the files of testdata have the site of a program, whose text nobody may see, and the sockets of its servers.
const site = "/tmp/skein-php"

// programs makes the site, and its servers by FastCGI and by HTTP.
func programs(t *testing.T) {
	t.Cleanup(func() { os.RemoveAll(site) })
	for name, text := range map[string]string{"index.php": "<?php", "login.php": "<?php", "admin/index.php": "<?php", "css/site.css": "body {}\n", "readme.txt": "read me\n"} {
		at := filepath.Join(site, "site", name)
		if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(at, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	listen := func(name string) net.Listener {
		l, err := net.Listen("unix", filepath.Join(site, name))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		return l
	}
	go fcgi.Serve(listen("fpm.sock"), http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("X-Server", "php")
		fmt.Fprintf(w, "%s %s by %s", q.Method, q.URL.RequestURI(), fcgi.ProcessEnv(q)["SCRIPT_FILENAME"])
	}))
	server := &http.Server{Handler: repeats("app")}
	go server.Serve(listen("app.sock"))
	t.Cleanup(func() { server.Close() })
}

// repeats is a server that says who it is and what it was asked for. A status and headers of its answer can be asked for.
func repeats(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("X-Server", name)
		w.Header().Set("X-Secret", "inside")
		if c := q.URL.Query()["cookie"]; len(c) > 0 {
			w.Header()["Set-Cookie"] = c
		}
		if to := q.URL.Query().Get("location"); to != "" {
			w.Header().Set("Location", to)
			w.WriteHeader(http.StatusFound)
		}
		if status, err := strconv.Atoi(q.URL.Query().Get("status")); err == nil {
			w.WriteHeader(status)
		}
		fmt.Fprintf(w, "%s %s %s", q.Method, q.Host, q.RequestURI)
		var fields []string
		for k, v := range q.Header {
			if !slices.Contains([]string{"X-Forwarded-For", "X-Forwarded-Proto", "Connection", "Accept-Encoding", "User-Agent", "Cookie"}, k) {
				fields = append(fields, fmt.Sprintf(" %s=%s", k, strings.Join(v, ",")))
			}
		}
		slices.Sort(fields)
		io.WriteString(w, strings.Join(fields, ""))
	}
}

// certificate writes site.pem with a certificate and its key, and both apart.
func (s *stand) certificate(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	tmpl := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"www.example.com"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	chain, secret := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	for name, text := range map[string][]byte{"site.pem": slices.Concat(chain, secret), "site.crt": chain, "site.key": secret} {
		if err := os.WriteFile(filepath.Join(s.dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// other is the program whose files these are.
func (s *stand) other(t *testing.T, i idea, programs map[string]importer.Program) *exec.Cmd {
	t.Helper()
	files := i.files
	for _, f := range slices.Concat(files, i.beside) {
		if err := os.WriteFile(filepath.Join(s.dir, f.Name), f.Data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	switch path := filepath.Join(s.dir, files[0].Name); programs[files[0].Name] {
	case importer.HAProxy:
		return lab.Command("/usr/sbin/haproxy", "-db", "-f", path)
	case importer.Nginx:
		return lab.Command("/usr/sbin/nginx", "-p", s.dir, "-c", path, "-e", "stderr", "-g", "daemon off; master_process off; pid nginx.pid;")
	}
	t.Fatal("no balancer among the files")
	return nil
}

func (s *stand) skein(t *testing.T, res *importer.Result) *exec.Cmd {
	t.Helper()
	path := filepath.Join(s.dir, "edge.hcl")
	if err := os.WriteFile(path, res.Text, 0o600); err != nil {
		t.Fatal(err)
	}
	return lab.Command(s.binary, "run", "--certificate", "site="+filepath.Join(s.dir, "site.pem"), path)
}

// play starts a balancer, asks it, and ends it.
func (s *stand) play(t *testing.T, cmd *exec.Cmd, probes []string) (answers []string) {
	t.Helper()
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.Dir = &log, &log, s.dir
	cmd.Env = append(os.Environ(), "PORT=8080")
	p, err := s.host.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s said:\n%s", filepath.Base(cmd.Path), log.String())
		}
	}()
	c := s.client()
	s.serves(t, p, probes[0])
	for _, line := range probes {
		a, err := s.ask(c, line)
		if err != nil {
			a = "failed: " + reason(err)
		}
		answers = append(answers, a)
	}
	return answers
}

// reason is what two programs that fail alike have in common. Whether a connection that is not wanted ends in order or by a reset depends on whether the request
// was there already.
func reason(err error) string {
	for _, r := range [][2]string{
		{"connection refused", "refused"}, {"connection reset", "ended"}, {"EOF", "ended"}, {"broken pipe", "ended"}, {"closed network connection", "ended"}, {"tls", "TLS"},
	} {
		if strings.Contains(err.Error(), r[0]) {
			return r[1]
		}
	}
	return err.Error()
}

// serves waits until the first port of the probes is open.
func (s *stand) serves(t *testing.T, p *lab.Process, probe string) {
	t.Helper()
	_, _, u, err := parse(probe)
	if err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(20 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		c, err := s.host.Dial(t.Context(), "tcp", at(u))
		if err == nil {
			c.Close()
			return
		}
		select {
		case <-p.Done():
			t.Fatalf("it ended: %v", p.Err())
		default:
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

// at is where the balancer listens for an address: on the loopback, whatever the name.
func at(u *url.URL) string {
	port := u.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	return net.JoinHostPort("127.0.0.1", port)
}

// client follows no redirect, and keeps cookies.
func (s *stand) client() *http.Client {
	jar, _ := cookiejar.New(nil)
	return &http.Client{
		Jar: jar, Timeout: 10 * time.Second,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DisableKeepAlives: true, DisableCompression: true,
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
			DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
				_, port, err := net.SplitHostPort(address)
				if err != nil {
					return nil, err
				}
				return s.host.Dial(ctx, network, net.JoinHostPort("127.0.0.1", port))
			},
		},
	}
}

// parse reads a line such as `GET http://www.example.com/a | X-A: 1`.
func parse(line string) (method string, fields []string, u *url.URL, err error) {
	all := strings.Split(line, " | ")
	method, address, ok := strings.Cut(all[0], " ")
	if !ok {
		return "", nil, nil, fmt.Errorf("%q is no request", line)
	}
	u, err = url.Parse(address)
	return method, all[1:], u, err
}

// ask makes a request and returns all of the answer that an import has to keep: the status, what the server was asked for if there was one, and the
// headers that the configuration is about.
func (s *stand) ask(c *http.Client, line string) (string, error) {
	method, fields, u, err := parse(line)
	if err != nil {
		return "", err
	}
	q, err := http.NewRequest(method, u.String(), nil)
	if err != nil {
		return "", err
	}
	for _, f := range fields {
		name, value, _ := strings.Cut(f, ": ")
		if q.Header.Add(name, value); name == "Content-Length" {
			q.ContentLength, _ = strconv.ParseInt(value, 10, 64)
			q.Body = io.NopCloser(bytes.NewReader(make([]byte, q.ContentLength)))
		}
	}
	resp, err := c.Do(q)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return "", err
	}
	out := []string{fmt.Sprint(resp.StatusCode)}
	if to, err := resp.Location(); err == nil {
		resp.Header.Set("Location", to.String()) // whether it names the host or not
	}
	for k, v := range resp.Header {
		if k == "Set-Cookie" && !strings.Contains(line, "cookie=") { // the proxy's own, whose value is another one
			continue
		}
		if strings.HasPrefix(k, "X-") || k == "Location" || k == "Set-Cookie" || k == "Strict-Transport-Security" {
			out = append(out, fmt.Sprintf("%s=%s", k, strings.Join(v, ",")))
		}
	}
	slices.Sort(out[1:])
	if resp.Header.Get("X-Server") != "" || strings.Contains(string(body), "said") { // pages for errors are each program's own
		out = append(out, string(body))
	}
	return strings.Join(out, " "), nil
}
