//go:build e2e

package lab

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/textproto"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// TestMigrationGuide runs the commands of the guide on a pair with the real HAProxy and keepalived,
// there and back, while browsers with sticky cookies use HTTPS. The test stands in for systemd.
func TestMigrationGuide(t *testing.T) {
	parallel(t)
	for name, settings := range map[string]string{
		"multicast":              "",
		"unicast":                "unicast_peer {\nPEER\n}\nauthentication {\nauth_type PASS\nauth_pass hush\n}\n",
		"unicast with version 3": "unicast_peer {\nPEER\n}\nversion 3\n",
	} {
		t.Run(name, func(t *testing.T) {
			m := newMigration(t, settings)
			a, b := m.hosts["A"], m.hosts["B"]
			m.step("1. Convert the files", a, nil)
			m.step("2. Check everything", a, nil)
			m.step("3. Replace the backup", a, m.prints(b, "vip explain public", a.Host.Addr.String()+" is active"))
			m.step("4. Switch", b, nil)
			m.step("5. Replace the other host", a, m.prints(a, "status", "lb2 would take over"))
			m.step("Test the notifications", a, func() bool { return m.hasTestMail(a) && m.hasTestMail(b) })
			m.step("6. Leave the VRRP group", a, m.prints(a, "show", "#vrrp"))
			m.step("Undo step 6", a, m.prints(a, "vip explain public", "VRRP router 51: active"))
			m.step("Undo step 5", b, nil)
			m.step("Undo step 4", a, m.prints(b, "vip explain public", a.Host.Addr.String()+" is active"))
			if log, err := os.ReadFile(filepath.Join(a.Dir, "keepalived.log")); !bytes.Contains(log, []byte("lower priority (99)")) {
				t.Errorf("keepalived has not received skein's advertisements (%v):\n%s", err, log)
			}
			m.step("Undo step 3", a, nil)
			for _, h := range m.hosts {
				if want := map[string]bool{"haproxy": true, "keepalived": true, "skein": false}; !maps.Equal(h.enabled, want) {
					t.Errorf("a reboot of %s would start %v, want %v", h.Name, h.enabled, want)
				}
			}
		})
	}
}

// migration is the pair of the guide.
type migration struct {
	*stage
	guide    string // It has the lab's addresses and paths.
	hosts    map[string]*migratedHost
	programs map[string]string
	browser  *http.Client

	served     atomic.Int64 // requests
	longestGap atomic.Int64 // between two of them in this step, in nanoseconds
	mu         sync.Mutex
	sessions   map[string]string // Servers by cookie. mu guards it.
	testMails  []netip.Addr      // The senders of test messages. mu guards it.
}

type migratedHost struct {
	*fleet.Node
	keepalivedFile string
	enabled        map[string]bool
	running        map[string]*lab.Process
}

// newMigration starts the original pair. settings are further lines of keepalived's instance.
func newMigration(t *testing.T, settings string) *migration {
	m := &migration{programs: find(t, "haproxy", "keepalived", "openssl"), stage: newWorld(t), hosts: map[string]*migratedHost{}, sessions: map[string]string{}}
	m.fleet = &fleet.Fleet{World: m.world, Binary: *binary, Dir: m.dir}
	m.logsOnFailure()
	certificate, roots := m.certificateFile("shop", "shop.example.com")
	pairs := []string{"/etc/haproxy/shop.pem", certificate, "/etc/haproxy", m.dir, "198.51.100.10", vip.String(),
		"198.51.100.21:8080", webOf(m.stage, m.host("web1")).String(), "198.51.100.22:8080", webOf(m.stage, m.host("web2")).String()}
	for i, letter := range []string{"A", "B"} {
		n, err := m.fleet.Add(fmt.Sprint("lb", i+1))
		m.must(err)
		m.hosts[letter] = &migratedHost{n, filepath.Join(m.dir, "keepalived-"+strings.ToLower(letter)+".conf"), map[string]bool{}, map[string]*lab.Process{}}
		pairs = append(pairs, fmt.Sprint("198.51.100.", i+1), n.Host.Addr.String())
	}
	page, err := os.ReadFile("../../docs/guides/moving-from-haproxy.md")
	m.must(err)
	m.guide = strings.NewReplacer(pairs...).Replace(string(page))
	files := regexp.MustCompile("(?s)```haproxy\n(.*?)```").FindAllStringSubmatch(m.guide, -1)
	m.must(os.WriteFile(filepath.Join(m.dir, "haproxy.cfg"), []byte("global\nmaxconn 200\nnbthread 1\n"+files[0][1]), 0o644))
	files[1][1] += m.mailRelay()
	for _, c := range []struct{ own, peer, priority string }{{"A", "B", "150"}, {"B", "A", "100"}} {
		h, own := m.hosts[c.own], strings.ReplaceAll(settings, "PEER", m.hosts[c.peer].Host.Addr.String())
		m.must(os.WriteFile(h.keepalivedFile, []byte(strings.Replace(files[1][1], "priority 150", own+"priority "+c.priority, 1)), 0o644))
		m.must(os.Mkdir(filepath.Join(h.Dir, "secrets"), 0o700))
		m.must(os.WriteFile(filepath.Join(h.Dir, "secrets/vrrp"), []byte("hush\n"), 0o600))
		m.service(h, "haproxy", true)
		m.service(h, "keepalived", true)
	}
	m.client = m.host("client")
	m.browser = &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DialContext: m.client.Dial, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "shop.example.com", CurvePreferences: []tls.CurveID{tls.X25519}},
	}}
	m.background("the browsers", m.browse)
	m.until("the original pair serves", func() bool { return m.served.Load() > 10 })
	return m
}

