package parse

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// forwardedIdle is the default idle time of a TCP connection that the kernel forwards. Neither end
// learns that it was forgotten, so it is longer than the two hours after which TCP sends
// keep-alives.
const forwardedIdle = 3 * time.Hour

// forwardingRules reads the word "forwarding", and refuses what the kernel cannot do.
type forwardingRules struct {
	frontends map[*config.Frontend]*syntax.Body // only those that the kernel forwards
}

// read reads the word in a frontend whose mode is known.
func (r *forwardingRules) read(p *Parser, b *syntax.Body, f *config.Frontend) {
	if f.Mode != config.TCP && f.Mode != config.UDP {
		return
	}
	e := b.Attr("forwarding")
	if e == nil {
		return
	}
	word, ok := p.OneOf(e, `"forwarding"`, config.ForwardingWords...)
	if !ok || word == config.ForwardProxy.String() {
		return
	}
	f.Forwarding = config.Forwarding(slices.Index(config.ForwardingWords, word))
	if r.frontends == nil {
		r.frontends = map[*config.Frontend]*syntax.Body{}
	}
	r.frontends[f] = b
}

// validate checks every frontend that the kernel forwards, with its backend.
func (r *forwardingRules) validate(p *Parser) {
	if len(r.frontends) == 0 {
		return
	}
	backends := config.BackendsByName(p.Config)
	ways := map[[2]netip.Addr]*config.Frontend{}
	for _, f := range p.Config.Frontends {
		front, be := r.frontends[f], backends[f.Backend]
		if front == nil {
			continue
		}
		k := kernelFrontend{p, f, front, be, p.backendBodies[be]}
		k.checkFrontend()
		k.checkRanges()
		if be != nil && be.Files == nil {
			k.checkBackend()
			k.checkServers()
			k.checkMixedMethods(ways)
			f.ForwardedIdle = k.idle()
		}
	}
}

// kernelFrontend is a frontend that the kernel forwards, and its backend.
type kernelFrontend struct {
	p     *Parser
	f     *config.Frontend
	front *syntax.Body
	be    *config.Backend
	back  *syntax.Body
}

// refuse reports the words of b that are used, at the word if it is written there.
func (k kernelFrontend) refuse(b *syntax.Body, all ...settings.Refusal) {
	for _, r := range all {
		if !r.Used {
			continue
		}
		at, hint := b.Header, "it comes from defaults: set it to 0 here, or"
		if b.Contains(r.Word) {
			at, hint = b.WordRange(r.Word), "delete it, or"
		}
		k.p.Errorf(at, fmt.Sprintf(`%s write forwarding = "proxy" in frontend %q`, hint, k.f.Name),
			"%q of %s cannot work with forwarding = %q: %s", r.Word, b.What, k.f.Forwarding, r.Why)
	}
}

func (k kernelFrontend) checkFrontend() {
	f, b := k.f, k.front
	k.refuse(b, settings.FrontendSettings.KernelRefusals(f, f.Mode)...)
	tcp := f.Mode == config.TCP // The words that udp never has are reported already.
	k.refuse(b,
		settings.Refusal{Used: tcp && b.Contains("tls"), Word: "tls", Why: settings.WhyUnread},
		settings.Refusal{Used: tcp && b.Contains("route"), Word: "route", Why: settings.WhyUnread},
		settings.Refusal{Used: tcp && b.Contains("bandwidth"), Word: "bandwidth", Why: "the kernel does not delay packets"},
		settings.Refusal{Used: tcp && b.Contains("priority"), Word: "priority", Why: settings.WhyNoQueue},
		settings.Refusal{Used: b.Contains("log") && !f.NoLog, Word: "log", Why: "the kernel writes no access log"},
		settings.Refusal{Used: f.Responses > 0 && f.Forwarding == config.ForwardDirect, Word: "responses", Why: "responses bypass skein with this forwarding mode"},
	)
	if n := len(f.Allow) + len(f.Deny); n > limits.ForwardedLists {
		k.p.Errorf(b.NameRange("forwarding"), "merge some of the lists",
			"%s has %d lists in allow and deny; the kernel reads at most %d", b.What, n, limits.ForwardedLists)
	}
	for _, name := range f.VIPs {
		if v := k.p.Config.VIP(name); v != nil && v.BGP && v.Spread {
			k.p.Errorf(b.ValueRange("forwarding"), "use a vip without spread",
				"forwarding = %q cannot work at vip %q: only the active node forwards, and with BGP and spread the routers send to every node", f.Forwarding, name)
		}
	}
	for _, a := range f.Bind {
		if a.IsUnspecified() || a.IsLoopback() {
			k.p.Errorf(b.ValueRange("bind"), "write a vip, or an address of a network interface",
				"%s cannot work with forwarding = %q: the kernel forwards single addresses on a network", a, f.Forwarding)
		}
	}
}

