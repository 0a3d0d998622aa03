package lab

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"syscall"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Sickness is a fault that leaves a host's link up and its processes running, while it serves
// no client.
type Sickness struct {
	Key, Title string

	// Inflict breaks h, whose traffic the process with that ID carries.
	Inflict func(h *Host, pid int) (repair func() error, err error)
}

// LostLease takes a host's own addresses and default routes, as the end of a DHCP lease does.
var LostLease = Sickness{"lease-lost", "host loses its DHCP lease", loseLease}

// NoPorts leaves a host no source port for a new connection.
var NoPorts = Sickness{"no-ports", "host runs out of source ports", reservePorts}

// Sicknesses are the faults that a host's own health checks reveal.
var Sicknesses = []Sickness{
	LostLease,
	{"input-drop", "host's firewall drops all input", dropInput},
	{"output-drop", "host's firewall drops new output", dropNewOutput},
	{"vpn-route", "a VPN takes the route to the host's network", divertSubnet},
	NoPorts,
	{"no-descriptors", "agent (proxy) runs out of file descriptors", limitDescriptors},
	{"tcp-lost", "host's TCP segments are lost", dropTCP},
}

func loseLease(h *Host, _ int) (func() error, error) {
	four, six := netip.PrefixFrom(h.Addr, Subnet.Bits()), netip.PrefixFrom(h.Addr6, Subnet6.Bits())
	links := h.ns().links
	routes, err := links.RouteList(h.link, netlink.FAMILY_ALL)
	eachGateway := func(change func(*netlink.Route) error) (err error) {
		for _, r := range routes {
			if r.Gw != nil {
				err = errors.Join(err, change(&r))
			}
		}
		return err
	}
	repair := func() error { return errors.Join(h.AddAddr(four), h.AddAddr(six), eachGateway(links.RouteReplace)) }
	// As under systemd, the other addresses of the subnet stay.
	err = errors.Join(err, h.Sysctl("net.ipv4.conf."+Interface+".promote_secondaries", "1"))
	return repair, errors.Join(err, eachGateway(links.RouteDel), h.DelAddr(four), h.DelAddr(six))
}

func dropInput(h *Host, _ int) (func() error, error) { return h.drop(nftables.ChainHookInput) }

func dropNewOutput(h *Host, _ int) (func() error, error) {
	zero := make([]byte, 4)
	return h.drop(nftables.ChainHookOutput, append(notLoopback(),
		&expr.Ct{Key: expr.CtKeySTATE, Register: 1},
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 4, Mask: binaryutil.NativeEndian.PutUint32(expr.CtStateBitNEW), Xor: zero},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: zero})...)
}

func dropTCP(h *Host, _ int) (func() error, error) {
	return h.drop(nftables.ChainHookPostrouting, append(notLoopback(),
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1},
		&expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: []byte{unix.IPPROTO_TCP}})...)
}

func notLoopback() []expr.Any {
	const loopbackIndex = 1
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyOIF, Register: 1},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: binaryutil.NativeEndian.PutUint32(loopbackIndex)},
	}
}

// drop makes the host's firewall drop the packets that match.
func (h *Host) drop(hook *nftables.ChainHook, match ...expr.Any) (repair func() error, err error) {
	table := &nftables.Table{Family: nftables.TableFamilyINet, Name: "sickness"}
	commit := func(change func(*nftables.Conn)) error {
		return h.Run(func() error {
			c, err := nftables.New()
			if err != nil {
				return err
			}
			change(c)
			return c.Flush()
		})
	}
	repair = func() error { return commit(func(c *nftables.Conn) { c.DelTable(table) }) }
	return repair, commit(func(c *nftables.Conn) {
		chain := c.AddChain(&nftables.Chain{
			Table: c.AddTable(table), Name: "filter", Type: nftables.ChainTypeFilter,
			Hooknum: hook, Priority: nftables.ChainPriorityFilter,
		})
		c.AddRule(&nftables.Rule{Table: table, Chain: chain, Exprs: append(match, &expr.Verdict{Kind: expr.VerdictDrop})})
	})
}

// divertSubnet adds more specific routes through an interface that leads nowhere.
func divertSubnet(h *Host, _ int) (func() error, error) {
	links := h.ns().links
	tunnel := &netlink.Veth{LinkAttrs: netlink.NewLinkAttrs(), PeerName: "vpn1"}
	tunnel.Name = "vpn0"
	if err := links.LinkAdd(tunnel); err != nil {
		return nil, fmt.Errorf("add a tunnel to %s: %w", h, err)
	}
	err := links.LinkSetUp(tunnel)
	for _, other := range h.world.Hosts() {
		for _, a := range []netip.Addr{other.Addr, other.Addr6} {
			to := addrOf(netip.PrefixFrom(a, a.BitLen())).IPNet
			err = errors.Join(err, links.RouteAdd(&netlink.Route{LinkIndex: tunnel.Index, Dst: to}))
		}
	}
	return func() error { return links.LinkDel(tunnel) }, err
}

func reservePorts(h *Host, _ int) (func() error, error) {
	const setting = "net.ipv4.ip_local_reserved_ports"
	return func() error { return h.Sysctl(setting, "\n") }, h.Sysctl(setting, "1024-65535")
}

// limitDescriptors runs prlimit as the user of the process. Root would need CAP_SYS_RESOURCE for
// that, which containers lack.
func limitDescriptors(_ *Host, pid int) (func() error, error) {
	var owner unix.Stat_t
	if err := unix.Stat(fmt.Sprint("/proc/", pid), &owner); err != nil {
		return nil, fmt.Errorf("find the user of process %d: %w", pid, err)
	}
	prlimit := func(args ...string) (string, error) {
		cmd := Command("prlimit", append(args, fmt.Sprint("--pid=", pid))...)
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: owner.Uid, Gid: owner.Gid, NoSetGroups: true}
		out, err := cmd.CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("prlimit: %w: %s", err, out)
		}
		return strings.TrimSpace(string(out)), nil
	}
	set := func(soft string) error {
		_, err := prlimit("--nofile=" + soft + ":")
		return err
	}
	was, err := prlimit("--nofile", "--output=SOFT", "--noheadings")
	if err != nil {
		return nil, err
	}
	return func() error { return set(was) }, set("3")
}
