package node

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/proto/certkind"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/dataplane"
	"github.com/skeinlb/skein/state"
)

// adminRetry is the pause between attempts to listen: the process that this one follows may still be there.
const adminRetry = 250 * time.Millisecond

// followAdmin serves the admin port that node.hcl names, if any, until ctx ends.
func (n *Node) followAdmin(ctx context.Context, server *api.Server) {
	n.local.servePort(ctx, &n.local.admin, adminPort, func(ctx context.Context, p port, tried func(error)) {
		n.serveAdmin(ctx, server, p, tried)
	})
}

// serveAdmin serves people at the admin port until ctx ends. What keeps it from listening is said once and tried again, and
// ends nothing else.
func (n *Node) serveAdmin(ctx context.Context, server *api.Server, p port, tried func(error)) {
	if _, err := n.machine.Views().Wait(ctx, (*state.View).Founded); err != nil { // who may come is in the state, and who signs the certificate
		return
	}
	log := n.log.With("part", "admin")
	shown := &adminCertificate{
		name: p.certificate, views: n.survivor.overlay.Views(), seal: sealer{n.cluster}, log: log,
		make: func() (*tls.Certificate, error) { return n.cluster.AdminCertificate(n.adminNames(p.at.Addr())) },
	}
	conf := &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: shown.get}
	said := ""
	for ctx.Err() == nil {
		l, err := net.Listen("tcp", p.at.String())
		tried(err)
		if err == nil {
			log.Info("admin port open", "address", l.Addr().String(), "certificate", shown.fingerprint())
			err, said = server.ServePeople(ctx, l, conf), ""
		}
		if err != nil && err.Error() != said {
			said = err.Error()
			log.Debug("admin port not open", "why", err)
		}
		watch.Next(ctx, time.After(adminRetry))
	}
}

// adminCertificate is what the admin port shows: the certificate that node.hcl names, or else, and while that one is not to be had, the node's own.
type adminCertificate struct {
	// Immutable.
	name  string // "": the node's own
	views *watch.Value[*state.View]
	seal  dataplane.Opener
	make  func() (*tls.Certificate, error) // the node's own
	log   *slog.Logger

	mu sync.Mutex
	// mu guards the following.
	own      *tls.Certificate
	checked  time.Time // when own was last found to be good
	rotation uint64    // whose CA has signed own
	named    *engine.Certificate
	index    uint64 // of named, in the log
	said     string // why the one that is named is not shown
}

// recheck is how often own is looked at again: it lasts for months. The wall clock counts, which
// may have been set in either direction.
const recheck = time.Hour

func (a *adminCertificate) get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.name != "" {
		chains, err := a.chains()
		if err == nil {
			return firstSupported(hello, chains), nil
		}
		if err.Error() != a.said {
			a.said = err.Error()
			a.log.Error("the admin port uses the node's own certificate, because its configured one cannot be used", "why", err)
		}
	}
	rotation := a.views.Get().Rotation.Number
	if a.own == nil || a.rotation != rotation || time.Since(a.checked.Round(0)).Abs() > recheck {
		own, err := a.make()
		if err != nil {
			return nil, err
		}
		a.own, a.checked, a.rotation = own, time.Now(), rotation
	}
	return a.own, nil
}

// firstSupported returns the first chain that the client supports, or else the first one. Its name
// chooses among the classical chains, and never leads past them to a post-quantum one. hello may be
// nil.
func firstSupported(hello *tls.ClientHelloInfo, chains []tls.Certificate) *tls.Certificate {
	if hello == nil {
		return &chains[0]
	}
	nameless := *hello
	nameless.ServerName = ""
	supports := func(h *tls.ClientHelloInfo) int {
		return slices.IndexFunc(chains, func(c tls.Certificate) bool { return h.SupportsCertificate(&c) == nil })
	}
	if i := supports(hello); i >= 0 && !certkind.IsPostQuantum(certkind.Of(chains[i].Leaf)) {
		return &chains[i]
	}
	return &chains[max(supports(&nameless), 0)]
}

// chains are those of the certificate that is named. a.mu is held.
func (a *adminCertificate) chains() ([]tls.Certificate, error) {
	for _, c := range a.views.Get().AllCertificates() {
		if c.Name != a.name {
			continue
		}
		if a.named == nil || a.index != c.Index {
			opened, err := dataplane.OpenCertificate(a.seal, c)
			if err != nil {
				return nil, err
			}
			a.named, a.index = opened, c.Index
		}
		a.said = ""
		served, _ := a.named.At(time.Now())
		return served.Chains, nil
	}
	return nil, fmt.Errorf("there is no certificate %q", a.name)
}

// fingerprint is what browsers show of the certificate, for people who compare it.
func (a *adminCertificate) fingerprint() string {
	c, err := a.get(nil)
	if err != nil || len(c.Certificate) == 0 {
		return errors.Join(errors.New("none"), err).Error()
	}
	sum := sha256.Sum256(c.Certificate[0])
	return "SHA-256 " + strings.ToUpper(hex.EncodeToString(sum[:]))
}

// adminNames are under which names and addresses people reach the admin port.
func (n *Node) adminNames(at netip.Addr) (names []string, addrs []netip.Addr) {
	names = []string{n.conf.Name}
	if host, err := os.Hostname(); err == nil && host != "" && host != n.conf.Name {
		names = append(names, host)
	}
	addrs = []netip.Addr{at}
	if at.IsUnspecified() {
		addrs = []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
		if !slices.Contains(addrs, n.conf.Advertise) {
			addrs = append(addrs, n.conf.Advertise)
		}
	}
	return names, addrs
}

// pageURL is where people see the cluster; "": nowhere on this node.
func (n *Node) pageURL() string {
	at := n.local.file.Get().Admin
	switch {
	case !at.IsValid():
		return ""
	case at.Addr().IsUnspecified():
		at = netip.AddrPortFrom(n.conf.Advertise, at.Port())
	}
	return "https://" + at.String() + "/"
}
