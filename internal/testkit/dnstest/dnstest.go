// Package dnstest is a resolver for tests: it answers on loopback what the test has told it, and nothing else.
package dnstest

import (
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// SRV is a service record.
type SRV struct {
	Priority uint16
	Port     uint16
	Target   string
}

// Server is the resolver. Its methods may be called at any time.
type Server struct {
	Addr netip.AddrPort

	mu sync.Mutex
	// mu guards the following.
	hosts    map[string][]netip.Addr
	services map[string][]SRV
	failing  map[string]bool
	records  map[string][]dnsmessage.ResourceBody // CNAME, NS and TXT
	cuts     bool
	ttl      uint32
	silent   bool
	asked    int
}

// perPacket is how many answers an answer by UDP has room for; with more, it says that they are to be had by TCP.
const perPacket = 10

// Start runs a resolver until the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	return StartAt(t, "127.0.0.1")
}

// StartAt is Start at another address of the loopback network.
func StartAt(t testing.TB, address string) *Server {
	t.Helper()
	u, l, err := listen(address)
	for range 20 { // the port that is free for UDP may be taken for TCP
		if err == nil {
			break
		}
		u, l, err = listen(address)
	}
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Addr: netip.MustParseAddrPort(u.LocalAddr().String()), hosts: map[string][]netip.Addr{}, services: map[string][]SRV{}, failing: map[string]bool{}}
	s.records = map[string][]dnsmessage.ResourceBody{}
	var wg sync.WaitGroup
	t.Cleanup(func() { u.Close(); l.Close(); wg.Wait() })
	wg.Go(func() { s.packets(u) })
	wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { defer c.Close(); s.stream(c) })
		}
	})
	return s
}

// listen opens one port for both protocols.
func listen(address string) (net.PacketConn, net.Listener, error) {
	u, err := net.ListenPacket("udp", address+":0")
	if err != nil {
		return nil, nil, err
	}
	l, err := net.Listen("tcp", u.LocalAddr().String())
	if err != nil {
		u.Close()
	}
	return u, l, err
}

// Host has a name lead to these addresses, in this order; none: there is no such name.
func (s *Server) Host(name string, addrs ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hosts[name] = nil
	delete(s.failing, name)
	for _, a := range addrs {
		s.hosts[name] = append(s.hosts[name], netip.MustParseAddr(a))
	}
}

// Service gives a name these records.
func (s *Server) Service(name string, records ...SRV) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.services[name] = records
}

// Zone gives a name NS records.
func (s *Server) Zone(name string, servers ...string) {
	for _, server := range servers {
		s.add(name, &dnsmessage.NSResource{NS: dnsmessage.MustNewName(server + ".")})
	}
}

// Alias gives a name, which may be a wildcard, a CNAME record. The server does not follow it.
func (s *Server) Alias(name, target string) {
	s.add(name, &dnsmessage.CNAMEResource{CNAME: dnsmessage.MustNewName(target + ".")})
}

// Text gives a name a TXT record.
func (s *Server) Text(name, text string) { s.add(name, &dnsmessage.TXTResource{TXT: []string{text}}) }

func (s *Server) add(name string, record dnsmessage.ResourceBody) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records[name] = append(s.records[name], record)
}

// CutSilently has the server cut long answers by UDP without the TC bit, as Consul does.
func (s *Server) CutSilently() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cuts = true
}

// TTL sets the seconds for which answers hold.
func (s *Server) TTL(seconds uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ttl = seconds
}

// Fail has the server answer SERVFAIL for a name, until Host sets it again.
func (s *Server) Fail(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing[name] = true
}

// Silent has the server answer nobody, or answer again.
func (s *Server) Silent(silent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silent = silent
}

// Asked is how many questions have come.
func (s *Server) Asked() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.asked
}

func (s *Server) packets(c net.PacketConn) {
	b := make([]byte, 4096)
	for {
		n, from, err := c.ReadFrom(b)
		if err != nil {
			return
		}
		if answer := s.answer(b[:n], perPacket); answer != nil {
			c.WriteTo(answer, from)
		}
	}
}

func (s *Server) stream(c net.Conn) {
	var size [2]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return
	}
	b := make([]byte, binary.BigEndian.Uint16(size[:]))
	if _, err := io.ReadFull(c, b); err != nil {
		return
	}
	if answer := s.answer(b, 1<<16); answer != nil {
		c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...))
	}
}

// answer answers a question; nil: not at all.
func (s *Server) answer(question []byte, most int) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	var m dnsmessage.Message
	if err := m.Unpack(question); err != nil || len(m.Questions) != 1 || s.silent {
		return nil
	}
	s.asked++
	q := m.Questions[0]
	name := strings.ToLower(strings.TrimSuffix(q.Name.String(), "."))
	m.Response, m.RecursionAvailable, m.Additionals = true, true, nil
	head := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class, TTL: s.ttl}
	add := func(body dnsmessage.ResourceBody) {
		m.Answers = append(m.Answers, dnsmessage.Resource{Header: head, Body: body})
	}
	for _, a := range s.hosts[name] {
		switch {
		case q.Type == dnsmessage.TypeA && a.Is4():
			add(&dnsmessage.AResource{A: a.As4()})
		case q.Type == dnsmessage.TypeAAAA && a.Is6():
			add(&dnsmessage.AAAAResource{AAAA: a.As16()})
		}
	}
	for _, r := range s.services[name] {
		if q.Type == dnsmessage.TypeSRV {
			add(&dnsmessage.SRVResource{Priority: r.Priority, Port: r.Port, Target: dnsmessage.MustNewName(r.Target + ".")})
		}
	}
	records := s.records[name]
	if _, parent, _ := strings.Cut(name, "."); records == nil {
		records = s.records["*."+parent]
	}
	for _, r := range records {
		_, alias := r.(*dnsmessage.CNAMEResource)
		if _, ns := r.(*dnsmessage.NSResource); alias || ns && q.Type == dnsmessage.TypeNS || !ns && q.Type == dnsmessage.TypeTXT {
			add(r)
		}
	}
	if len(s.hosts[name])+len(s.services[name])+len(records) == 0 {
		m.RCode = dnsmessage.RCodeNameError
	}
	if s.failing[name] {
		m.RCode, m.Answers = dnsmessage.RCodeServerFailure, nil
	}
	if len(m.Answers) > most {
		m.Truncated, m.Answers = !s.cuts, m.Answers[:most]
	}
	b, err := m.Pack()
	if err != nil {
		return nil
	}
	return b
}
