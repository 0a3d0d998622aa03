package engine

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/engine/proxy"
	"github.com/skeinlb/skein/engine/tlsterm"
	"github.com/skeinlb/skein/internal/config"
)

// An open connection must not keep what the operator has taken away. After each change, the loops
// list the accesses, one goroutine judges them by what is in force, and the loops end the withdrawn
// ones. An access that begins later is admitted by the new rules, so none is missed. The same
// judge serves the previous agents.

// Access is a connection or request that a certificate, a login or an access rule has admitted.
type Access = proxy.Access

// AccessID identifies an Access within its engine.
type AccessID = proxy.AccessID

// withdrawnGrace lets requests finish whose certificate has been replaced by a newer one.
const withdrawnGrace = 10 * time.Second

// reviewAccess has all accesses judged again. It does not block.
func (e *Engine) reviewAccess() {
	for _, wake := range []chan struct{}{e.reviews, e.revocations.changed} {
		select {
		case wake <- struct{}{}:
		default:
		}
	}
}

// followAccess ends the withdrawn accesses after each change, until ctx ends.
func (e *Engine) followAccess(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-e.reviews:
			e.Withdraw(e.Withdrawn(e.Accesses()))
			e.revisions.Update(func(r Revisions) Revisions { r.Accesses++; return r })
		}
	}
}

// Accesses lists those of a running engine.
func (e *Engine) Accesses() []Access { return slices.Concat(collect(e, (*proxy.Worker).Accesses)...) }

// Withdrawn returns those accesses of this or a former engine that the operator has taken away.
// Where no frontend has the port any more, only bans apply.
func (e *Engine) Withdrawn(accesses []Access) (ids []AccessID) {
	if len(accesses) == 0 {
		return nil
	}
	ports, bans := e.portRules()
	var verdict admission.Verdict
	for _, a := range accesses {
		banned := a.Client.IsValid() && bans != nil && bans.Contains(a.Client)
		if banned || ports[a.Listener].withdraws(&a, &verdict) {
			ids = append(ids, a.ID)
		}
	}
	return ids
}

// portRule is what admits the clients of a TCP port. Either field may be nil.
type portRule struct {
	front *plan.Frontend
	tls   *tlsterm.Terminator
}

func (e *Engine) portRules() (ports map[netip.AddrPort]portRule, bans *plan.List) {
	e.mu.Lock()
	defer e.mu.Unlock()
	ports = map[netip.AddrPort]portRule{}
	for at, l := range e.listeners {
		if !at.udp {
			ports[l.shared.Addr] = portRule{l.shared.Frontend(), l.shared.TLS()}
		}
	}
	return ports, e.plan.Load().List(config.Bans)
}

func (p portRule) withdraws(a *Access, scratch *admission.Verdict) bool {
	switch {
	case a.ID.Request == 0:
		return p.tls.Withdraws(a.Chains)
	case p.front == nil || p.front.Mode != config.HTTP:
		return false
	case a.Client.IsValid() && p.front.Blocks(a.Client):
		return true
	case a.Pass == nil:
		return false
	}
	var certificate *plan.Certificate
	if len(a.Chains) > 0 {
		certificate = plan.NewCertificate(a.Chains[0][0])
	}
	return a.Pass.IsWithdrawn(p.front, certificate, scratch)
}

// Withdraw ends requests at once. Connections get no new request, and are reset after a grace.
func (e *Engine) Withdraw(ids []AccessID) {
	if len(ids) == 0 {
		return
	}
	chosen := make(map[AccessID]bool, len(ids))
	for _, id := range ids {
		chosen[id] = true
	}
	e.tell(func(w *proxy.Worker) { w.Withdraw(chosen) })
	if slices.ContainsFunc(ids, func(id AccessID) bool { return id.Request == 0 }) {
		time.AfterFunc(cmp.Or(e.opts.WithdrawnGrace, withdrawnGrace), func() {
			e.tell(func(w *proxy.Worker) { w.ResetWithdrawn(chosen) })
		})
	}
}
