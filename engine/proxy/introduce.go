package proxy

import (
	"crypto/tls"
	"slices"

	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/internal/proto/proxyproto"
)

// A connection to a server that begins with a PROXY header is about one client, and is never used for another: between its requests it stays with
// its client (client.introduced, client.links), and is closed when that one leaves.

// clientOf is the connection that an exchange came by.
func clientOf(x *exchange.Exchange) *client {
	if s, ok := x.From().(*h2stream); ok {
		return s.m.c
	}
	return x.From().(*client)
}

// introduce begins a connection to a server, which has just come about, with the header that names c. more says that a request follows at once.
func (w *Worker) introduce(c *client, to *conn, how way, more bool) bool {
	who := c.introduction()
	w.text = proxyproto.Append(w.text[:0], int(how.proxy), &who)
	to.held = more && how.tls == nil
	n, e := loop.Send(to.fd, w.text, to.held)
	return e == 0 && n == len(w.text)
}

// introduction is what servers are told of c: what is known here, and else what a proxy in front of us has told.
func (c *client) introduction() (who proxyproto.Client) {
	if c.told != nil {
		who = *c.told
	}
	who.Endpoints = proxyproto.Endpoints{Source: c.peer, Destination: c.local()}
	if c.tls != nil {
		who.TLS, who.Version = true, versionNames[c.tls.Version()]
		who.Name, who.Protocol = c.tls.sni, c.tls.Protocol()
		if who.Verified = c.tls.certificate != nil; who.Verified {
			who.Subject = c.tls.certificate.CommonName
		} else {
			who.Subject = ""
		}
	}
	return who
}

// versionNames are the names that OpenSSL gives to versions of TLS, and that servers therefore expect.
var versionNames = map[uint16]string{tls.VersionTLS10: "TLSv1", tls.VersionTLS11: "TLSv1.1", tls.VersionTLS12: "TLSv1.2", tls.VersionTLS13: "TLSv1.3"}

// maxIntroduced bounds the unused connections to servers that are about one client: one to each of some servers, or as many as it has requests at once.
const maxIntroduced = 8

// stayWith keeps s, which is idle now, for c alone.
func (s *server) stayWith(c *client) {
	s.reused = true
	if s.bound {
		if c.own != nil {
			c.own.drop()
		}
		c.own = s
	} else {
		if len(c.introduced) == maxIntroduced {
			c.leastNeeded().drop()
		}
		c.introduced = append(c.introduced, s)
	}
	if s.way.proxy != 0 {
		s.slot = len(s.pool.owned)
		s.pool.owned = append(s.pool.owned, s)
		s.w.group.Freed(s.pool.server)
	}
	s.await(s.pool.age)
}

// leastNeeded returns the idle connection that makes room for another, which is usually the oldest.
// A POST gets only a connection that lasts. So the oldest stays while it can still show that its
// server keeps connections, or a fast client would use a new port for every POST.
func (c *client) leastNeeded() *server {
	oldest := c.introduced[0]
	if !oldest.pool.keeps && c.w.loop.Now()-oldest.unused <= int64(sure) {
		return c.introduced[len(c.introduced)-1]
	}
	return oldest
}

// disown takes s, which was idle, from its client: it is used again, or closed.
func (s *server) disown() {
	if c := s.holder; s.bound {
		c.own = nil
	} else {
		i := slices.Index(c.introduced, s)
		c.introduced = slices.Delete(c.introduced, i, i+1)
	}
	if p := s.pool; s.way.proxy != 0 {
		last := len(p.owned) - 1
		p.owned[s.slot] = p.owned[last]
		p.owned[s.slot].slot = s.slot
		p.owned[last] = nil
		p.owned = p.owned[:last]
	}
}

// introducedTo returns an unused connection of p's that is about c, or nil. For a request that may not be sent again it is as with pool.take.
func (c *client) introducedTo(p *pool, repeatable bool) *server {
	for i := len(c.introduced) - 1; i >= 0; i-- {
		s := c.introduced[i]
		if s.pool == p && s.way == p.way && (repeatable || s.lasts()) {
			return s
		}
	}
	return nil
}

// holdFor has l carry c's requests alone.
func (l *link) holdFor(c *client) {
	l.holder = c
	c.links = append(c.links, l)
}

// release takes l from its client.
func (l *link) release() {
	if c := l.holder; c != nil {
		l.holder = nil
		c.links = slices.DeleteFunc(c.links, func(o *link) bool { return o == l })
	}
}

// abandoned says that the client whom l was for has gone.
func (l *link) abandoned() bool { return l.way.proxy != 0 && l.holder == nil }

// leaveServers has the connections end that are about c, who leaves and has nothing under way there any more.
func (c *client) leaveServers() {
	for len(c.introduced) > 0 {
		c.introduced[len(c.introduced)-1].drop()
	}
	l := c.w.loop
	for i, link := range c.links {
		link.holder, c.links[i] = nil, nil
		l.SetTimer(&link.timer, l.Now())
	}
	c.links = c.links[:0]
}
