package resolve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/skeinlb/skein/config"
)

const (
	lookupTime = 5 * time.Second // for one name, whoever is asked
	serverTime = 2 * time.Second // for one of our own resolvers, when there is another one
)

// lookup finds out where a name leads to, and for how long that is true. It goes the way of the host's programs: /etc/hosts, search domains, and the
// resolvers of /etc/resolv.conf unless there are others. The target of an SRV record whose own lookup has failed is there with a port and no address.
func lookup(ctx context.Context, of config.Named, resolvers []netip.AddrPort) (found []Found, life time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	if len(resolvers) == 0 {
		return lookupBy(ctx, of, netip.AddrPort{})
	}
	for i, by := range resolvers {
		one := ctx
		if i < len(resolvers)-1 {
			var done context.CancelFunc
			one, done = context.WithTimeout(ctx, serverTime)
			defer done()
		}
		if found, life, err = lookupBy(one, of, by); err == nil || notFound(err) {
			break
		}
	}
	return found, life, err
}

func notFound(err error) bool {
	var e *net.DNSError
	return errors.As(err, &e) && e.IsNotFound
}

// lookupBy asks one resolver; the zero address: those of the host.
func lookupBy(ctx context.Context, of config.Named, by netip.AddrPort) ([]Found, time.Duration, error) {
	h := &heard{}
	r := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if by.IsValid() {
			address = by.String()
		}
		return h.dial(ctx, network, address)
	}}
	found, err := ask(ctx, r, of)
	return found, h.life(), err
}

func ask(ctx context.Context, r *net.Resolver, of config.Named) ([]Found, error) {
	if of.Port != 0 {
		addrs, err := addresses(ctx, r, of.Host)
		var found []Found
		for _, a := range addrs {
			found = append(found, Found{Address: netip.AddrPortFrom(a, of.Port), Host: of.Host})
		}
		return found, err
	}
	_, records, err := r.LookupSRV(ctx, "", "", of.Host)
	if err != nil {
		if notFound(err) {
			return nil, errNoSRV
		}
		return nil, err
	}
	var found, unanswered []Found
	var last error
	for _, s := range records[:min(len(records), 1000)] { // by priority
		host := strings.ToLower(strings.TrimSuffix(s.Target, "."))
		addrs, err := addresses(ctx, r, s.Target)
		if err != nil {
			if last = err; !notFound(err) {
				unanswered = append(unanswered, Found{Address: netip.AddrPortFrom(netip.Addr{}, s.Port), Host: host})
			}
			continue
		}
		for _, a := range addrs {
			found = append(found, Found{Address: netip.AddrPortFrom(a, s.Port), Host: host, Backup: s.Priority > records[0].Priority})
		}
	}
	if len(found) == 0 {
		return nil, last
	}
	return append(found, unanswered...), nil
}

// errNoSRV tells who has left the port out what that means.
var errNoSRV = errors.New("it has no SRV records; if it has addresses, write the port after the name")

// addresses are the IPv4 addresses of a host, or else those of IPv6: a host with both is one server.
func addresses(ctx context.Context, r *net.Resolver, host string) ([]netip.Addr, error) {
	all, err := r.LookupNetIP(ctx, "ip4", host)
	if err != nil && notFound(err) {
		all, err = r.LookupNetIP(ctx, "ip6", host)
	}
	for i := range all {
		all[i] = all[i].Unmap().WithZone("")
	}
	if err == nil && len(all) == 0 {
		err = errors.New("it has no address")
	}
	return all, err
}

// reason is an error in words, without the name and the resolver that the reader has before him.
func reason(err error) string {
	var e *net.DNSError
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &e) && e.IsTimeout:
		return "no resolver answers"
	case errors.As(err, &e) && e.IsNotFound:
		return "no such host"
	case errors.As(err, &e) && e.Server != "":
		return fmt.Sprintf("%s (resolver %s)", e.Err, e.Server)
	case errors.As(err, &e):
		return e.Err
	}
	return err.Error()
}

// heard reads along what resolvers answer: Go's says nothing of how long it is true.
type heard struct {
	mu sync.Mutex
	// mu guards the following.
	any   bool
	least uint32 // seconds
}

// life is how long all of the answers are true. What came from a file says nothing.
func (h *heard) life() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.any {
		return maxLife
	}
	return time.Duration(h.least) * time.Second
}

func (h *heard) dial(ctx context.Context, network, address string) (net.Conn, error) {
	var d net.Dialer
	c, err := d.DialContext(ctx, network, address)
	if u, ok := c.(*net.UDPConn); ok {
		return &packets{u, h}, err // it must stay a PacketConn: that tells Go how to read it
	}
	if err != nil {
		return nil, err
	}
	return &stream{Conn: c, h: h}, nil
}

// packets is a connection by UDP.
type packets struct {
	*net.UDPConn
	h *heard
}

func (p *packets) Read(b []byte) (int, error) {
	n, err := p.UDPConn.Read(b)
	p.h.note(b[:n])
	return n, err
}

// stream is a connection by TCP, over which long answers come, each behind its length.
type stream struct {
	net.Conn
	h   *heard
	got []byte
}

func (s *stream) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	s.got = append(s.got, b[:n]...)
	if len(s.got) > 2 && len(s.got)-2 >= int(s.got[0])<<8|int(s.got[1]) {
		s.h.note(s.got[2:])
	}
	return n, err
}

// note notes the shortest life in a message; what is no answer has none.
func (h *heard) note(message []byte) {
	var p dnsmessage.Parser
	head, err := p.Start(message)
	if err != nil || !head.Response || head.Truncated || p.SkipAllQuestions() != nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for {
		r, err := p.AnswerHeader()
		if err != nil {
			return
		}
		if !h.any || r.TTL < h.least {
			h.any, h.least = true, r.TTL
		}
		if p.SkipAnswer() != nil {
			return
		}
	}
}
