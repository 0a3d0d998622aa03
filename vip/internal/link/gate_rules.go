package link

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/model"
)

// GateRules are the gate's table in the kernel, and the way to it. A commit waits for whoever else commits, and a dump for the processor: on a
// busy host 10 to 100 ms each, and half a second where no answer comes. So they belong to the gate's worker, and to nobody else.
type GateRules struct {
	opener
	Conn  *nftables.Conn
	ask   *Asker
	table *nftables.Table

	GateState
	made   GateWish // what they were made for, while up
	egress bool     // the out chains are there
	handle uint64   // of the table that build made
	whole  uint32   // the generation in which all was there; 0: to be looked at
}

const (
	GateTable = "skein-vip"
	RegKey    = 1

	// An element that has expired counts against the size of its set until the kernel collects it,
	// which it does once a second.
	liveSize = 8 * model.MaxAddresses

	// provePause is the time between two test packets. Linux 6.1 leaves packets to ksoftirqd while
	// that is runnable, and it gets the processor only when the guard's real-time threads sleep.
	provePause = 5 * time.Millisecond
)

// gateFamily is what the gate's rules for one family are made of.
type gateFamily struct {
	suffix string // of its sets' names
	key    nftables.SetDatatype
	proof  netip.Addr // an address that nobody has
	class  byte       // set in the classes of its ticks
	vips   *nftables.Set
	live   *nftables.Set
}

func gateFamilies() [2]gateFamily {
	return [...]gateFamily{
		{suffix: "4", key: nftables.TypeIPAddr, proof: netip.AddrFrom4([4]byte{0, 0, 0, 1})},
		{suffix: "6", key: nftables.TypeIP6Addr, proof: netip.MustParseAddr("100::1"), class: gateSix}, // RFC 6666
	}
}

// of are those of addrs that belong to the family.
func (f *gateFamily) of(addrs []netip.Addr) []netip.Addr {
	var out []netip.Addr
	for _, a := range addrs {
		if a.Is6() == f.proof.Is6() {
			out = append(out, a)
		}
	}
	return out
}

func NewGateRules() *GateRules {
	return &GateRules{opener: newOpener(), table: &nftables.Table{Family: nftables.TableFamilyNetdev, Name: GateTable}}
}

// fit makes the rules what w wants, if they are not. look: also if the kernel says that nothing was committed since the last look.
// Whenever the rules are new and nothing is open in them yet, made is called.
func (g *GateRules) fit(w GateWish, look bool, made func()) (out GateOutcome) {
	if look {
		g.whole = 0
	}
	same := g.up && g.made.Is(w)
	switch {
	case len(w.VIPs) == 0 && g.Left: // what is no VIP any more may be anybody's
		g.remove(w.Why)
	case len(w.VIPs) == 0:
		g.Why = w.Why
	case !same || !g.intact():
		out.Made, out.Mended = true, same
		out.Err = g.install(w, made)
	}
	out.Wish, out.State, out.verified = w, g.GateState, g.whole != 0
	return out
}

// install makes the table for w. Nothing is open in it: an element made here would live from when the kernel has done it, which may be
// long after a lease was looked at.
func (g *GateRules) install(w GateWish, made func()) error {
	g.egress = true
	err := g.build(w)
	if err != nil && !errors.Is(err, errUnanswered) {
		g.egress = false // before Linux 5.16 there is no such hook; the ingress half is the one that matters
		err = g.build(w)
	}
	if g.Left && made != nil {
		made()
	}
	if err == nil {
		err = g.prove()
	}
	switch {
	case errors.Is(err, errUnanswered):
		g.up, g.Why = false, err.Error() // left as it is, and opened; the next try makes it anew
		return err
	case err != nil:
		g.remove(err.Error())
		return err
	}
	g.made, g.up, g.Why = w, true, ""
	g.incomingOnly = !g.egress
	return nil
}

func (g *GateRules) Open() error {
	if err := g.opener.open(); err != nil {
		return err
	}
	if g.ask == nil {
		ask, err := OpenAsker(unix.NETLINK_NETFILTER)
		if err != nil {
			return errNoRules(err)
		}
		g.ask = ask
	}
	if g.Conn == nil {
		c, err := OpenRules()
		if err != nil {
			return err
		}
		g.Conn = c
	}
	return nil
}

