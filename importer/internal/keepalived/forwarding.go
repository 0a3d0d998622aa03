package keepalived

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// forwardedIdle is skein's default for connections in the kernel. It is written out, so that it also
// holds on a node that has to serve as a proxy.
const forwardedIdle = 3 * time.Hour

// methodOf returns the line that sets the forwarding method in a block, and the method in upper case.
func methodOf(block node) (line node, method string) {
	for _, word := range []string{"lb_kind", "lvs_method"} {
		if line, ok := block.find(word); ok {
			return line, strings.ToUpper(line.word(1))
		}
	}
	return block, ""
}

// forwarding returns the value of "forwarding" for a service, or "" if it becomes a proxy.
func (r *reader) forwarding(service node, port string) string {
	line, _ := methodOf(service)
	method, obstacle := kernelMethod(service, port)
	if method == "NAT" && r.hasAddress(service) {
		obstacle = "a server has this address for a service with DR, and cannot answer packets from it"
	}
	switch {
	case obstacle != "":
		r.note(line, draft.Decide, obstacle+", so skein is a proxy here: servers must listen on their own addresses, and see the node's address instead of the client's",
			"for TCP, `proxy_protocol` in the backend sends the client's address")
		return ""
	case method == "": // It has no server, which the caller reports.
		return ""
	}
	r.note(service, draft.Changed, "the kernel forwards these packets before the input chain of the host's firewall, so its rules no longer refuse clients of this service",
		"write the networks into `allow` or `deny` of the frontend")
	if method == "DR" {
		return "direct"
	}
	r.note(line, draft.Decide, "servers see the service's address instead of the client's, so their logs and access rules no longer tell clients apart",
		"with `forwarding = \"direct\"` they see the client's address")
	return "nat"
}

// kernelMethod returns the method that all servers of a service have, or why skein cannot forward
// to them in the kernel.
func kernelMethod(service node, port string) (method, obstacle string) {
	at, err := netip.ParseAddr(service.word(1))
	if err != nil || at.IsUnspecified() || at.IsLoopback() {
		return "", "the service has no address on a network"
	}
	for _, s := range service.inner {
		own := serverMethod(service, s)
		if own == "" {
			continue
		}
		addr, err := netip.ParseAddr(s.word(1))
		most, _ := s.find("uthreshold")
		switch {
		case own != "NAT" && own != "DR":
			return "", "skein has no method " + own
		case method != "" && own != method:
			return "", "the servers have different methods"
		case err != nil || addr.IsLoopback() || addr.IsUnspecified():
			return "", "server " + s.word(1) + " is not on a network"
		case addr.Is4() != at.Is4():
			return "", "server " + s.word(1) + " has an address of another family"
		case own == "DR" && orPort(s.word(2), port) != port:
			return "", "server " + s.word(1) + " has another port"
		case most.word(1) != "" && most.word(1) != "0":
			return "", "the kernel cannot keep to uthreshold"
		}
		method = own
	}
	return method, ""
}

// serverMethod returns the method of a server of a service, or "" if the line is no server.
func serverMethod(service, s node) string {
	_, own := methodOf(s)
	_, usual := methodOf(service)
	switch strings.ToLower(s.words[0]) {
	case "sorry_server":
		line, _ := service.find("sorry_server_lvs_method")
		own = strings.ToUpper(line.word(1))
	case "real_server":
	default:
		return ""
	}
	return cmp.Or(own, usual, "NAT")
}

// hasAddress reports whether a server of a service gets packets for the same address by DR.
func (r *reader) hasAddress(service node) bool {
	at, _ := netip.ParseAddr(service.word(1))
	names := func(text string) bool { a, err := netip.ParseAddr(text); return err == nil && a == at }
	for _, other := range r.services {
		same := names(other.word(1)) || slices.ContainsFunc(r.serviceGroups, func(g node) bool {
			return g.word(1) == other.word(2) && slices.ContainsFunc(g.inner, func(member node) bool { return names(member.words[0]) })
		})
		for _, s := range other.inner {
			if same && serverMethod(other, s) == "DR" && slices.ContainsFunc(service.inner, func(own node) bool {
				return serverMethod(service, own) != "" && own.word(1) == s.word(1)
			}) {
				return true
			}
		}
	}
	return false
}
