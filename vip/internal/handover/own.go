package handover

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
)

// The one rule: a connection is this node's own from its handshake on, for as long as the kernel has
// it. The rules follow no state of TCP, and no entry expires. Instead the set has generations. A new
// one gets what the kernel lists, and what has traffic while the one before is still in use.

const (
	// renewEvery lets 50,000 connections begin in a second before a generation is full.
	renewEvery = 20 * time.Second
	// renewShare bounds the time for renewals to 1/renewShare, on a node with very many connections.
	renewShare = 50
)

func (h *Handover) addOwnSet(f *handFamily) *nftables.Set {
	return h.addSet(f, nftables.Set{Name: "own", KeyType: f.connectionType(), Dynamic: true, Size: ownMax})
}

// beginGeneration installs rules with an empty set of own connections beside the present one.
func (h *Handover) beginGeneration(watched []netip.Addr, hands map[netip.Addr]Hand) error {
	unused := h.retireGenerations()
	for i := range h.fams {
		f := &h.fams[i]
		f.own = []*nftables.Set{h.addOwnSet(f), f.own[0]}
	}
	h.filled = false
	return h.install(watched, hands, unused...)
}

// retireGenerations returns all but the newest sets, which the next rules no longer use.
func (h *Handover) retireGenerations() (unused []*nftables.Set) {
	for i := range h.fams {
		f := &h.fams[i]
		unused, f.own = append(unused, f.own[1:]...), f.own[:1]
	}
	return unused
}

// ForgetClosed makes the next Set disown the connections that the kernel no longer has. Their
// packets then go on to the next node.
func (h *Handover) ForgetClosed() { h.forget = true }

// renewalDue reports whether a generation is old, and may have got connections.
func (h *Handover) renewalDue() bool {
	serves := func(hand Hand) bool { return !hand.Standby }
	return !time.Now().Before(h.renewAt) && slices.ContainsFunc(slices.Collect(maps.Values(h.hands)), serves)
}

// maxClosing bounds the translated connections that are kept although they seem closed. With more,
// clients are likely to use one of their ports again at another node.
const maxClosing = 1024

// fillGeneration enters the connections to addrs that the kernel has. The rules note new ones
// already, so none is missing afterwards.
func (h *Handover) fillGeneration(addrs []netip.Addr) error {
	began, found := time.Now(), map[Flow]bool{}
	for range 2 { // A listing can skip a socket while its neighbour in the kernel's table closes.
		if err := h.diag.each(addrs, connected, func(fl Flow, _ socketState, _ []byte) { found[fl] = true }); err != nil {
			return err
		}
	}
	translated := map[natState][]Flow{}
	if err := h.nat.each(addrs, func(fl Flow, is natState, _ []byte) { translated[is] = append(translated[is], fl) }); err != nil {
		return err
	}
	if len(translated[natClosing]) > maxClosing {
		delete(translated, natClosing)
	}
	for _, fl := range slices.Concat(translated[natOpen], translated[natClosing]) {
		found[fl] = true
	}
	elements := map[*nftables.Set][]nftables.SetElement{}
	for fl := range found {
		f := h.familyOf(fl.VIP.Addr())
		elements[f.own[0]] = append(elements[f.own[0]], nftables.SetElement{Key: f.key(fl)})
	}
	if err := h.changeElements(h.conn.SetAddElements, elements); err != nil {
		return err
	}
	h.filled, h.renewAt = true, time.Now().Add(max(renewEvery, renewShare*time.Since(began)))
	return nil
}
