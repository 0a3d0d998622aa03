package handover

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/link"
)

// Handover gives the packets of connections that were established elsewhere to the node that has them. It belongs to the agent, not
// to the guard: it is made before the guard is told of a move, and may be slow. One goroutine uses it.
//
// In a netdev table of nftables, where a packet comes in and before anything else of this host looks at it:
//
//	table netdev skein-handover {
//	  set watched4    VIPs whose connections are noted
//	  set ready4      those of them whose other packets are forwarded
//	  set own4        client . VIP . port . port of this node's connections; see own.go
//	  set begun4      the same after only a SYN, which may be sent again to another node
//	  map next4       VIP : MAC of the node to hand on to
//	  map self4       VIP : our MAC on that link
//	  map tunnel4     VIP : the tunnel's interface, if its packets leave by that
//	  set hops4       one for each number of hops, with the VIPs that have it
//	  set quic4       VIP . port on which this node serves HTTP/3
//	  set limited4    VIPs of which only the ports in frontends4 and wildcards4 are passed on
//	  set forwarded4, sent4, received4   what was recently forwarded; see activity.go
//	  chain in-N      ingress of a link: a packet to a watched VIP goes on to tcp4, udp4 or icmp4
//	  chain tcp4      notes handshakes, and accepts what is in own4; the rest goes to pass4
//	  chain udp4      for the ports of quic4: accepts the first packets of a connection, and those
//	                  with this node's mark. The rest goes to round4, which is pass4 with one more
//	                  hop: a packet that no other node knows comes back, and gets a reset of QUIC
//	  chain icmp4     an error about a TCP connection goes to pass4
//	  chain pass4     accepts a packet that has been everywhere, so that the kernel resets it. The
//	                  time to live counts the hops, so nothing circles, whatever the nodes believe
//	  chain leave4    sends it to the next node's MAC, by the link that it came in by
//	  chain share4    does the same with a reset or an ICMP error, and accepts it too
//	}
//
// and the same for IPv6. A duplicate leaves and the original is dropped, since a plain "fwd" is not in the library; no routing, no
// neighbour, no firewall and no conntrack of this host takes part. DESIGN.md has what was tried.
type Handover struct {
	conn  *nftables.Conn
	diag  *diagSocket
	nat   *natTable
	table *nftables.Table
	name  atomic.Pointer[string] // of the table, for any goroutine
	fams  [2]handFamily

	batchErr error // of a message that waits in conn

	hands     map[netip.Addr]Hand
	routeSets []*nftables.Set             // of the present rules
	chains    []string                    // links
	macs      map[string]net.HardwareAddr // of the hands' links
	quic      []netip.AddrPort
	mark      [QUICMark]byte // of this node's QUIC connections

	ask   *link.Asker      // for the generation
	asked int              // how often Intact was called
	whole uint32           // the generation in which all was there; 0: to be looked at
	made  link.Fingerprint // of the table after the last change

	inherited *nftables.Table // It may be the previous agent's; nil once it is removed.
	onlyLocal bool            // The rules ignore addresses that the host does not have.

	filled  bool // The newest set of own connections is complete.
	renewAt time.Time
	forget  bool // See ForgetClosed.

	frontends       map[netip.AddrPort]bool // as the kernel has them
	frontendsListed bool                    // They have not changed since.

	tunnel tunnel
}

// Hand is to whom this node hands what is not its own of one address.
type Hand struct {
	Address netip.Addr
	Link    string           // where its packets arrive
	To      net.HardwareAddr // the node's MAC there
	Hops    int              // how many nodes beside this one may have what is looked for; 1 to MaxHops

	// Node is the address of a node in any subnet. If it is valid, packets go there through the
	// tunnel, from whichever link they arrive on; Link and To are not needed.
	Node netip.Addr

	// Holder names the node that gets the new connections. When it changes, closed ones are forgotten.
	Holder string

	Standby       bool // This node has no connections to the address.
	OnlyFrontends bool // Only TCP to the ports of ServePorts and ServeRanges is forwarded.
}

// The connection IDs that a node's QUIC server issues have this length, and begin with a mark of the node. The IDs that clients make up for their first packets
// rarely have this length.
const (
	QUICIDLength = 11
	QUICMark     = 4 // bytes
)

// MaxHops bounds how often a packet is handed on.
const MaxHops = 8

