package acme

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/skeinlb/skein/node/acme/acmetest"
	"github.com/skeinlb/skein/state"
)

// office is the DNS of a host, in memory: a provider of shop.test, the zone's server, and a
// resolver.
type office struct {
	firewall    bool          // The host cannot ask the zone's server.
	staleServer bool          // The server that the host asks never has the record.
	negativeTTL time.Duration // The resolver caches "no such name" for so long.

	mu sync.Mutex
	// mu guards the following.
	texts        []string
	missingUntil time.Time
	removals     int
}

func (o *office) provider(_ context.Context, _ string, env []string) (string, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if env[0] == "SKEIN_ACTION=cleanup" {
		o.texts, o.removals = nil, o.removals+1
	} else if text := strings.TrimPrefix(env[3], "SKEIN_TEXT="); !slices.Contains(o.texts, text) {
		o.texts = append(o.texts, text)
	}
	return "", nil
}

func (o *office) answer(m *dnsmessage.Message, resolver bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	q := m.Questions[0]
	add := func(body dnsmessage.ResourceBody) {
		m.Answers = append(m.Answers, dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: body})
	}
	m.Response, m.RecursionAvailable, m.Additionals = true, true, nil
	switch name := q.Name.String(); {
	case name == "shop.test." && q.Type == dnsmessage.TypeNS:
		add(&dnsmessage.NSResource{NS: dnsmessage.MustNewName("ns.shop.test.")})
	case name == "ns.shop.test." && q.Type == dnsmessage.TypeA:
		add(&dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}})
	case name != "_acme-challenge.shop.test.":
	case resolver && time.Now().Before(o.missingUntil), !resolver && o.staleServer:
		m.RCode = dnsmessage.RCodeNameError
	case len(o.texts) == 0:
		m.RCode = dnsmessage.RCodeNameError
		if resolver {
			o.missingUntil = time.Now().Add(o.negativeTTL)
		}
	case q.Type == dnsmessage.TypeTXT:
		for _, text := range o.texts {
			add(&dnsmessage.TXTResource{TXT: []string{text}})
		}
	}
}

// dial returns a connection on which one query is answered, with the framing of TCP.
func (o *office) dial(resolver bool) func(context.Context, string, string) (net.Conn, error) {
	return func(context.Context, string, string) (net.Conn, error) {
		if o.firewall && !resolver {
			return nil, errors.New("operation not permitted")
		}
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			var m dnsmessage.Message
			query := make([]byte, 512)
			n, err := io.ReadAtLeast(server, query, 2)
			if err != nil || m.Unpack(query[2:n]) != nil {
				return
			}
			o.answer(&m, resolver)
			b, _ := m.Pack()
			_, _ = server.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...))
		}()
		return client, nil
	}
}

// order returns the state of a certificate after some time, and how long it took to be issued.
func (o *office) order(t *testing.T, name string, wait time.Duration) (m state.Managed, took time.Duration) {
	t.Helper()
	z := zones{resolver: &net.Resolver{PreferGo: true, Dial: o.dial(true)}, port: "53", dial: o.dial(false), scripts: o.provider}
	// Package net makes its global channels on first use, which must not be in virtual time.
	if _, err := z.resolver.LookupHost(t.Context(), "ns.shop.test."); err != nil {
		t.Fatal(err)
	}
	inTime(t, acmetest.Options{}, func(t *testing.T, l *ledger, a *acmetest.Authority) {
		l.apply(fmt.Sprintf("directory = %q\ndns \"script\" { name = \"dns\" }", a.Directory), name)
		k, begun := l.keeper("lb1", a), time.Now()
		k.Records = z
		stop := lead(k)
		time.Sleep(wait)
		stop()
		m, _ = l.view().Managed(name, a.Directory)
		took = m.Issued.Sub(begun)
		counts(t, a, map[string]int{acmetest.NewOrder: 1})
	})
	return m, took
}

func TestBehindAFirewallTheResolverConfirmsAWildcard(t *testing.T) {
	o := office{firewall: true}
	if m, took := o.order(t, "acme:*.shop.test", time.Hour); !m.Has() || took < time.Minute || took > 2*time.Minute {
		t.Errorf("issued after %v, want a minute: %s", took, m.Error)
	}
}

func TestTheRecordOfAWildcardOutlastsTheCacheOfTheResolver(t *testing.T) {
	o := office{firewall: true, negativeTTL: 20 * time.Minute}
	if m, _ := o.order(t, "acme:*.shop.test,shop.test", 30*time.Minute); !m.Has() || m.Proof != byDNS || o.removals != 2 {
		t.Errorf("proved by %q, with %d removals of two texts: %s", m.Proof, o.removals, m.Error)
	}
	early := office{firewall: true, negativeTTL: 20 * time.Minute}
	if m, _ := early.order(t, "acme:*.shop.test", 15*time.Minute); !strings.Contains(m.Error, "still cached") || len(early.texts) != 1 {
		t.Errorf("the zone has %q, and the error is %q", early.texts, m.Error)
	}
}

func TestBehindAFirewallOtherNamesFallBackToHTTP(t *testing.T) {
	o := office{firewall: true}
	if m, _ := o.order(t, "acme:shop.test", 6*time.Minute); m.Proof != byHTTP || len(o.texts) > 0 {
		t.Errorf("proved by %q, and the zone has %q: %s", m.Proof, o.texts, m.Error)
	}
}

// The resolver shows the record, but it does not outweigh a server that answers.
func TestAServerWithoutTheRecordIsReportedWithSplitDNS(t *testing.T) {
	o := office{staleServer: true}
	m, _ := o.order(t, "acme:*.shop.test", 6*time.Minute)
	if m.Has() || !strings.Contains(m.Error, "do not show") || !strings.Contains(m.Error, "split DNS") {
		t.Errorf("issued: %t; the error is %q", m.Has(), m.Error)
	}
}