// mailRelay starts an SMTP server, and returns the block with which keepalived would use it.
func (m *migration) mailRelay() string {
	relay := m.host("mail")
	l, err := relay.Listen("tcp", relay.Addr.String()+":25")
	m.must(err)
	m.background("the mail relay", func(ctx context.Context) error {
		var sessions sync.WaitGroup
		defer sessions.Wait()
		context.AfterFunc(ctx, func() { _ = l.Close() })
		for {
			conn, err := l.Accept()
			if err != nil {
				return nil
			}
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			sessions.Go(func() { m.receiveMail(conn) })
		}
	})
	return fmt.Sprintf("global_defs {\nnotification_email {\nops@example.com\n}\nsmtp_server %s\n}\n", relay.Addr)
}

func (m *migration) receiveMail(conn net.Conn) {
	c := textproto.NewConn(conn)
	for reply := "220 mail"; c.PrintfLine("%s", reply) == nil; {
		line, err := c.ReadLine()
		reply = "250 ok"
		switch {
		case err != nil:
			return
		case line == "QUIT":
			reply = "221 bye"
		case line == "DATA" && c.PrintfLine("354 go on") == nil:
			if text, _ := c.ReadDotBytes(); regexp.MustCompile(`(?im)^Subject:.*test`).Match(text) {
				m.mu.Lock()
				m.testMails = append(m.testMails, netip.MustParseAddrPort(conn.RemoteAddr().String()).Addr())
				m.mu.Unlock()
			}
		}
	}
}

func (m *migration) hasTestMail(from *migratedHost) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Contains(m.testMails, from.Host.Addr)
}

// browse begins a visit every 50 ms, also while earlier ones wait.
func (m *migration) browse(ctx context.Context) error {
	var visits sync.WaitGroup
	defer visits.Wait()
	var last atomic.Int64
	for tick := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-tick {
		visits.Go(func() {
			if m.visit(ctx) == nil {
				now := time.Now().UnixNano()
				m.longestGap.Store(max(m.longestGap.Load(), now-last.Swap(now)))
				m.served.Add(1)
			}
		})
	}
	return nil
}

// visit sends a request with any cookie that a balancer has set so far, or without one.
func (m *migration) visit(ctx context.Context) error {
	q, err := http.NewRequestWithContext(ctx, "GET", "https://"+vip.String(), nil)
	if err != nil {
		return err
	}
	m.mu.Lock()
	cookies := append(slices.Sorted(maps.Keys(m.sessions)), "")
	m.mu.Unlock()
	cookie := cookies[int(m.served.Load())%len(cookies)]
	q.Header.Set("Cookie", cookie)
	resp, err := m.browser.Do(q)
	if err != nil {
		return err
	}
	server, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if cookie == "" {
		cookie, _, _ = strings.Cut(resp.Header.Get("Set-Cookie"), ";")
	}
	m.sessions[cookie] = cmp.Or(m.sessions[cookie], string(server))
	if cookie == "" || m.sessions[cookie] != string(server) {
		m.t.Errorf("the session %q got %s from %q, want %q", cookie, resp.Status, server, m.sessions[cookie])
	}
	return nil
}

