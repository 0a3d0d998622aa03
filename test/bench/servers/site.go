package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/servertest"
)

// frontAddress is where each balancer listens, on the host that also has the clients.
const frontAddress = "127.0.0.1:8000"

const checkInterval = 2 * time.Second

// site is one balancer with its servers, which are either those of servertest or instances.
type site struct {
	dir       string
	world     *lab.World
	front     *lab.Host
	hosts     []*lab.Host
	servers   []*servertest.Server
	instances []*instance
	addresses []atomic.Pointer[netip.Addr] // as DNS has them
	clients   *clients
	began     time.Time // The balancer was started then.
}

// play plays a scenario once. The seed decides on the requests and on the moment of the event.
// The traffic begins when ready returns.
func play(sc scenario, b balancer, seed uint64, ready func()) (result, error) {
	defer ready()
	if b.lacks != nil && b.lacks(sc) {
		return result{}, errors.ErrUnsupported
	}
	dir, err := os.MkdirTemp("/dev/shm", "skein-bench-") // A busy disk would stall the applications.
	if err != nil {
		return result{}, err
	}
	defer os.RemoveAll(dir)
	n := cmp.Or(sc.servers, 2)
	s := &site{dir: dir, hosts: make([]*lab.Host, n), addresses: make([]atomic.Pointer[netip.Addr], n)}
	if s.world, err = lab.New(slog.New(slog.DiscardHandler)); err != nil {
		return result{}, err
	}
	defer s.world.Close()
	if s.front, err = s.world.AddHost("front"); err != nil {
		return result{}, err
	}
	defer s.stopServers()
	for i := range n {
		if err := s.addServer(sc, i); err != nil {
			return result{}, err
		}
	}
	if sc.far {
		line, err := lab.NewLine(s.front, s.hosts[0], lab.Shape{RTT: 200 * time.Millisecond, Mbit: 100})
		if err != nil {
			return result{}, err
		}
		defer line.Close()
	}
	if err := s.startBalancer(sc, b, dir); err != nil {
		return result{}, err
	}
	ready()
	return s.measure(sc, rand.New(rand.NewPCG(seed, 0)))
}

func (s *site) measure(sc scenario, random *rand.Rand) (r result, err error) {
	time.Sleep(2 * checkInterval) // Every server has passed a check by then.
	calm := checkInterval + time.Duration(random.Int64N(int64(checkInterval)))
	ctx, cancel := context.WithTimeout(context.Background(), sc.lasts+2*patience)
	defer cancel()
	s.clients = newClients(s.front)
	s.clients.scenario = sc
	var programErr error
	s.clients.running.Go(func() {
		if sc.program != nil {
			programErr = sc.program(ctx, s, sc.lasts)
		} else {
			s.clients.run(sc, random, time.Now().Add(calm+sc.lasts))
		}
	})
	time.Sleep(calm)
	if sc.event != nil {
		err = sc.event(s)
	}
	r = s.clients.wait()
	if r.served == 0 {
		err = errors.Join(err, errors.New("no request was served"))
	}
	err = errors.Join(err, programErr, s.countReceived(&r))
	return r, err
}

// countReceived adds to r what the servers have received.
func (s *site) countReceived(r *result) error {
	executed := map[string]int{}
	for _, server := range s.servers {
		for path, n := range server.Received() {
			executed[path] += n
		}
	}
	for _, in := range s.instances {
		paths, err := in.received()
		if err != nil {
			return err
		}
		pages := 0
		for _, path := range paths {
			executed[path]++
			if strings.Count(path, "/") == 2 {
				pages++
			}
		}
		r.lastSharePercent = 100 * pages / max(r.served+r.failed, 1)
	}
	for path, n := range executed {
		r.atServers += n
		if n > 1 && strings.HasPrefix(path, "/POST/") {
			r.doubled++
		} else if n > 1 && strings.HasPrefix(path, "/GET/") {
			r.repeated++
		}
	}
	due := len(s.hosts) * (1 + int(time.Since(s.began)/checkInterval))
	r.badRuns, r.checksPercent = executed[badPath], 100*executed["/healthz"]/due
	return nil
}

