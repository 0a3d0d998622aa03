//go:build e2e && long

package lab

import (
	"bytes"
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/lab/fleet"
)

var (
	greedyFor   = flag.Duration("lab.greedy", 8*time.Second, "how long each kind of greedy client stays")
	greedyLimit = flag.Int64("lab.memory", 256, "the memory of the holder's cgroup in MiB; the number of greedy clients grows with it")
	greedyKinds = flag.String("lab.kinds", "", "only the kinds of greedy clients whose names match this regular expression")
	together    = flag.Bool("lab.together", false, "all kinds of greedy clients come at once")
)

const greedySite = `
frontend "greedy" {
  vip          = "public"
  http         = 81
  https        = 443
  http3        = true
  certificates = "lab"
  route "upload" {
    path    = "/upload"
    backend = "stalled"
  }
  route "buffered" {
    path    = "/buffered"
    backend = "buffered"
  }
  route "packed" {
    path        = "/packed"
    backend     = "endless"
    compression = ["zstd"]
  }
  route "cached" {
    path    = "/cached/*"
    backend = "endless"
    cache {}
  }
  backend = "endless"
}
frontend "stream" {
  vip          = "public"
  tls          = 444
  certificates = "lab"
  backend      = "stream"
}
frontend "datagrams" {
  vip     = "public"
  udp     = 53
  backend = "datagrams"
}
backend "stalled" {
  server "s" { address = "SINK:9000" }
}
backend "buffered" {
  buffer_requests = true
  server "s" { address = "SINK:9000" }
}
backend "stream" {
  server "s" { address = "SINK:9000" }
}
backend "endless" {
  server "s" { address = "SINK:9001" }
}
backend "datagrams" {
  server "s" { address = "SINK:9002" }
}
`

// greedy makes clients that send or ask for much, and take nothing.
type greedy struct {
	host   *lab.Host
	secure *tls.Config
	turns  chan struct{}
}

