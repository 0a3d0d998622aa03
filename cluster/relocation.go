package cluster

import (
	"context"
	"crypto/hmac"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/cluster/internal/membership"
)

// A copy of a disk has all keys of its node, so a certificate cannot distinguish it from a host that
// was renumbered. The members and the secret of node.hcl do: a known node at a new address must be
// listed there, and prove the secret. This is checked for each connection, before any protocol.

// claimPrefix begins an entry in a caller's ALPN list that is never selected, so older versions
// ignore it. The source address would not do, because routing and NAT choose it.
const claimPrefix = "skein-at "

// claim is what a caller states about its node.hcl.
type claim struct {
	addr  netip.Addr
	proof string // empty without a secret
}

// addressProof shows the secret. It is of use only at that address, and with that node's key.
func (r Roster) addressProof(addr netip.Addr, fingerprint string) string {
	if len(r.Secret) == 0 {
		return ""
	}
	return hex.EncodeToString(r.mac("address", []byte(addr.String()+" "+fingerprint)))
}

// ownClaim returns this node's entry for the ALPN list.
func (c *Cluster) ownClaim(id *identity) string {
	addr := c.opt.Advertise.Addr()
	return claimPrefix + addr.String() + " " + c.opt.Roster.Get().addressProof(addr, id.fingerprint)
}

func parseClaim(protocols []string) claim {
	for _, entry := range protocols {
		if rest, ok := strings.CutPrefix(entry, claimPrefix); ok {
			text, proof, _ := strings.Cut(rest, " ")
			addr, _ := netip.ParseAddr(text) // An invalid address is no claim.
			return claim{addr, proof}
		}
	}
	return claim{}
}

// checkCaller returns why a peer may not act as its node, or nil.
func (c *Cluster) checkCaller(p peer) error {
	roster := c.opt.Roster.Get()
	n, known := c.view().Node(p.name)
	relocated := known && p.claim.addr.IsValid() && p.claim.addr != n.Advertise.Addr()
	if !relocated || len(roster.Members) == 0 {
		return nil
	}
	proof := roster.addressProof(p.claim.addr, p.fingerprint)
	switch {
	case p.claim.proof == "" && !c.listing.wasListed(n):
		return nil // It has joined by a token, and has nothing to prove.
	case proof == "":
		return errors.New("secret_file is unusable, so a new address cannot be verified")
	case !hmac.Equal([]byte(p.claim.proof), []byte(proof)):
		return membership.ErrOtherSecret
	case p.name == c.name && p.claim.addr != c.opt.Advertise.Addr():
		return membership.ErrDuplicate
	case !roster.lists(p.claim.addr):
		c.enroller.greeter.note(p.claim.addr, fmt.Errorf("it runs as %s, and %w", p.name, membership.ErrNotListed))
		return membership.ErrNotListed
	case roster.lists(n.Advertise.Addr()) && c.runsAt(p.name, n.Advertise):
		return membership.ErrDuplicate
	}
	return nil
}

// runsAt reports whether a node completes a handshake at an address.
func (c *Cluster) runsAt(node string, at netip.AddrPort) bool {
	ctx, cancel := context.WithTimeout(c.links.ctx, twinWait/2)
	defer cancel()
	conn, err := c.mux.dial(ctx, at, node, ALPNForward)
	if err == nil {
		_ = conn.Close() // Nothing was sent.
	}
	return err == nil
}

// refuseCaller closes a connection. The first question on it gets the reason.
func refuseCaller(conn *tls.Conn, why error) {
	defer func() { _ = conn.Close() }()
	if conn.ConnectionState().NegotiatedProtocol != ALPNForward || conn.SetDeadline(time.Now().Add(greetTime)) != nil {
		return
	}
	if f, err := readFrame(conn, maxJoinFrame); err == nil {
		// A caller that misses the answer asks again.
		_, _ = conn.Write(appendFrame(nil, frame{kind: frameRefused, id: f.id, body: encodeRefusal(why)}))
	}
}

// checkCallee is checkCaller for a node that this one has found at a new address.
func (c *Cluster) checkCallee(ctx context.Context, node string, at netip.Addr) error {
	roster := c.opt.Roster.Get()
	n, known := c.view().Node(node)
	switch {
	case !known, at == n.Advertise.Addr(), len(roster.Members) == 0, !c.listing.wasListed(n):
		return nil
	case !roster.lists(at):
		return fmt.Errorf("%s responds at %v, which is not in members", node, at)
	}
	conn, _, err := roster.greet(ctx, c.opt.Network, c.opt.Advertise, at)
	if err != nil {
		return fmt.Errorf("%s responds at %v: %w", node, at, err)
	}
	_ = conn.Close() // Both proofs have arrived.
	return nil
}

// checkOriginal asks the other nodes whether they accept this host. It returns a startOver if a
// refusal proves that its data is a copy. Silence proves nothing.
func (c *Cluster) checkOriginal(ctx context.Context, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	v, roster := c.view(), c.opt.Roster.Get()
	self, member := v.Node(c.name)
	if !member || len(roster.Secret) == 0 {
		return nil
	}
	relocated := self.Advertise.Addr() != c.opt.Advertise.Addr()
	for _, a := range c.askOthers(ctx, frameTwin, c.here()) {
		if membership.ProvesCopy(a.err, relocated, roster.lists(a.node.Advertise.Addr())) {
			return &startOver{fmt.Sprintf("it is a copy of the data of %s, which %s refuses: %v", c.name, a.node.Name, a.err)}
		}
	}
	return nil
}

func (r Roster) lists(a netip.Addr) bool { return slices.Contains(r.Members, a) }