// addServer starts server i for the first time.
func (s *site) addServer(sc scenario, i int) error {
	name := fmt.Sprint("web", i)
	if sc.app == nil {
		s.servers = append(s.servers, &servertest.Server{Name: name, Workers: sc.workers})
		return s.startServer(i)
	}
	h, err := s.world.AddHost(name)
	if err != nil {
		return err
	}
	in, err := sc.app.install(h, s.dir)
	if err != nil {
		return err
	}
	s.hosts[i], s.instances = h, append(s.instances, in)
	s.addresses[i].Store(&h.Addr)
	return in.start()
}

// stopServers lets the applications release their semaphores and shared memory.
func (s *site) stopServers() {
	_ = s.front.Kill() // Its connections would delay them. The world's end kills it too.
	for _, server := range s.servers {
		server.Crash()
	}
	for _, in := range s.instances {
		in.shutDown()
	}
}

// startServer starts server i on a new host.
func (s *site) startServer(i int) error {
	h, err := s.world.AddHost(fmt.Sprint("host", len(s.world.Hosts())))
	if err != nil {
		return err
	}
	return h.Run(func() error {
		l, err := servertest.Listen(":80")
		if err == nil {
			s.hosts[i] = h
			s.servers[i].Serve(l)
			s.addresses[i].Store(&h.Addr)
		}
		return err
	})
}

// startBalancer starts b with its name server, and waits until it listens.
func (s *site) startBalancer(sc scenario, b balancer, dir string) error {
	dns, err := s.front.ListenPacket("udp4", "127.0.0.1:53")
	if err != nil {
		return err
	}
	go s.serveNames(dns) // It ends with the host.
	var servers []string
	for _, h := range s.hosts {
		servers = append(servers, h.Addr.String())
	}
	if sc.named {
		servers = []string{"web0.test", "web1.test"}
	}
	cmd, err := b.command(sc, servers, dir)
	if err != nil {
		return err
	}
	var log bytes.Buffer
	cmd.Stderr = &log
	s.began = time.Now()
	process, err := s.front.Start(cmd)
	if err != nil {
		return err
	}
	if err := awaitPort(process, frontAddress); err != nil {
		return fmt.Errorf("%w:\n%s", err, &log)
	}
	return nil
}

// awaitPort returns when the process listens. After an error it has ended.
func awaitPort(p *lab.Process, address string) error {
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); {
		if c, err := p.Host.Dial(context.Background(), "tcp4", address); err == nil {
			return c.Close()
		}
		select {
		case <-p.Done():
			return errors.New("it has ended")
		case <-time.After(100 * time.Millisecond):
		}
	}
	p.Kill()
	return errors.New("it does not listen")
}

func (s *site) serveNames(conn net.PacketConn) {
	for packet := make([]byte, 1500); ; {
		n, from, err := conn.ReadFrom(packet)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		if m.Unpack(packet[:n]) != nil || len(m.Questions) != 1 {
			continue
		}
		m.Response, m.RecursionAvailable, m.Additionals = true, true, nil
		for i := range s.addresses {
			q, address := m.Questions[0], s.addresses[i].Load()
			named := q.Name.String() == fmt.Sprintf("web%d.test.", i) || q.Name.String() == "web.test."
			if named && q.Type == dnsmessage.TypeA && address != nil {
				head := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class, TTL: 600}
				m.Answers = append(m.Answers, dnsmessage.Resource{Header: head, Body: &dnsmessage.AResource{A: address.As4()}})
			}
		}
		if reply, err := m.Pack(); err == nil {
			_, _ = conn.WriteTo(reply, from) // The balancer asks again.
		}
	}
}
