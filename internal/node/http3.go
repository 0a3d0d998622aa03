package node

import (
	"net/netip"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/vip"
)

// http3Engine is an engine that may have HTTP/3 clients. The kernel does not list their connections, so the node asks the engine.
type http3Engine interface {
	Listeners() []engine.Listener
	HTTP3Mark() [vip.QUICMark]byte
	HTTP3Connections([]netip.Addr) []engine.HTTP3Connection
	EndHTTP3([]netip.Addr)
}

// http3Connections returns the HTTP/3 connections to addrs.
func (n *Node) http3Connections(addrs []netip.Addr) []engine.HTTP3Connection {
	if e, ok := n.plane.Engine().(http3Engine); ok && len(addrs) > 0 {
		return e.HTTP3Connections(addrs)
	}
	return nil
}

// endHTTP3 closes the HTTP/3 connections to addrs.
func (n *Node) endHTTP3(addrs []netip.Addr) {
	if e, ok := n.plane.Engine().(http3Engine); ok {
		e.EndHTTP3(addrs)
	}
}

// http3 returns where the engine serves HTTP/3, and the mark of its connections.
func (n *Node) http3() (at []netip.AddrPort, mark [vip.QUICMark]byte) {
	e, ok := n.plane.Engine().(http3Engine)
	if !ok {
		return nil, mark
	}
	for _, l := range e.Listeners() {
		if l.HTTP3 {
			at = append(at, l.Addr)
		}
	}
	return at, e.HTTP3Mark()
}
