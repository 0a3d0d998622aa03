package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/node/service"
)

// newHost is what a host is told that becomes a node: its own file, or what to write into one where there is none, and whether to start its service.
type newHost struct {
	file            string
	named           bool // --config was given
	name, advertise string
	role            string
	start           bool
}

// flags gives cmd the flags that founding and joining have in common.
func (h *newHost) flags(cmd *cobra.Command) {
	session.NodeFileFlag(cmd, &h.file)
	cmd.Flags().StringVar(&h.name, "name", "", "name of this node (default the host's name)")
	cmd.Flags().StringVar(&h.advertise, "advertise", "", "address of this host for the other nodes (default its only one, or the one that routes to the cluster)")
	cmd.Flags().BoolVar(&h.start, "start", false, "also start the service, now and at every boot")
}

// conf reads the host's own file, or writes it; toward is the cluster's address, "" for who founds it. written says that the file is new:
// it is to go again when the host does not become a node, because the next try may be about another cluster.
func (h *newHost) conf(c *Commands, toward string) (conf *config.Node, written bool, err error) {
	if h.start {
		if _, err := exec.LookPath("systemctl"); err != nil {
			return nil, false, advice.Errorf("leave --start out, and run `skein agent`", "there is no systemd here that could start the service")
		}
	}
	if _, err := os.Stat(h.file); h.named || !errors.Is(err, fs.ErrNotExist) {
		conf, err := c.NodeFile(h.file)
		if err != nil {
			return nil, false, err
		}
		return conf, false, cmp.Or(h.agrees(conf), c.Host.CheckNoOtherData(h.file, conf))
	}
	text, err := h.text(toward)
	if err != nil {
		return nil, false, err
	}
	conf, diags := config.ParseNode(h.file, []byte(text))
	c.PrintFound(diags)
	if diags.HasErrors() {
		return nil, false, term.Usagef("give --name or --advertise", "these settings of the host are not valid for a node")
	}
	if err := c.Host.CheckNoOtherData(h.file, conf); err != nil {
		return nil, false, err
	}
	if a, err := netip.ParseAddr(h.advertise); err == nil && !session.OwnsAddress(a) {
		fmt.Fprintf(c.ErrOut, "%s this host does not have the address %v: other nodes cannot reach it before it does\n", term.Painter(c.Color(c.ErrTTY)).Paint(term.Warn, "warning:"), a)
		fmt.Fprintf(c.ErrOut, " %s if it is an error, correct advertise in %s, and restart the agent\n", term.Painter(c.Color(c.ErrTTY)).Paint(term.Dim, "hint:"), h.file)
	}
	if err := os.MkdirAll(filepath.Dir(h.file), 0o755); err != nil {
		return nil, false, advice.Explain(err)
	}
	if err := durable.Create(h.file, []byte(text), 0o644); err != nil {
		return nil, false, advice.Explain(err)
	}
	return conf, true, nil
}

// agrees refuses a flag that says something else than the file, which is what counts.
func (h *newHost) agrees(conf *config.Node) error {
	for _, f := range []struct{ flag, given, has string }{
		{"name", h.name, conf.Name}, {"advertise", h.advertise, conf.Advertise.String()}, {"role", h.role, conf.Role.String()},
	} {
		if f.given != "" && f.given != f.has {
			return term.Usagef("leave --"+f.flag+" out, or change it in the file", "%s has %s = %q", h.file, f.flag, f.has)
		}
	}
	return nil
}

// text is the file for a host that has none.
func (h *newHost) text(toward string) (string, error) {
	name := h.name
	if name == "" {
		host, err := os.Hostname()
		if err != nil {
			return "", advice.Explain(err)
		}
		if name, _, _ = strings.Cut(host, "."); name == "localhost" {
			return "", term.Usagef("name the node, as in --name lb1", "this host has no hostname other than localhost")
		}
	}
	advertise := h.advertise
	if advertise == "" {
		a, err := ownAddress(toward)
		if err != nil {
			return "", err
		}
		advertise = a.String()
	}
	text := fmt.Sprintf("name      = %q\ndata_dir  = %q\nadvertise = %q\n", name, client.DefaultDir, advertise)
	if h.role != "" && h.role != config.Balancer.String() {
		text += fmt.Sprintf("role      = %q\n", h.role)
	}
	return text, nil
}