func (h Hand) equal(o Hand) bool {
	return h.sameRules(o) && h.Holder == o.Holder && h.Standby == o.Standby
}

func (h Hand) sameRules(o Hand) bool {
	return h.Address == o.Address && h.Link == o.Link && bytes.Equal(h.To, o.To) && h.Hops == o.Hops && h.OnlyFrontends == o.OnlyFrontends
}

// handFamily is what the rules for one family are made of.
type handFamily struct {
	suffix   string
	address  nftables.SetDatatype
	proto    []byte // of the Ethernet frame
	icmp     byte   // protocol number
	from, to uint32 // where the addresses are in a header
	size     uint32 // of an address
	inner    uint32 // length of the header inside an ICMP error
	next     uint32 // where in it the protocol is
	errors   []byte // types of ICMP errors: from, to
	port     uint32 // register of the first port

	ttl     uint32 // where the time to live is in a header
	counted bool   // by a checksum of the header

	own []*nftables.Set // The newest generation is first.

	begun, forwarded, sent, received, frontends, wildcards *nftables.Set
}

const (
	ownMax   = 1 << 20         // connections noted; what comes beyond that stays with the former holder
	ownBegun = 1 * time.Second // clients send a SYN again after that, as RFC 6298 has it
	ownBatch = 1000            // elements per message

	// ownAnswered replaces ownBegun for a SYN that is certain to get an answer. It covers three
	// lost segments of a handshake.
	ownAnswered = 8 * time.Second
)

// OpenHandover returns a Handover that hands nothing on. The previous agent's rules stay until the first Set. An error says that established
// connections can't be kept on a move.
func OpenHandover() (*Handover, error) {
	h := &Handover{hands: map[netip.Addr]Hand{}, onlyLocal: true}
	var err error
	if h.diag, err = openDiag(); err != nil {
		return nil, err
	}
	if h.conn, err = link.OpenRules(); err != nil {
		h.diag.close()
		return nil, err
	}
	if h.ask, err = link.OpenAsker(unix.NETLINK_NETFILTER); err != nil {
		h.diag.close()
		return nil, err
	}
	h.nat = openNAT()
	if err = h.chooseTable(); err != nil {
		h.Detach()
		return nil, err
	}
	// Rules that no link leads to show what the kernel lacks, before a move depends on it.
	try := func() error {
		if err := h.build(); err != nil {
			return err
		}
		return h.install([]netip.Addr{netip.IPv4Unspecified()}, nil)
	}
	if err = try(); err != nil { // The kernel may only lack nft_fib_netdev.
		h.onlyLocal = false
		err = try()
	}
	if err != nil {
		h.Close()
		return nil, fmt.Errorf("set the nftables rules for established connections (the kernel's netdev family, dup and CAP_NET_ADMIN are needed): %w", err)
	}
	return h, nil
}

// Close removes the rules.
func (h *Handover) Close() {
	h.conn.AddTable(h.table) // so that there is one to delete
	h.conn.DelTable(h.table)
	h.flush()
	_ = h.dropInherited() // The next agent tries again.
	h.SetTunnel(netip.Addr{}, nil, nil)
	h.Detach()
}

// ServeQUIC says on which addresses and ports this node serves HTTP/3, and with what the connection IDs begin that it issues there.
func (h *Handover) ServeQUIC(at []netip.AddrPort, mark [QUICMark]byte) error {
	if slices.Equal(at, h.quic) && mark == h.mark {
		return nil
	}
	h.quic, h.mark = slices.Clone(at), mark
	if len(h.hands) > 0 && (!h.Intact() || h.install(h.addresses(), h.hands) != nil) {
		return h.Again()
	}
	return nil
}

func (h *Handover) addresses() []netip.Addr { return slices.Collect(maps.Keys(h.hands)) }