// dial connects by turns: each dial of a host takes a thread, and thousands would stall the test.
func (g greedy) dial(ctx context.Context, network, address string) (net.Conn, error) {
	select {
	case g.turns <- struct{}{}:
		defer func() { <-g.turns }()
		return g.host.Dial(ctx, network, address)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// greedyText compresses to about a half.
var greedyText = func() (b []byte) {
	for len(b) < 64<<10 {
		b = strconv.AppendUint(append(b, ' '), rand.Uint64(), 10)
	}
	return b
}()

type endlessBody struct{}

func (endlessBody) Read(p []byte) (int, error) { return copy(p, greedyText), nil }

// raw writes head to a port, then a body if there is one, and reads nothing.
func (g greedy) raw(port uint16, head string, body bool) func(context.Context) {
	return func(ctx context.Context) {
		c, err := g.dial(ctx, "tcp4", netip.AddrPortFrom(vip, port).String())
		if err != nil {
			return
		}
		defer c.Close()
		_ = c.(*net.TCPConn).SetLinger(0)
		defer context.AfterFunc(ctx, func() { c.Close() })()
		to := c
		if port != 81 {
			to = tls.Client(c, g.secure)
		}
		if _, err = io.WriteString(to, head); err == nil && body {
			_, _ = io.Copy(struct{ io.Writer }{to}, endlessBody{})
		} else if err == nil {
			<-ctx.Done()
		}
	}
}

// streams sends 60 requests at once on one connection of HTTP/2 or HTTP/3, and reads no response.
func (g greedy) streams(version int, method, path string) func(context.Context) {
	return func(ctx context.Context) {
		t := &http.Transport{
			TLSClientConfig: g.secure.Clone(), ForceAttemptHTTP2: true, MaxConnsPerHost: 1, DisableCompression: true,
			HTTP2:       &http.HTTP2Config{MaxReceiveBufferPerStream: 16 << 10},
			DialContext: g.dial,
		}
		client, end := &http.Client{Transport: t}, t.CloseIdleConnections
		if version == 3 {
			k := &carrier{secure: g.secure, target: netip.AddrPortFrom(vip, 443)}
			client, end = k.http3(g.host)
			client.Transport.(*http3.Transport).QUICConfig = &quic.Config{InitialStreamReceiveWindow: 16 << 10}
		}
		defer end()
		var wg sync.WaitGroup
		for range 60 {
			wg.Go(func() {
				var body io.Reader
				if method == "POST" {
					body = endlessBody{}
				}
				req, _ := http.NewRequestWithContext(ctx, method, fmt.Sprintf("https://%v%s", netip.AddrPortFrom(vip, 443), path), body)
				req.Header.Set("Accept-Encoding", "zstd")
				if resp, err := client.Do(req); err == nil {
					defer resp.Body.Close()
					if resp.StatusCode == http.StatusOK {
						<-ctx.Done()
					}
				}
			})
		}
		wg.Wait()
	}
}

// fills downloads one new cacheable response after the other.
func (g greedy) fills(ctx context.Context) {
	t := &http.Transport{DialContext: g.dial}
	defer t.CloseIdleConnections()
	for ctx.Err() == nil {
		req, _ := http.NewRequestWithContext(ctx, "GET", fmt.Sprintf("http://%v:81/cached/%d", vip, rand.Uint64()), nil)
		resp, err := t.RoundTrip(req)
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
}

// flows sends each datagram from a new port.
func (g greedy) flows(ctx context.Context) {
	for i := 0; i < 100 && ctx.Err() == nil; i++ {
		if c, err := g.dial(ctx, "udp4", netip.AddrPortFrom(vip, 53).String()); err == nil {
			_, _ = c.Write([]byte("x"))
			c.Close()
		}
	}
}

// stalledServer listens on h and reads nothing. Its connections stay in the kernel's queue, so they
// take no descriptor of the test. The function that it returns resets them.
func (s *stage) stalledServer(h *lab.Host) (reset func()) {
	const backlog = 1 << 20
	s.must(h.Sysctl("net.core.somaxconn", strconv.Itoa(backlog)))
	listener, err := h.Listen("tcp4", ":9000")
	s.must(err)
	raw, err := listener.(syscall.Conn).SyscallConn()
	s.must(err)
	s.must(raw.Control(func(fd uintptr) { err = syscall.Listen(int(fd), backlog) }))
	s.must(err)
	return func() {
		s.must(raw.Control(func(fd uintptr) {
			for {
				c, _, err := syscall.Accept4(int(fd), syscall.SOCK_CLOEXEC)
				if err != nil {
					return
				}
				_ = syscall.SetsockoptLinger(c, syscall.SOL_SOCKET, syscall.SO_LINGER, &syscall.Linger{Onoff: 1})
				syscall.Close(c)
			}
		}))
	}
}

// sink starts a server that sends without end, and one for datagrams.
func (s *stage) sink() *lab.Host {
	h := s.host("sink")
	s.must(h.Sysctl("net.ipv4.tcp_rmem", "4096 4096 4096"))
	s.must(h.Sysctl("net.ipv4.tcp_wmem", "4096 16384 65536"))
	endless, err := h.Listen("tcp4", ":9001")
	s.must(err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		if strings.HasPrefix(r.URL.Path, "/cached/") {
			w.Header().Set("Cache-Control", "max-age=600")
			_, _ = w.Write(bytes.Repeat(greedyText, 16))
			return
		}
		for err := error(nil); err == nil; {
			_, err = w.Write(greedyText)
		}
	})}
	go func() { _ = server.Serve(endless) }()
	s.t.Cleanup(func() { server.Close() })
	_, err = h.ListenPacket("udp4", ":9002")
	s.must(err)
	return h
}

// gauge returns a metric of a node, or -1.
func (s *stage) gauge(n *fleet.Node, name string) float64 {
	t := &http.Transport{DialContext: n.Host.Dial, DisableKeepAlives: true}
	resp, err := (&http.Client{Transport: t, Timeout: patience}).Get("http://127.0.0.1:7942/metrics")
	if err != nil {
		return -1
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	found := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindSubmatch(text)
	if found == nil {
		return -1
	}
	value, _ := strconv.ParseFloat(string(found[1]), 64)
	return value
}

// anonymous returns the memory of a process that no file backs, in MiB.
func anonymous(pid int) int64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	var kib int64
	_, rest, _ := strings.Cut(string(text), "RssAnon:")
	_, _ = fmt.Sscan(rest, &kib)
	return kib >> 10
}

// spareDescriptors returns how many sockets greedy clients may open. The servers and the modest
// client run in this process too, and must not lack any.
func spareDescriptors(t *testing.T) int64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	return int64(limit.Cur - limit.Cur/10)
}