func (g *GateRules) build(w GateWish) error {
	if err := g.Open(); err != nil {
		return err
	}
	// A kernel without nftables would answer only one message of a batch.
	if _, err := g.ask.Generation(); err != nil {
		return errNoRules(err)
	}
	c := g.Conn
	c.AddTable(g.table) // so that there is one to delete: add, delete and make anew are one transaction
	c.DelTable(g.table)
	c.AddTable(g.table)
	fams := gateFamilies()
	for i := range fams {
		f := &fams[i]
		f.vips = &nftables.Set{Table: g.table, Name: "vips" + f.suffix, KeyType: f.key, KeyByteOrder: binaryutil.BigEndian}
		if err := c.AddSet(f.vips, Elements(f.of(w.VIPs), 0)); err != nil {
			return fmt.Errorf("gate: %w", err)
		}
		f.live = &nftables.Set{Table: g.table, Name: "live" + f.suffix, KeyType: f.key, KeyByteOrder: binaryutil.BigEndian,
			HasTimeout: true, Dynamic: true, Timeout: time.Duration(model.Gates[0]), Size: liveSize}
		if err := c.AddSet(f.live, nil); err != nil {
			return fmt.Errorf("gate: %w", err)
		}
	}
	g.tickChain(&fams)
	for i, dev := range w.Devs {
		in := g.chain(fmt.Sprintf("in-%d", i), nftables.ChainHookIngress, dev.Name)
		g.shut(in, &fams[0], isARP, netPart(6, 2), is(0, 1), addressAt(24, 4)) // opcode 1, request; the target address
		g.shut(in, &fams[1], isND(NDSolicit), targetOfND...)
		if !g.egress {
			continue
		}
		out := g.chain(fmt.Sprintf("out-%d", i), nftables.ChainHookEgress, dev.Name)
		g.shut(out, &fams[0], isARP, addressAt(14, 4))
		g.shut(out, &fams[1], isND(ndAdvertise), targetOfND...)
		g.shut(out, &fams[1], isND(NDSolicit), addressAt(8, 16))
	}
	err := Commit(c)
	if err == nil || errors.Is(err, errUnanswered) {
		g.Left = true
	}
	if err != nil {
		return errNoRules(err)
	}
	found, _ := g.ask.Fingerprint(g.table) // After an error, the next look makes the table again.
	g.handle = found.Handle
	return nil
}

func errNoRules(err error) error {
	return fmt.Errorf("nftables (the kernel's netdev family and CAP_NET_ADMIN are needed): %w", err)
}

func Elements(addrs []netip.Addr, d time.Duration) []nftables.SetElement {
	var out []nftables.SetElement
	for _, a := range addrs {
		out = append(out, nftables.SetElement{Key: a.AsSlice(), Timeout: d})
	}
	return out
}

// netPart loads a part of the network layer's packet.
func netPart(off, n uint32) expr.Any {
	return &expr.Payload{DestRegister: RegKey, Base: expr.PayloadBaseNetworkHeader, Offset: off, Len: n}
}

// addressAt loads the key for shut.
func addressAt(off, n uint32) *expr.Payload {
	return &expr.Payload{DestRegister: Overlapped, Base: expr.PayloadBaseNetworkHeader, Offset: off, Len: n}
}

// targetOfND is listed as the destination, because Debian 12's nft has no name for it.
var targetOfND = []expr.Any{addressAt(24, 16), Unlisted(*addressAt(ndTarget-ndHead, 16))}

// is compares what was loaded last.
func is(b ...byte) expr.Any { return &expr.Cmp{Op: expr.CmpOpEq, Register: RegKey, Data: b} }

// isARP and isND begin a rule. Discovery is looked for right behind the IPv6 header: with extension headers before it, an answer still
// has to pass the way out, where the kernel's own never has any.
var isARP = []expr.Any{&expr.Meta{Key: expr.MetaKeyPROTOCOL, Register: RegKey}, is(0x08, 0x06)}

func isND(typ byte) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyPROTOCOL, Register: RegKey}, is(0x86, 0xdd),
		netPart(6, 1), is(unix.IPPROTO_ICMPV6), netPart(ndType-ndHead, 1), is(typ),
	}
}

func (g *GateRules) tickChain(fams *[2]gateFamily) {
	ch := g.chain("tick", nftables.ChainHookIngress, "lo")
	port := binary.BigEndian.AppendUint16(nil, gatePort)
	// Nearly all other traffic of the loopback leaves at the first of these rules.
	require := func(load expr.Any, value ...byte) {
		g.Conn.AddRule(&nftables.Rule{Table: g.table, Chain: ch, Exprs: []expr.Any{
			load, &expr.Cmp{Op: expr.CmpOpNeq, Register: RegKey, Data: value}, &expr.Verdict{Kind: expr.VerdictAccept},
		}})
	}
	require(netPart(22, 2), port...)
	require(&expr.Meta{Key: expr.MetaKeyPROTOCOL, Register: RegKey}, 0x08, 0x00)
	require(netPart(0, 1), 0x45)
	require(netPart(9, 1), unix.IPPROTO_UDP)
	for i, d := range model.Gates {
		for _, f := range fams {
			g.tickRule(ch, &f, byte(i), 1, d)
			g.tickRule(ch, &f, byte(i)|gateMany, GateBatch, d)
		}
	}
}

