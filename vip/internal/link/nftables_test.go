package link

import (
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/model"
	"github.com/skeinlb/skein/vip/internal/space"
)

// withoutMemory returns a connection to a kernel that does what it is asked, and has no room for its
// responses. Each socket's buffer is full from the start.
func withoutMemory(t *testing.T) *nftables.Conn {
	t.Helper()
	c, err := OpenRules(func(c *netlink.Conn) error {
		err := c.SetReadBuffer(1)
		for range 32 {
			_, sent := c.Send(netlink.Message{Header: netlink.Header{Type: netlink.Noop, Flags: netlink.Request | netlink.Acknowledge}})
			err = errors.Join(err, sent)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestACommitThatTheKernelDoesNotAnswerEnds(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	table := &nftables.Table{Name: "unanswered", Family: nftables.TableFamilyNetdev}
	c := withoutMemory(t)
	c.AddTable(table)
	if err := Commit(c); !errors.Is(err, errUnanswered) {
		t.Errorf("no response at all: %v, want %v", err, errUnanswered)
	}
	if _, err := c.ListTables(); err == nil {
		t.Error("no response to a question, and no error")
	}

	c, err := OpenRules()
	if err != nil {
		t.Fatal(err)
	}
	tables, err := c.ListTables() // what was never answered was done
	if err != nil || !slices.ContainsFunc(tables, func(t *nftables.Table) bool { return t.Name == table.Name }) {
		t.Errorf("tables %v, %v; want %s among them", tables, err, table.Name)
	}
	c.FlushChain(&nftables.Chain{Table: table, Name: "missing"})
	if err := Commit(c); !errors.Is(err, unix.ENOENT) || errors.Is(err, errUnanswered) {
		t.Errorf("a kernel that refuses: %v, want %v alone", err, unix.ENOENT)
	}
}

// Nobody knows whether the kernel has made the gate. If it has, an address that is held must be answered for all the same; and with the first
// answer all is as it should be.
func TestAGateThatMayBeThereIsOpened(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	link := space.Link(t)
	g := NewGateRules()
	defer g.Close()
	vip := netip.MustParseAddr("198.18.0.50")
	install := func() error {
		return g.install(GateWish{VIPs: []netip.Addr{vip}, Devs: []GateDev{{link.Attrs().Name, link.Attrs().Index}}}, nil)
	}
	look, err := OpenRules()
	if err != nil {
		t.Fatal(err)
	}
	set := &nftables.Set{Table: g.table, Name: "live4", KeyType: nftables.TypeIPAddr, HasTimeout: true}
	opens := func() bool {
		t.Helper()
		for range 20 {
			if err := g.tick(vip, model.Gates[len(model.Gates)-1]); err != nil {
				t.Fatal(err)
			}
			live, err := look.GetSetElements(set)
			if err != nil {
				t.Fatal(err)
			}
			if slices.ContainsFunc(live, func(e nftables.SetElement) bool { return slices.Equal(e.Key, vip.AsSlice()) }) {
				return true
			}
		}
		return false
	}

	g.Conn = withoutMemory(t)
	if err := install(); !errors.Is(err, errUnanswered) || g.up || !g.Left {
		t.Fatalf("no response: %v, up %v, left %v; want %v, not up, and opened all the same", err, g.up, g.Left, errUnanswered)
	}
	if !opens() {
		t.Error("the gate that was made without a response can't be opened: the address is dead while it is held")
	}

	g.Conn = nil
	if err := install(); err != nil || !g.up || !g.intact() {
		t.Fatalf("the kernel responds again: %v, up %v; want a gate", err, g.up)
	}
	if !opens() {
		t.Error("the gate can't be opened")
	}

	g.ask.Close()
	g.ask.fd = -1
	if !g.intact() {
		t.Error("the gate counts as broken because the kernel cannot be asked")
	}
	g.ask = nil
	g.Conn = withoutMemory(t)
	g.remove("a test")
	if g.up || !g.Left {
		t.Errorf("removed without a response: up %v, left %v; want it opened still", g.up, g.Left)
	}

	g.Conn = nil
	if err := install(); err != nil {
		t.Fatal(err)
	}
	g.remove("a test")
	if g.up || g.Left {
		t.Errorf("removed: up %v, left %v; want neither", g.up, g.Left)
	}
	if chains, err := look.ListChainsOfTableFamily(nftables.TableFamilyNetdev); err != nil || len(chains) != 0 {
		t.Errorf("%d chains are left: %v", len(chains), err)
	}
}