// step runs the commands under a heading. It waits until holder alone has the address, done is
// true, and clients are served.
func (m *migration) step(heading string, holder *migratedHost, done func() bool) {
	m.t.Helper()
	block := regexp.MustCompile("(?s)## " + heading + "\n.*?```sh\n# on (.*?)\n(.*?)```").FindStringSubmatch(m.guide)
	if block == nil {
		m.t.Fatalf("the guide has no commands under %q", heading)
	}
	m.longestGap.Store(0)
	for letter := range strings.SplitSeq(block[1], " and ") {
		for line := range strings.Lines(block[2]) {
			m.run(m.hosts[letter], strings.TrimSpace(strings.TrimPrefix(line, "sudo ")))
		}
	}
	m.until(heading+": only "+holder.Name+" has the address", func() bool {
		for _, h := range m.hosts {
			if has, _ := h.Host.Addrs(); slices.ContainsFunc(has, func(p netip.Prefix) bool { return p.Addr() == vip }) != (h == holder) {
				return false
			}
		}
		return done == nil || done()
	})
	before := m.served.Load()
	m.until(heading+": clients are served", func() bool { return m.served.Load() > before+10 })
	gap := time.Duration(m.longestGap.Load()).Round(time.Millisecond)
	m.t.Logf("%s: at most %v without a response", heading, gap)
	if *timed && gap > time.Second {
		m.t.Errorf("%s: the outage is longer than a second", heading)
	}
}

func (m *migration) prints(h *migratedHost, command, want string) func() bool {
	return func() bool {
		out, _ := h.Skein(m.ctx, strings.Fields(command)...)
		return strings.Contains(out, want)
	}
}

// run runs a line of the guide. The host's directory is its /etc/skein.
func (m *migration) run(h *migratedHost, line string) {
	m.t.Helper()
	words, nodeFile := strings.Fields(line), filepath.Join(h.Dir, "node.hcl")
	if words[0] == "systemctl" {
		m.service(h, words[len(words)-1], strings.HasPrefix(line, "systemctl enable --now "))
		h.enabled[words[len(words)-1]] = !strings.HasPrefix(line, "systemctl disable --now ")
		return
	}
	if words[0] == "skein" {
		line = *binary + strings.TrimPrefix(line, "skein") + " --socket " + h.Socket()
		line += map[string]string{"check": " " + nodeFile, "cluster": " --config " + nodeFile}[words[1]]
	}
	if out, err := h.Host.Output(m.ctx, "/bin/sh", "-c", "cd "+m.dir+" && "+strings.ReplaceAll(line, "/etc/skein", h.Dir)); err != nil {
		m.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	if words[0] == "install" { // The hosts of the lab share one name and one file system.
		text, err := os.ReadFile(nodeFile)
		m.must(err)
		text = bytes.ReplaceAll(text, []byte("/etc/skein"), []byte(h.Dir))
		m.must(os.WriteFile(nodeFile, fmt.Appendf(text, "name = %q\ndata_dir = %q\n", h.Name, h.Data), 0o600))
	}
}

// service starts or stops a service, and waits as systemctl does.
func (m *migration) service(h *migratedHost, name string, start bool) {
	m.t.Helper()
	switch {
	case name == "skein" && start:
		m.must(h.Start())
		m.until("skein has started", func() bool {
			_, err := os.Stat(h.Socket())
			return err == nil
		})
	case name == "skein":
		m.must(h.Stop(m.ctx))
	case start:
		cmd := lab.Command(m.programs[name], "-db", "-f", filepath.Join(m.dir, "haproxy.cfg"))
		if name == "keepalived" {
			cmd = lab.Command(m.programs[name], "-nlPD", "-f", h.keepalivedFile, "-p", filepath.Join(h.Dir, "pid"), "-r", filepath.Join(h.Dir, "vrrp.pid"))
		}
		log, err := os.Create(filepath.Join(h.Dir, name+".log"))
		m.must(err)
		cmd.Stdout, cmd.Stderr = log, log
		h.running[name], err = h.Host.Start(cmd)
		m.must(errors.Join(err, log.Close()))
	default:
		m.must(unix.Kill(h.running[name].Pid, unix.SIGTERM))
		<-h.running[name].Done()
	}
}
