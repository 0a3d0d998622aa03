package main

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
	latest "github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/test/bench/load"
)

const serversPerSite = 5

// manySites is a pair whose sites each have a file, a certificate and five servers. Their checks
// run once an hour, so that they do not hide the jobs. Only lb1 has the files.
type manySites struct {
	dir     string
	sites   int
	catalog latest.Value[int] // It is the version of Consul's service.

	// boot sets the following.
	world   *lab.World
	nodes   []*fleet.Node
	asked   *fleet.Node
	api     *client.Client
	servers []*http.Server
}

func siteName(i int) string { return fmt.Sprintf("s%d.example.com", i) }

// serverHost is a loopback address, so each host of the lab reaches its own copy of the server.
func serverHost(i int) string { return fmt.Sprintf("127.%d.%d.%d", 1+i>>16, i>>8&255, i&255) }

func serverAddress(i int) string { return serverHost(i) + ":8080" }

func (s *manySites) path(name string) string { return filepath.Join(s.dir, name) }

const manySitesMain = `vip "public" { address = "%v/24" }
list "denied" {}
frontend "sites" { deny = "denied" }
map "tenants" {}
frontend "tenants" {
  vip  = "public"
  http = 81
  route "all" { backend = map("tenants") }
}
backend "app" {
  server "a" { address = "127.0.0.2:8080" }
  server "b" { address = "127.0.0.3:8080" }
  check "http" { path = "/" }
}
site "http://discovered.example.com" {
  servers "all" {
    consul {
      service = "shop"
      address = "http://127.0.0.1:8080"
    }
  }
  check "none" {}
}
haproxy {
  socket "127.0.0.1:9999" { level = "admin" }
}
`

func (s *manySites) writeSite(i int, more string) error {
	var servers []string
	for k := range serversPerSite {
		servers = append(servers, strconv.Quote(serverAddress(i*serversPerSite+k)))
	}
	text := fmt.Sprintf("site %q {\n  certificates = %[1]q\n  servers = [%s]\n  check \"tcp\" {\n    interval = \"1h\"\n    timeout = \"1m\"\n  }\n"+
		"  rule \"/admin/*\" { allow = [\"192.0.2.0/24\"] }\n  %s\n}\n", siteName(i), strings.Join(servers, ", "), more)
	certificate := s.path("certs/" + siteName(i) + ".pem")
	if _, err := os.Stat(certificate); err != nil {
		if err := s.writeCertificate(certificate, siteName(i)); err != nil {
			return err
		}
	}
	return os.WriteFile(s.path("edge/"+siteName(i)+".hcl"), []byte(text), 0o644)
}

func (s *manySites) writeCertificate(file, host string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	text, err := selfSigned(host, key)
	return cmp.Or(err, os.WriteFile(file, []byte(text), 0o600))
}

func (s *manySites) boot(ctx context.Context, binary string) (err error) {
	err = errors.Join(os.Chmod(s.dir, 0o755), os.Mkdir(s.path("edge"), 0o755), os.Mkdir(s.path("certs"), 0o755),
		os.WriteFile(s.path("edge/main.hcl"), fmt.Appendf(nil, manySitesMain, spreadVIP), 0o644),
		os.WriteFile(s.path("secret"), []byte(rand.Text()+rand.Text()), 0o600))
	// Blocks stand in the place of certificate_directory, which the previous release lacks.
	files := fmt.Sprintf("configuration = %q\n", s.path("edge"))
	for i := 0; i <= s.sites && err == nil; i++ {
		err = s.writeSite(i, "")
		files += fmt.Sprintf("certificate %q {\n chain = %q\n key = %[2]q\n}\n", siteName(i), s.path("certs/"+siteName(i)+".pem"))
	}
	if err = cmp.Or(err, os.Remove(s.path("edge/"+siteName(s.sites)+".hcl"))); err != nil { // A job adds that site.
		return err
	}
	if s.world, err = lab.New(slog.New(slog.DiscardHandler)); err != nil {
		return err
	}
	pair := &fleet.Fleet{World: s.world, Dir: s.dir}
	if pair.Binary, err = filepath.Abs(binary); err != nil {
		return err
	}
	for _, name := range []string{"lb1", "lb2"} {
		n, err := pair.Add(name, files)
		if err != nil {
			return err
		}
		l, err := n.Host.Listen("tcp", ":8080")
		if err != nil {
			return err
		}
		server := &http.Server{Handler: http.HandlerFunc(s.serve)}
		go func() { _ = server.Serve(l) }() // It ends in close.
		s.nodes, s.servers, files = append(s.nodes, n), append(s.servers, server), ""
	}
	s.asked, s.api = s.nodes[0], client.New(s.nodes[0].Socket())
	members := fmt.Sprintf("members = [\"%v\", \"%v\"]\nsecret_file = %q\n", s.nodes[0].Host.Addr, s.nodes[1].Host.Addr, s.path("secret"))
	for _, n := range s.nodes {
		file := filepath.Join(n.Dir, "node.hcl")
		text, err := os.ReadFile(file)
		if err := cmp.Or(err, os.WriteFile(file, append(text, members...), 0o600), n.Start()); err != nil {
			return err
		}
	}
	_, err = pair.WaitStatus(ctx, "all sites", func(st *document.Status) bool { return st.Verdict == document.OK && len(st.Backends) > s.sites })
	return err
}