func (k kernelFrontend) checkBackend() {
	be, b := k.be, k.back
	k.refuse(b, settings.BackendSettings.KernelRefusals(be, k.f.Mode)...)
	k.refuse(b,
		settings.Refusal{Used: b.Contains("retries") && be.Retries.Attempts > 0, Word: "retries", Why: settings.WhyNoRetry},
		settings.Refusal{Used: b.Contains("queue"), Word: "queue", Why: settings.WhyNoQueue},
	)
	if t := b.Nested("timeouts"); t != nil {
		k.refuse(t, settings.Refusal{Used: t.Contains("connect"), Word: "connect", Why: settings.WhyNoRetry})
	}
	if h := b.Nested("hash"); h != nil {
		k.refuse(h, settings.Refusal{Used: be.HashBound > 0, Word: "bound", Why: "the kernel's hash table does not depend on the load"})
	}
	if be.Balance == config.LeastTime || be.Balance == config.First {
		k.p.Errorf(b.ValueRange("balance"), `write balance = "round_robin", "least_conn", "random" or "source_hash"`,
			"balance = %q of %s cannot work with forwarding = %q of frontend %q", be.Balance, b.What, k.f.Forwarding, k.f.Name)
	}
	if t := be.StickyTable; t != nil && t.Size > limits.ForwardedSticky {
		k.p.Errorf(k.p.ranges[stickyOf{be}], "write a smaller size",
			"the sticky table of %s has size %d; the kernel keeps at most %d clients", b.What, t.Size, limits.ForwardedSticky)
	}
}

func (k kernelFrontend) checkServers() {
	f, be := k.f, k.be
	refuse := func(s *config.Server, hint, why string) {
		k.p.Errorf(k.back.ServerRange(s), hint, "server %q of %s cannot work with forwarding = %q of frontend %q: %s",
			s.Name, k.back.What, f.Forwarding, f.Name, why)
	}
	listens, served := map[bool]bool{}, map[bool]bool{} // by whether the address is IPv4
	for _, l := range k.p.Config.Listeners(f) {
		listens[l.Addr.Addr().Is4()] = true
	}
	for _, s := range be.Servers {
		addr, known := s.Address.Addr(), s.Address.IsValid()
		served[true] = served[true] || !known || addr.Is4()
		served[false] = served[false] || !known || addr.Is6()
		otherPort := slices.IndexFunc(f.Ports, func(port uint16) bool { return port != s.Address.Port() })
		switch {
		case s.Socket != "" && f.Mode == config.TCP, addr.IsLoopback():
			refuse(s, `write forwarding = "proxy"`, "the kernel forwards only to other hosts")
		case s.MaxConnections > 0:
			refuse(s, "delete max_connections, or set it to 0 here if it comes from defaults", "it has max_connections, and "+settings.WhyNoQueue)
		case known && len(listens) > 0 && !listens[addr.Is4()]:
			refuse(s, "write an address of the frontend's family", "the kernel does not translate between IPv4 and IPv6")
		case known && f.Forwarding == config.ForwardDirect && otherPort >= 0 && !f.KeepsPort:
			refuse(s, `give the frontend one port, and its servers the same; or write forwarding = "nat"`,
				fmt.Sprintf("it has port %d, and the packets keep their port %d", s.Address.Port(), f.Ports[otherPort]))
		}
	}
	for is4, family := range map[bool]string{true: "IPv4", false: "IPv6"} {
		if listens[is4] && !served[is4] && listens[!is4] {
			k.p.Errorf(k.front.NameRange("forwarding"), "add the servers with their "+family+" addresses too",
				"%s has an %s address, and %s has no %s server: the kernel does not translate between IPv4 and IPv6",
				k.front.What, family, k.back.What, family)
		}
	}
}

// checkMixedMethods refuses nat and direct from one address to one host. For direct the host has
// the address itself, so it cannot answer packets that come from there. ways has the first frontend
// for each pair of a listener's and a server's address.
func (k kernelFrontend) checkMixedMethods(ways map[[2]netip.Addr]*config.Frontend) {
	seen := map[netip.Addr]bool{}
	for _, l := range k.p.Config.Listeners(k.f) {
		from := l.Addr.Addr()
		if seen[from] {
			continue
		}
		seen[from] = true
		for _, s := range k.be.Servers {
			way := [2]netip.Addr{from, s.Address.Addr()}
			if first := ways[way]; first == nil && way[1].BitLen() == from.BitLen() {
				ways[way] = k.f
			} else if first != nil && first.Forwarding != k.f.Forwarding {
				k.p.Errorf(k.front.NameRange("forwarding"), "use the same forwarding in both frontends, or different addresses",
					"frontends %q and %q forward from %s to %s by nat and by direct: a server that has the address for direct cannot answer it",
					first.Name, k.f.Name, from, way[1])
				return
			}
		}
	}
}

// idle returns how long a flow lasts without a packet. Timeouts that the file has set count as they
// do for a proxy.
func (k kernelFrontend) idle() time.Duration {
	if k.f.Mode == config.UDP {
		return k.f.Timeouts.Idle
	}
	if k.be.Timeouts.Tunnel > 0 {
		return k.be.Timeouts.Tunnel
	}
	var set []time.Duration
	note := func(b *syntax.Body, word string, value, usual time.Duration) {
		if t := b.Nested("timeouts"); value != usual || t != nil && t.Contains(word) {
			set = append(set, value)
		}
	}
	note(k.front, "client", k.f.Timeouts.Client, factory().frontend.Client)
	note(k.back, "server", k.be.Timeouts.Server, factory().backend.Server)
	if len(set) == 0 {
		return forwardedIdle
	}
	return slices.Min(set)
}