// Set makes the rules fit hands, and reports whether anything had to change. Who the node's own connections belong to is found out before the first packet is handed on.
func (h *Handover) Set(hands []Hand) (changed bool, err error) {
	want := map[netip.Addr]Hand{}
	for _, hand := range hands {
		hand.Hops = max(1, min(hand.Hops, MaxHops))
		if hand.Node.IsValid() {
			hand.Link, hand.To = link.TunnelName, link.TunnelMAC(hand.Node)
		}
		want[hand.Address] = hand
	}
	changed = !maps.EqualFunc(want, h.hands, Hand.equal) || h.forget && len(want) > 0
	renews := h.filled && h.renewalDue()
	if (changed || renews) && !h.Intact() { // A change must not hide what another program has done.
		err = h.replaceTable()
		changed = true
	}
	err = cmp.Or(err, h.listFrontends(hands))
	switch {
	case err != nil:
	case changed && len(want) == 0:
		err = h.build()
	case changed:
		err = h.set(want)
	case renews:
		err = h.beginGeneration(h.addresses(), h.hands)
	}
	if err != nil {
		// A rule that is half there may send packets anywhere.
		err = errors.Join(fmt.Errorf("set the nftables rules for established connections: %w", err), h.build())
	} else if !h.filled {
		err = h.fillGeneration(h.addresses()) // After an error, the previous generation stays in use.
	}
	return changed, errors.Join(err, h.dropInherited())
}

func (h *Handover) set(want map[netip.Addr]Hand) error {
	watched, known, moved := slices.Collect(maps.Keys(want)), map[netip.Addr]Hand{}, h.forget
	h.forget = false
	for a, hand := range want {
		if old, ok := h.hands[a]; ok {
			known[a] = hand
			moved = moved || !old.Standby && (hand.Standby || old.Holder != hand.Holder)
		}
	}
	// A standby that takes over has its rules already, and the move need not wait for a commit.
	if !moved && maps.EqualFunc(want, h.hands, Hand.sameRules) {
		h.hands, h.renewAt = want, time.Now().Add(renewEvery)
		return nil
	}
	if err := h.watchLinks(want); err != nil {
		return err
	}
	// Nothing of a new address is forwarded until its own connections are known. After a move, those
	// that have ended are forgotten at once: their clients may have used the ports with another node.
	var unused []*nftables.Set
	if moved || len(known) < len(want) {
		if err := h.beginGeneration(watched, known); err != nil {
			return err
		}
		if err := h.fillGeneration(watched); err != nil {
			return err
		}
		unused = h.retireGenerations()
	}
	h.hands = want
	return h.install(watched, want, unused...)
}

func (h *Handover) familyOf(a netip.Addr) *handFamily {
	if a.Is6() {
		return &h.fams[1]
	}
	return &h.fams[0]
}

// intactEvery is after how many questions the rules are looked at although nothing was committed to nftables: a link's chain goes with the link.
const intactEvery = 60

// Intact is whether the rules are as they were made.
func (h *Handover) Intact() bool {
	now, err := h.ask.Generation() // before the look: what is committed meanwhile is looked at the next time
	if h.asked++; err == nil && now == h.whole && h.asked%intactEvery != 0 {
		return true
	}
	h.whole = 0
	own, err := h.ask.Fingerprint(h.table)
	if err != nil {
		return true // can't tell
	}
	other, _ := h.ask.Fingerprint(h.otherTable()) // After an error it counts as absent.
	savedCopy := h.inherited == nil && other.Exists()
	if own != h.made || savedCopy || !h.tunnelIntact() {
		return false
	}
	h.whole = now
	return true
}

// Again makes the rules anew, after somebody else has changed them.
func (h *Handover) Again() error {
	want := h.hands
	if err := h.replaceTable(); err != nil {
		return err
	}
	_, err := h.Set(slices.Collect(maps.Values(want)))
	return err
}

// portKey is a port in the key of a set.
func portKey(p uint16) []byte { return []byte{byte(p >> 8), byte(p), 0, 0} }

// key is a connection as own has it.
func (f *handFamily) key(fl Flow) []byte {
	return slices.Concat(fl.Client.Addr().AsSlice(), fl.VIP.Addr().AsSlice(), portKey(fl.Client.Port()), portKey(fl.VIP.Port()))
}

// flow is the inverse of key.
func (f *handFamily) flow(key []byte) Flow {
	client, _ := netip.AddrFromSlice(key[:f.size])
	vip, _ := netip.AddrFromSlice(key[f.size : 2*f.size])
	ports := key[2*f.size:]
	return Flow{
		Client: netip.AddrPortFrom(client, binary.BigEndian.Uint16(ports)),
		VIP:    netip.AddrPortFrom(vip, binary.BigEndian.Uint16(ports[4:])),
	}
}

// of are those of addrs that belong to the family.
func (f *handFamily) of(addrs []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(addrs), func(a netip.Addr) bool { return uint32(a.BitLen()/8) != f.size })
}