// tickRule opens the gate for d, for the n addresses in a datagram of that class.
func (g *GateRules) tickRule(ch *nftables.Chain, f *gateFamily, class byte, n uint32, d int64) {
	s, size := g.secretFor(class|f.class), uint32(f.proof.BitLen()/8)
	// The listing shows each address as the source of a packet of its family.
	protocol, source := []byte{0x08, 0x00}, addressAt(12, 4)
	if f.proof.Is6() {
		protocol, source = []byte{0x86, 0xdd}, addressAt(8, 16)
	}
	exprs := append([]expr.Any{netPart(28, 8), is(s[:]...)}, listedComparison(expr.MetaKeyPROTOCOL, expr.CmpOpEq, protocol)...)
	exprs = append(exprs, source)
	// An element keeps the timeout that it was added with, and an update sets only when it expires.
	// The kernel refuses a saved element that expires after its timeout, so that is the longest one.
	open := func(op uint32, d int64) expr.Any {
		return &expr.Dynset{SrcRegKey: Overlapped, SetName: f.live.Name, SetID: f.live.ID, Operation: op, Timeout: time.Duration(d)}
	}
	for k := range n {
		exprs = append(exprs, Unlisted(*addressAt(36+k*size, size)), open(unix.NFT_DYNSET_OP_ADD, slices.Max(model.Gates[:])), open(unix.NFT_DYNSET_OP_UPDATE, d))
	}
	g.Conn.AddRule(&nftables.Rule{Table: g.table, Chain: ch, Exprs: append(exprs, &expr.Verdict{Kind: expr.VerdictDrop})})
}

func (g *GateRules) chain(name string, hook *nftables.ChainHook, dev string) *nftables.Chain {
	ch := g.Conn.AddChain(&nftables.Chain{Name: name, Table: g.table, Type: nftables.ChainTypeFilter,
		Hooknum: hook, Priority: nftables.ChainPriorityFilter, Device: dev})
	g.Conn.AddRule(DisableCopies(ch))
	return ch
}

// shut adds a rule: what is such a packet and has as its key an address that is a VIP and not live is dropped.
func (g *GateRules) shut(ch *nftables.Chain, f *gateFamily, such []expr.Any, key ...expr.Any) {
	g.Conn.AddRule(&nftables.Rule{Table: g.table, Chain: ch, Exprs: slices.Concat(such, key, []expr.Any{
		&expr.Lookup{SourceRegister: Overlapped, SetName: f.vips.Name, SetID: f.vips.ID},
		&expr.Lookup{SourceRegister: Overlapped, SetName: f.live.Name, SetID: f.live.ID, Invert: true},
		&expr.Verdict{Kind: expr.VerdictDrop},
	})})
}

// prove sends ticks for addresses that nobody has and looks whether they arrived. It fails where loopback is down, or the
// kernel took the rules but does not run them: a gate that can't be opened would be worse than none.
func (g *GateRules) prove() error {
	for _, f := range gateFamilies() {
		set, err := g.Conn.GetSetByName(g.table, "live"+f.suffix)
		if err != nil {
			return fmt.Errorf("read the rules of the ARP gate: %w", err)
		}
		arrived := func() (bool, error) {
			got, err := g.Conn.GetSetElements(set)
			return slices.ContainsFunc(got, func(e nftables.SetElement) bool { return slices.Equal(e.Key, f.proof.AsSlice()) }), err
		}
		ok := false
		for range 20 { // Each try has its own tick, since on a slow host one may expire unseen.
			if err := g.tick(f.proof, model.Gates[len(model.Gates)-1]); err != nil {
				return fmt.Errorf("open the ARP gate (is the loopback interface up?): %w", err)
			}
			if ok, err = arrived(); err != nil {
				return fmt.Errorf("read the rules of the ARP gate: %w", err)
			} else if ok {
				break
			}
			time.Sleep(provePause)
		}
		if !ok {
			return fmt.Errorf("a test packet on the loopback interface does not reach the rules of the ARP gate")
		}
	}
	return nil
}

// intact is whether all that build made is still there, as far as can be told. Rules, sets and chains change by a commit, which the
// kernel counts, and with an interface, of which hearKernel says so: else nothing has to be looked at.
func (g *GateRules) intact() bool {
	now, _ := g.ask.Generation() // What is committed during the look causes another one.
	if now != 0 && now == g.whole {
		return true
	}
	g.whole = 0
	whole, err := g.look()
	if err == nil && whole {
		g.whole = now
	}
	return err != nil || whole
}

// look compares the numbers of rules and addresses in the kernel with those that build made.
func (g *GateRules) look() (whole bool, err error) {
	forDevice := 3
	if g.egress {
		forDevice += 4
	}
	want := Fingerprint{Handle: g.handle, Rules: 5 + 4*len(model.Gates) + forDevice*len(g.made.Devs)}
	if found, err := g.ask.Fingerprint(g.table); err != nil || found != want {
		return false, err
	}
	four, err4 := g.ask.gateElements(g.table, "vips4")
	six, err6 := g.ask.gateElements(g.table, "vips6")
	if err = cmp.Or(err4, err6); errors.Is(err, unix.ENOENT) {
		return false, nil
	}
	return four+six == len(g.made.VIPs), err
}

// remove takes the table away, because of why. Where that can't be done it goes on being opened, until somebody tries again.
func (g *GateRules) remove(why string) {
	g.up, g.Why = false, why
	if g.Conn == nil {
		return
	}
	g.Conn.AddTable(g.table)
	g.Conn.DelTable(g.table)
	if err := Commit(g.Conn); err == nil {
		g.Left = false
	}
}

func (g *GateRules) Close() {
	if g.Left {
		g.remove("the guard is exiting")
	}
	g.ask.Close()
	g.opener.close()
}
