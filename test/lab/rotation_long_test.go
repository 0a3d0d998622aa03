//go:build e2e && long

package lab

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// The keys are replaced twice under traffic, the second time while a node is away. No request
// fails, what worked with former keys is refused, and a backup from before is restored.
func TestKeysAreReplacedUnderTraffic(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		_, err := s.fleet.Add(name, `admin = "0.0.0.0:8443"`)
		s.must(err)
	}
	s.stageOn(webOf, echoOf)
	first := s.fleet.Nodes()[0]
	run := func(n *fleet.Node, args ...string) string {
		t.Helper()
		out, err := n.Skein(s.ctx, args...)
		s.must(err)
		return out
	}
	roots := s.importCertificate()
	s.trafficOn(s.config() + `
frontend "secure" {
  vip          = "public"
  https        = 443
  certificates = ["lab"]
  backend      = "shop"
}
`)
	s.whole()
	backup, password := filepath.Join(s.dir, "backup"), filepath.Join(s.dir, "password")
	s.must(os.WriteFile(password, []byte("correct horse\n"), 0o600))
	local := client.New(first.Socket())
	defer local.Close()
	_, err := local.AddUser(s.ctx, "ann", document.UserRequest{Role: "admin", Password: "correct horse"})
	s.must(err)
	run(first, "backup", backup, "--passphrase-file", password)
	former := filepath.Join(s.dir, "former")
	s.must(os.CopyFS(filepath.Join(former, "cluster"), os.DirFS(filepath.Join(first.Data, "cluster"))))

	// request returns the status of an answer, or 0 if there is none.
	jar, _ := cookiejar.New(nil)
	request := func(conf *tls.Config, method, url, body string) int {
		c := &http.Client{Jar: jar, Timeout: patience, Transport: &http.Transport{DialContext: s.client.Dial, TLSClientConfig: conf, DisableKeepAlives: true}}
		req, err := http.NewRequest(method, url, strings.NewReader(body))
		s.must(err)
		req.Header.Set("Content-Type", "application/json")
		resp, err := c.Do(req)
		if err != nil {
			return 0
		}
		resp.Body.Close()
		return resp.StatusCode
	}
	caOf := func(dir string) []byte {
		b, err := os.ReadFile(filepath.Join(dir, "cluster", "ca.crt"))
		s.must(err)
		return b
	}
	session := func(dir, method, body string) int {
		pool := x509.NewCertPool()
		pool.AppendCertsFromPEM(caOf(dir))
		return request(&tls.Config{RootCAs: pool}, method, fmt.Sprintf("https://%v:8443/v1/session", first.Host.Addr), body)
	}
	callsAPI := func(dir string) bool {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "cluster", "node.crt"), filepath.Join(dir, "cluster", "node.key"))
		s.must(err)
		conf := &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{"skein-api"}, InsecureSkipVerify: true}
		return request(conf, "GET", fmt.Sprintf("https://%v:7940/v1/node", s.fleet.Nodes()[1].Host.Addr), "") == http.StatusOK
	}
	const login = `{"user":"ann","password":"correct horse"}`
	if session(former, "POST", login) != http.StatusOK || session(former, "GET", "") != http.StatusOK || !callsAPI(former) {
		t.Fatal("the session or the copy of the disk does not work to begin with")
	}

	token := strings.TrimSpace(run(first, "cluster", "token", "--uses", "7", "-o", "name"))
	listed := run(first, "cluster", "token", "list")
	id := strings.TrimSpace(run(first, "cluster", "token", "revoke", token, "-o", "name"))
	if now := run(first, "cluster", "token", "list"); !strings.Contains(listed, id+"  balancer  7") || strings.Contains(now, id) {
		t.Errorf("before and after token %s was revoked:\n%s%s", id, listed, now)
	}

	holder, since := s.holding(), time.Now()
	ctx, stop := context.WithCancel(s.ctx)
	failed := make(chan int)
	go func() { // Each of these is a new handshake, or resumes with a ticket.
		conf, n := &tls.Config{RootCAs: roots, ServerName: "lab.example.com", ClientSessionCache: tls.NewLRUClientSessionCache(1)}, 0
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			if request(conf, "GET", "https://"+vip.String(), "") != http.StatusOK {
				n++
			}
		}
		failed <- n
	}()
	if out := run(first, "cluster", "rotate", "--yes"); !strings.Contains(out, "the key of certificate lab") {
		t.Errorf("the command does not say what else to replace:\n%s", out)
	}
	if out := run(first, "cluster", "rotate", "--follow", "-o", "json"); !strings.Contains(out, `"number": 1,`) {
		t.Errorf("--follow does not show the first replacement:\n%s", out)
	}
	if old, now := session(former, "GET", ""), session(first.Data, "GET", ""); old != 0 || now != http.StatusUnauthorized {
		t.Errorf("the former session gets %d with the former CA, and %d with the new one", old, now)
	}
	if session(first.Data, "POST", login) != http.StatusOK || callsAPI(former) || !callsAPI(first.Data) {
		t.Error("a new login or the new identity is refused, or the former identity works")
	}

	away := s.fleet.Nodes()[2]
	if away == holder {
		away = s.fleet.Nodes()[1]
	}
	s.whole()
	s.must(away.Stop(s.ctx))
	if out := run(first, "cluster", "rotate", "--yes"); !strings.Contains(out, away.Name+" is down") {
		t.Errorf("the command does not name the node that is away:\n%s", out)
	}
	s.must(away.Start())
	s.until("the node that was away has the new CA", func() bool { return bytes.Equal(caOf(away.Data), caOf(first.Data)) })
	s.wait("no alarm about keys", func(st *document.Status) bool { return !strings.Contains(fmt.Sprint(st.Alarms), "keys_not_replaced") })
	s.whole()
	run(away, "restore", backup, "--passphrase-file", password, "--yes")
	s.settled(time.Now())
	stop()
	s.heldThroughout(holder.Name, since)
	requests, bad := 0, <-failed
	for _, l := range []*lab.Load{s.load, s.keep} {
		for _, o := range l.Record.Since(since) {
			requests++
			if o.Err != "" {
				bad++
			}
		}
	}
	t.Logf("%d requests of HTTP in %v", requests, time.Since(since).Round(time.Second))
	if bad > 0 {
		t.Errorf("%d requests failed", bad)
	}
}