func (s *manySites) close() {
	for _, server := range s.servers {
		_ = server.Close()
	}
	if s.world != nil {
		_ = s.world.Close() // The lab's sweeper removes what is left.
	}
	_ = os.RemoveAll(s.dir)
}

// serve plays every server, and Consul. Each version of the service replaces one of five instances.
func (s *manySites) serve(w http.ResponseWriter, r *http.Request) {
	if !strings.HasPrefix(r.URL.Path, "/v1/health/service/") {
		return
	}
	index := func(version int) string { return strconv.Itoa(version + 1) }
	version, _ := s.catalog.Wait(r.Context(), func(version int) bool { return index(version) != r.FormValue("index") }) // The client has gone otherwise.
	var entries []string
	for i := range serversPerSite {
		entries = append(entries, fmt.Sprintf(`{"Node":{"Address":%q},"Service":{"Port":8080,"Weights":{"Passing":1}},"Checks":[]}`, serverHost(1<<21+version+i)))
	}
	w.Header().Set("X-Consul-Index", index(version))
	w.Header().Set("X-Consul-Knownleader", "true")
	fmt.Fprintf(w, "[%s]", strings.Join(entries, ","))
}

// tell sends a command to the socket for HAProxy's tools, which responds only to a mistake.
func (s *manySites) tell(ctx context.Context, line string) error {
	c, err := s.asked.Host.Dial(ctx, "tcp", "127.0.0.1:9999")
	if err != nil {
		return err
	}
	if response := strings.TrimSpace(exchangeLine(c, line)); response != "" {
		return fmt.Errorf("%s: %s", line, response)
	}
	return nil
}

// exchangeLine returns the response to a line, or the text of an error. It closes c.
func exchangeLine(c net.Conn, line string) string {
	defer c.Close()
	_, sent := fmt.Fprintln(c, line)
	response, err := io.ReadAll(c)
	if err = cmp.Or(sent, err); err != nil {
		return err.Error()
	}
	return string(response)
}

// cpuTime calls f, and waits for the end of a jobWindow. It returns what the hosts' processes and
// the commands have used in that time, and its length.
func (s *manySites) cpuTime(f func() error) (seconds float64, length time.Duration, err error) {
	began := time.Now()
	before, err := s.used()
	if err := cmp.Or(err, f()); err != nil {
		return 0, 0, err
	}
	length = (time.Since(began) + time.Second).Truncate(jobWindow) + jobWindow // The other node needs a moment.
	time.Sleep(time.Until(began.Add(length)))
	after, err := s.used()
	return after - before, length, err
}

func (s *manySites) used() (float64, error) {
	var ended unix.Rusage
	err := unix.Getrusage(unix.RUSAGE_CHILDREN, &ended)
	sum := time.Duration(ended.Utime.Nano() + ended.Stime.Nano()).Seconds()
	for _, n := range s.nodes {
		pids, unlisted := n.Host.Processes()
		err = cmp.Or(err, unlisted)
		for _, pid := range pids {
			if pid != os.Getpid() {
				seconds, gone := load.CPUTime(pid)
				sum, err = sum+seconds, cmp.Or(err, gone)
			}
		}
	}
	return sum, err
}

// startHAProxy returns the CPU seconds until a new process of HAProxy serves the same sites, which
// is what each of its reloads takes.
func (s *manySites) startHAProxy(ctx context.Context, binary string) (float64, error) {
	var text, hosts strings.Builder
	fmt.Fprintf(&text, "global\n maxconn 1000\n stats socket 127.0.0.1:9999\ndefaults\n mode http\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n"+
		"frontend sites\n bind :443 ssl crt %s\n use_backend %%[req.hdr(host),map(%s)]\n", s.path("certs"), s.path("hosts.map"))
	for i := range s.sites {
		fmt.Fprintf(&hosts, "%s b%d\n", siteName(i), i)
		fmt.Fprintf(&text, "backend b%d\n http-request deny if { path_beg /admin/ } !{ src 192.0.2.0/24 }\n", i)
		for k := range serversPerSite {
			fmt.Fprintf(&text, " server s%d %s check inter 1h\n", k, serverAddress(i*serversPerSite+k))
		}
	}
	host, err := s.world.AddHost("haproxy")
	err = cmp.Or(err, os.WriteFile(s.path("hosts.map"), []byte(hosts.String()), 0o644), os.WriteFile(s.path("haproxy.cfg"), []byte(text.String()), 0o644))
	if err != nil {
		return 0, err
	}
	p, err := host.Start(lab.Command(binary, "-db", "-f", s.path("haproxy.cfg")))
	if err != nil {
		return 0, err
	}
	for {
		if c, err := host.Dial(ctx, "tcp", "127.0.0.1:9999"); err == nil {
			if strings.Contains(exchangeLine(c, "show info"), "Pid:") {
				return load.CPUTime(p.Pid)
			}
		}
		select {
		case <-p.Done():
			return 0, fmt.Errorf("HAProxy has ended: %w", p.Err())
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(50 * time.Millisecond):
		}
	}
}
