package lab

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// wire is what the switch lets through. A cut swallows every frame, ARP too, and leaves the link up, as a switch or a VLAN
// that went wrong does; Unplug takes the link down, which the host notices.
type wire struct {
	conn  *nftables.Conn
	table *nftables.Table
	chain *nftables.Chain

	mu sync.Mutex
	// mu guards the following.
	cut    map[[2]*Host]bool // from, to
	noIP   map[[2]*Host]bool // from, to
	silent map[*Host]bool    // powered off
	down   map[*Host]bool    // unplugged
	lossy  map[*Host]uint32  // the percentage of its frames that is lost, both ways
}

func newWire(sw *space) (*wire, error) {
	w := &wire{cut: map[[2]*Host]bool{}, silent: map[*Host]bool{}, down: map[*Host]bool{}, lossy: map[*Host]uint32{}}
	w.noIP = map[[2]*Host]bool{}
	err := sw.do(func() (err error) {
		w.conn, err = nftables.New(nftables.AsLasting())
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("open nftables: %w", err)
	}
	w.table = w.conn.AddTable(&nftables.Table{Name: "lab", Family: nftables.TableFamilyBridge})
	w.chain = w.conn.AddChain(&nftables.Chain{
		Name: "forward", Table: w.table, Type: nftables.ChainTypeFilter,
		Hooknum: nftables.ChainHookForward, Priority: nftables.ChainPriorityFilter,
	})
	if err := w.conn.Flush(); err != nil {
		w.conn.CloseLasting()
		return nil, fmt.Errorf("make nftables' bridge chain (does the kernel have nf_tables_bridge?): %w", err)
	}
	return w, nil
}

func (w *wire) close() { w.conn.CloseLasting() }

// Cut separates h from all other hosts, both ways.
func (w *World) Cut(h *Host) error {
	others := w.Hosts()
	return w.wire.change("cut "+h.Name, func() {
		for _, o := range others {
			if o != h {
				w.wire.cut[[2]*Host{h, o}], w.wire.cut[[2]*Host{o, h}] = true, true
			}
		}
	})
}

// SetCuts replaces all cuts in one step. cut reports whether frames from one host to another are lost.
func (w *World) SetCuts(cut func(from, to *Host) bool) error {
	hosts := w.Hosts()
	return w.wire.change("set cuts", func() {
		clear(w.wire.cut)
		for _, from := range hosts {
			for _, to := range hosts {
				if from != to && cut(from, to) {
					w.wire.cut[[2]*Host{from, to}] = true
				}
			}
		}
	})
}

// CutOneWay swallows what from sends to to; the other direction stays.
func (w *World) CutOneWay(from, to *Host) error {
	return w.wire.change(fmt.Sprintf("cut %s to %s", from.Name, to.Name), func() { w.wire.cut[[2]*Host{from, to}] = true })
}

// Partition separates the groups from one another. Hosts in no group still reach everybody.
func (w *World) Partition(groups ...[]*Host) error {
	var ns [][]string
	for _, g := range groups {
		ns = append(ns, names(g))
	}
	return w.wire.change(fmt.Sprintf("partition %v", ns), func() {
		for i, g := range groups {
			for j, o := range groups {
				if i == j {
					continue
				}
				for _, a := range g {
					for _, b := range o {
						w.wire.cut[[2]*Host{a, b}] = true
					}
				}
			}
		}
	})
}

// Firewall drops IPv4 between h and the others, or passes it again. ARP is not affected.
func (w *World) Firewall(h *Host, others []*Host, drop bool) error {
	return w.wire.change("filter "+h.Name, func() {
		for _, o := range others {
			w.wire.noIP[[2]*Host{h, o}], w.wire.noIP[[2]*Host{o, h}] = drop, drop
		}
	})
}

// Heal undoes every cut and plugs every cable in again. Hosts that were powered off stay off.
func (w *World) Heal() error {
	for _, h := range w.Hosts() {
		if err := w.Plug(h); err != nil {
			return err
		}
	}
	return w.wire.change("heal", func() {
		clear(w.wire.cut)
		clear(w.wire.noIP)
		clear(w.wire.lossy)
	})
}

// Lose makes the switch drop that percentage of the frames from and to h, by chance, until Heal.
func (w *World) Lose(h *Host, percent uint32) error {
	return w.wire.change("lose frames of "+h.Name, func() { w.wire.lossy[h] = percent })
}

// Unplug takes h's link down at the switch: unlike after Cut, h sees that it lost its carrier.
func (w *World) Unplug(h *Host) error { return w.plug(h, false) }

// Plug puts it up again.
func (w *World) Plug(h *Host) error { return w.plug(h, true) }

func (w *World) plug(h *Host, in bool) error {
	w.wire.mu.Lock()
	defer w.wire.mu.Unlock()
	if w.wire.down[h] != in {
		return nil
	}
	set := w.sw.links.LinkSetDown
	if in {
		set = w.sw.links.LinkSetUp
	}
	port, err := w.sw.links.LinkByName(portOf(h))
	if err == nil {
		err = set(port)
	}
	if err == nil && in {
		err = errors.Join(waitUp(w.sw, portOf(h)), waitUp(h.ns(), Interface))
	}
	if err != nil {
		return fmt.Errorf("move the plug of %s: %w", h.Name, err)
	}
	w.wire.down[h] = !in
	return nil
}

// silence cuts h from everybody, those too who are added later.
func (w *wire) silence(h *Host, yes bool) error {
	return w.change("silence "+h.Name, func() {
		if yes {
			w.silent[h] = true
			return
		}
		delete(w.silent, h)
		delete(w.down, h) // it comes back with a new cable
		for pair := range w.cut {
			if pair[0] == h || pair[1] == h {
				delete(w.cut, pair)
			}
		}
	})
}

// change applies f to the state and then the state to the switch, in one transaction: no frame sees half of it.
func (w *wire) change(what string, f func()) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	w.conn.FlushChain(w.chain)
	for pair := range w.cut {
		w.drop(atPort(expr.MetaKeyIIFNAME, pair[0]), atPort(expr.MetaKeyOIFNAME, pair[1]))
	}
	for pair, drop := range w.noIP {
		if drop {
			ip := hasMeta(expr.MetaKeyPROTOCOL, binary.BigEndian.AppendUint16(nil, unix.ETH_P_IP))
			w.drop(atPort(expr.MetaKeyIIFNAME, pair[0]), atPort(expr.MetaKeyOIFNAME, pair[1]), ip)
		}
	}
	for h := range w.silent {
		w.drop(atPort(expr.MetaKeyIIFNAME, h))
		w.drop(atPort(expr.MetaKeyOIFNAME, h))
	}
	for h, percent := range w.lossy {
		w.drop(atPort(expr.MetaKeyIIFNAME, h), byChance(percent))
		w.drop(atPort(expr.MetaKeyOIFNAME, h), byChance(percent))
	}
	if err := w.conn.Flush(); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// drop adds a rule that drops the frames that meet all conditions.
func (w *wire) drop(conditions ...[]expr.Any) {
	exprs := append(slices.Concat(conditions...), &expr.Verdict{Kind: expr.VerdictDrop})
	w.conn.AddRule(&nftables.Rule{Table: w.table, Chain: w.chain, Exprs: exprs})
}

func hasMeta(key expr.MetaKey, value []byte) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: key, Register: 1},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: value},
	}
}

// atPort matches the frames that enter or leave the switch at the port of h.
func atPort(key expr.MetaKey, h *Host) []expr.Any {
	name := make([]byte, unix.IFNAMSIZ)
	copy(name, portOf(h))
	return hasMeta(key, name)
}

func byChance(percent uint32) []expr.Any {
	return []expr.Any{
		&expr.Numgen{Register: 1, Modulus: 100, Type: unix.NFT_NG_RANDOM},
		&expr.Byteorder{SourceRegister: 1, DestRegister: 1, Op: expr.ByteorderHton, Len: 4, Size: 4},
		&expr.Cmp{Op: expr.CmpOpLt, Register: 1, Data: binary.BigEndian.AppendUint32(nil, percent)},
	}
}