// ownAddress is the address from which this host reaches the cluster at toward; who founds one has to have a single address.
func ownAddress(toward string) (netip.Addr, error) {
	if toward != "" {
		host := toward
		if h, _, err := net.SplitHostPort(toward); err == nil {
			host = h
		}
		conn, err := net.Dial("udp", net.JoinHostPort(host, fmt.Sprint(config.DefaultPort))) // asks the routing table; nothing is sent
		if err != nil {
			return netip.Addr{}, noRoute(host, err)
		}
		defer conn.Close()
		return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap(), nil
	}
	links, err := net.Interfaces()
	if err != nil {
		return netip.Addr{}, advice.Explain(err)
	}
	all := map[string][]netip.Addr{}
	for _, l := range links {
		if l.Flags&net.FlagUp == 0 || l.Flags&net.FlagLoopback != 0 {
			continue
		}
		nets, err := l.Addrs()
		if err != nil {
			return netip.Addr{}, advice.Explain(err)
		}
		for _, n := range nets {
			if p, err := netip.ParsePrefix(n.String()); err == nil {
				all[l.Name] = append(all[l.Name], p.Addr())
			}
		}
	}
	return onlyAddress(all)
}

// noRoute is the error of a host that cannot even send to the cluster at host.
func noRoute(host string, err error) error {
	if errors.Is(err, syscall.ENETUNREACH) {
		return advice.Errorf("check the address that you typed, and this host's own: ip address; ip route", "this host has no route to %s", host)
	}
	return NotMember(err)
}

// containerBridge matches the interfaces that Docker, Podman, libvirt, LXC and CNI make for what runs on the host: other hosts do not reach their addresses.
var containerBridge = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(docker\d+|br-[0-9a-f]{12}|podman\d+|virbr\d+|lxcbr\d+|lxdbr\d+|cni\d+|cni-podman\d+)$`)
})

// onlyAddress is the one IPv4 address that a host has, by interface, or else its one IPv6 address. Of several none is better than another: the one
// that is right is the one that the other nodes reach.
func onlyAddress(all map[string][]netip.Addr) (netip.Addr, error) {
	var four, six []netip.Addr
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if containerBridge().MatchString(name) {
			continue
		}
		for _, a := range all[name] {
			switch {
			case !a.IsGlobalUnicast():
			case a.Is4():
				four = append(four, a)
			default:
				six = append(six, a)
			}
		}
	}
	found := four
	if len(four) == 0 {
		found = six
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return netip.Addr{}, term.Usagef("configure one first, or give it: --advertise ADDRESS", "this host has no address that other hosts can reach")
	}
	return netip.Addr{}, term.Usagef("give the one for the other nodes: --advertise "+found[0].String(),
		"this host has more than one address: %s", joined(found))
}

func joined(addrs []netip.Addr) string {
	words := make([]string, len(addrs))
	for i, a := range addrs {
		words[i] = a.String()
	}
	return strings.Join(words, ", ")
}

// startWait is how long the agent of a new cluster may take until it leads it.
const startWait = 30 * time.Second

// firstToken is a token of the agent that has just started on this host.
func firstToken(ctx context.Context, conf *config.Node) (*document.Token, error) {
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	local := client.New(service.Socket(conf))
	defer local.Close()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		t, err := local.NewToken(ctx, document.TokenRequest{Role: config.Balancer.String(), ExpiresSeconds: int64(time.Hour / time.Second), Uses: 1})
		if err == nil {
			return t, nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil, cmp.Or(err, ctx.Err())
		}
	}
}
