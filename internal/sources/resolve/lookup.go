package resolve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/config"
)

const (
	// lookupTime bounds the lookup of one name. The timeout of each query is that of resolv.conf:
	// by default 5 s, for each of up to three servers, twice.
	lookupTime = time.Minute
	serverTime = 2 * time.Second // for a query to one of our own resolvers, when there is another one
)

// lookup finds out where a name leads to, and for how long that is true. It goes the way of the host's programs: /etc/hosts, search domains, and the
// resolvers of /etc/resolv.conf unless there are others. The target of an SRV record whose own lookup has failed is there with a port and no address.
func lookup(ctx context.Context, of config.Named, resolvers []netip.AddrPort) (found []Found, life time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	if len(resolvers) == 0 {
		return lookupBy(ctx, of, netip.AddrPort{}, false)
	}
	for i, by := range resolvers {
		if found, life, err = lookupBy(ctx, of, by, i < len(resolvers)-1); err == nil || notFound(err) {
			break
		}
	}
	return found, life, err
}

func notFound(err error) bool {
	var e *net.DNSError
	return errors.As(err, &e) && e.IsNotFound || errors.Is(err, errNoSRV)
}

// lookupBy asks one resolver; the zero address: those of the host. With hasNext, it gives up at the
// first query that is not answered within serverTime.
func lookupBy(ctx context.Context, of config.Named, by netip.AddrPort, hasNext bool) ([]Found, time.Duration, error) {
	s := newSession()
	s.hasNext = hasNext
	r := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if by.IsValid() {
			address = by.String()
		}
		return s.dial(ctx, network, address)
	}}
	found, err := ask(ctx, r, s, of)
	if e, ok := errors.AsType[*net.DNSError](err); ok && by.IsValid() {
		e.Server = by.String() // The library names the resolver of the host, which Dial has replaced.
	}
	life := s.life()
	for i := range found {
		found[i].container = life == dockerTTL && s.answeredBy(dockerResolver)
	}
	return found, life, err
}

func ask(ctx context.Context, r *net.Resolver, s *session, of config.Named) ([]Found, error) {
	name := of.Host
	if of.Absolute {
		name += "."
	}
	if of.Port != 0 {
		addrs, err := addresses(ctx, r, s, name)
		var found []Found
		for _, a := range addrs {
			found = append(found, Found{Address: netip.AddrPortFrom(a, of.Port), Host: of.Host})
		}
		return found, err
	}
	_, records, err := r.LookupSRV(ctx, "", "", name)
	if err = s.conclude(err); len(records) == 0 { // With some records, the error is about malformed others.
		if err == nil || notFound(err) {
			return nil, errNoSRV
		}
		return nil, err
	}
	var found, unanswered []Found
	var last error
	for _, srv := range records[:min(len(records), 1000)] { // by priority
		host := strings.ToLower(strings.TrimSuffix(srv.Target, "."))
		addrs, err := addresses(ctx, r, s, srv.Target)
		if err != nil {
			if !notFound(err) {
				unanswered = append(unanswered, Found{Address: netip.AddrPortFrom(netip.Addr{}, srv.Port), Host: host})
			}
			if last == nil || notFound(last) { // The service is gone only if all targets are.
				last = err
			}
			continue
		}
		for _, a := range addrs {
			found = append(found, Found{Address: netip.AddrPortFrom(a, srv.Port), Host: host, Backup: srv.Priority > records[0].Priority})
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
func addresses(ctx context.Context, r *net.Resolver, s *session, host string) ([]netip.Addr, error) {
	all, err := r.LookupNetIP(ctx, "ip4", host)
	var other *net.AddrError // /etc/hosts has the name, with IPv6 addresses only
	if err = s.conclude(err); notFound(err) || errors.As(err, &other) {
		all, err = r.LookupNetIP(ctx, "ip6", host)
		err = s.conclude(err)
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
		// The error of a socket begins with its addresses, and each lookup has another source port.
		cause := e.Err
		if i := strings.LastIndex(cause, ": "); i >= 0 && strings.Contains(cause, "->") {
			cause = cause[i+len(": "):]
		}
		return fmt.Sprintf("%s (resolver %s)", cause, e.Server)
	case errors.As(err, &e):
		return e.Err
	}
	return err.Error()
}
