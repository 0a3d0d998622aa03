//go:build e2e && long

package lab

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/need"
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
  route "tiring" {
    path    = "/tiring"
    backend = "tiring"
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
backend "tiring" {
  server "s" { address = "TIRING:9000" }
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

// tiringServer reads the first 4 MiB of each connection quickly, so that the window of an upload
// grows, and then nothing. The function that it returns ends those connections.
func (s *stage) tiringServer(h *lab.Host) (reset func()) {
	listener, err := h.Listen("tcp4", ":9000")
	s.must(err)
	var open sync.Map
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			open.Store(c, true)
			go func() { _, _ = io.CopyN(io.Discard, c, 4<<20) }()
		}
	}()
	reset = func() {
		for c := range open.Range {
			open.Delete(c)
			c.(io.Closer).Close()
		}
	}
	s.t.Cleanup(reset)
	return reset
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

// spareDescriptors returns how many sockets greedy clients may take in the agent, which has the
// limit of this process. At seven eighths of it the agent stops accepting.
func spareDescriptors(t *testing.T) int64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	return int64(limit.Cur - limit.Cur/7)
}

func TestGreedyClientsEndNoAgentAndHarmNoModestClient(t *testing.T) {
	serial(t)
	need.ControlGroups(t)
	s := newWorld(t)
	s.harmsClients = true // The greedy ones are refused.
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
	s.importCertificate()
	crowd := s.host("greedy")
	s.must(crowd.Sysctl("net.ipv4.tcp_rmem", "4096 16384 32768"))
	s.must(crowd.Sysctl("net.ipv4.tcp_wmem", "4096 16384 32768"))
	sink := s.sink()
	tiring := s.host("tiring")
	resetTiring := s.tiringServer(tiring)
	resetStalled := s.stalledServer(sink)
	s.trafficOn(s.config() + strings.NewReplacer("SINK", sink.Addr.String(), "TIRING", tiring.Addr.String()).Replace(greedySite))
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

	chosen := regexp.MustCompile(*greedyKinds)
	kinds := slices.DeleteFunc(greedy{}.kinds(), func(k greedyKind) bool { return !chosen.MatchString(k.name) })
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
		var running []*lab.Process
		for _, kind := range group {
			clients := max(1, int64(kind.clients)**greedyLimit/256)
			if room := spareDescriptors(t) / int64(len(group)) / kind.sockets; clients > room {
				t.Logf("%s: the limit of open files allows %d of %d clients", kind.name, room, clients)
				clients = room
			}
			cmd := lab.Command("/proc/self/exe")
			cmd.Env = append(cmd.Environ(), fmt.Sprintf("%s=%q %d %d", greedyEnv, kind.name, clients, *greedyFor))
			cmd.Stderr = os.Stderr
			p, err := crowd.Start(cmd)
			s.must(err)
			running = append(running, p)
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
		alarmed = alarmed || slices.ContainsFunc(status.Alarms, func(a document.Alarm) bool { return a.Code == "memory_short" })
		for _, p := range running {
			<-p.Done()
			s.must(p.Err())
		}
		resetStalled()
		resetTiring()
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