func TestGreedyClientsEndNoAgentAndHarmNoModestClient(t *testing.T) {
	serial(t)
	if os.Getuid() != 0 {
		t.Skip("a control group needs root")
	}
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	s.logsOnFailure()
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		n, err := s.fleet.Add(name, `metrics = "127.0.0.1:7942"`)
		s.must(err)
		s.must(n.Host.ShowCgroups())
		// The kernel's buffers stay small, because all hosts share this machine.
		s.must(n.Host.Sysctl("net.ipv4.tcp_wmem", "4096 16384 65536"))
		s.must(n.Host.Sysctl("net.ipv4.tcp_rmem", "4096 65536 131072"))
	}
	s.bootOn(webOf, echoOf)
	g := greedy{s.host("greedy"), &tls.Config{RootCAs: s.importCertificate(), ServerName: "lab.example.com"}, make(chan struct{}, 2)}
	s.must(g.host.Sysctl("net.ipv4.tcp_rmem", "4096 16384 32768"))
	s.must(g.host.Sysctl("net.ipv4.tcp_wmem", "4096 16384 32768"))
	sink := s.sink()
	resetStalled := s.stalledServer(sink)
	s.trafficOn(s.config() + strings.ReplaceAll(greedySite, "SINK", sink.Addr.String()))
	holder := s.holding()
	agent := holder.Agent()
	remove, err := lab.LimitMemory(agent.Pid, *greedyLimit<<20)
	s.must(err)
	t.Cleanup(func() { s.must(remove()) })
	s.until("the agent knows its limit", func() bool {
		time.Sleep(100 * time.Millisecond)
		budget := s.gauge(holder, "skein_memory_budget_bytes")
		return budget > 0 && budget < float64(*greedyLimit<<20)
	})
	idle, alarmed := anonymous(agent.Pid), false

	const upload = "POST %s HTTP/1.1\r\nHost: lab.example.com\r\nContent-Length: 999999999\r\n\r\n"
	type kind struct {
		name    string
		clients int   // for 256 MiB
		sockets int64 // One client takes so many in the agent, and at most so many here.
		act     func(context.Context)
	}
	kinds := []kind{
		{"unfinished heads", 6000, 1, g.raw(81, "GET / HTTP/1.1\r\nHost: a\r\nX: "+strings.Repeat("x", 30<<10), false)},
		{"uploads over HTTP/1.1", 3000, 2, g.raw(443, fmt.Sprintf(upload, "/upload"), true)},
		{"buffered uploads", 1000, 2, g.raw(81, fmt.Sprintf(upload, "/buffered"), true)},
		{"downloads over HTTP/1.1", 3000, 2, g.raw(443, "GET / HTTP/1.1\r\nHost: lab.example.com\r\n\r\n", false)},
		{"uploads over HTTP/2", 200, 61, g.streams(2, "POST", "/upload")},
		{"compressed downloads", 30, 61, g.streams(2, "GET", "/packed")},
		{"uploads over HTTP/3", 60, 61, g.streams(3, "POST", "/upload")},
		{"downloads over HTTP/3", 60, 61, g.streams(3, "GET", "/")},
		{"streams of TCP", 3000, 2, g.raw(444, "x", true)},
		{"responses for the cache", 8, 2, g.fills},
		{"flows of UDP", 10, 2, g.flows},
	}
	chosen := regexp.MustCompile(*greedyKinds)
	kinds = slices.DeleteFunc(kinds, func(k kind) bool { return !chosen.MatchString(k.name) })
	atOnce := 1
	if *together {
		atOnce = max(1, len(kinds))
	}
	for group := range slices.Chunk(kinds, atOnce) {
		name := group[0].name
		if *together {
			name = "all kinds"
		}
		since, refused := time.Now(), s.gauge(holder, "skein_memory_refused_total")
		ctx, cancel := context.WithTimeout(s.ctx, *greedyFor)
		var wg sync.WaitGroup
		for _, kind := range group {
			clients := max(1, int64(kind.clients)**greedyLimit/256)
			if room := spareDescriptors(t) / kind.sockets; clients > room {
				t.Logf("%s: the limit of open files allows %d of %d clients", kind.name, room, clients)
				clients = room
			}
			for range clients {
				wg.Go(func() {
					for pause := *greedyFor / 4; ctx.Err() == nil; pause = time.Second {
						time.Sleep(rand.N(min(pause, 2*time.Second)))
						kind.act(ctx)
					}
				})
			}
		}
		most := int64(0)
		for ctx.Err() == nil {
			most = max(most, anonymous(agent.Pid))
			time.Sleep(20 * time.Millisecond)
		}
		cancel()
		status, err := holder.Status(s.ctx)
		if err != nil {
			t.Fatalf("%s: the agent does not respond after it had %d MiB: %v", name, most, err)
		}
		alarmed = alarmed || slices.ContainsFunc(status.Alarms, func(a api.Alarm) bool { return a.Code == "memory_short" })
		wg.Wait()
		resetStalled()
		fresh, kept := s.load.Record.Summary(since), s.keep.Record.Summary(since)
		t.Logf("%-24s at most %3d MiB, %6.0f refused; a modest client: %d of %d failed, p99 %v", name, most,
			s.gauge(holder, "skein_memory_refused_total")-refused, fresh.Failed+kept.Failed, fresh.Requests+kept.Requests, fresh.P99.Round(time.Millisecond))
		if (fresh.Failed+kept.Failed)*100 > fresh.Requests+kept.Requests {
			t.Errorf("%s: a modest client has failed: %v %v", name, fresh.Errors, kept.Errors)
		}
		s.heldThroughout(holder.Name, since)
	}
	if !alarmed && *greedyKinds == "" {
		t.Error("no alarm said that memory was short")
	}
	s.must(s.fleet.Nodes()[0].Apply(s.ctx, s.config(), "without the cache"))
	s.until("the memory has returned", func() bool { return anonymous(agent.Pid) < idle+48 })
	t.Logf("idle: %d MiB before, %d after", idle, anonymous(agent.Pid))
}
