package replay

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/engine/sample"
)

// A derived connection may be given these values. Without any, it begins with a
// ClientHello that offers no protocol.
var (
	offeredProtocol = config.Operand{Field: config.FieldVariable, Name: "alpn"}
	firstBytes      = config.Operand{Field: config.FieldVariable, Name: "first bytes"}
)

// conditionalPassages returns a route for each passage with a condition, so that the search for
// openings treats it like a route of HTTP.
func conditionalPassages(f *config.Frontend) (all []*config.Route) {
	for _, c := range f.Conditions() {
		if p := c.Passage; p != nil {
			all = append(all, &config.Route{Name: p.Name, When: p.When, Backend: p.Backend, Map: p.Map, Pos: p.Pos})
		}
	}
	return all
}

// greetings returns the ways to begin a connection that the passages tell apart.
func greetings(passages []*config.Passage) []dimension {
	protocols := dimension{operand: offeredProtocol, values: []string{absent}}
	bytes := dimension{operand: firstBytes, values: []string{absent}}
	for _, p := range passages {
		protocols.values = append(protocols.values, p.ALPN...)
		bytes.values = append(bytes.values, p.Prefixes...)
		if p.Protocols != nil {
			bytes.values = append(bytes.values, "SSH-2.0", "GET / HTTP/1.1\r\n", "", other)
		}
	}
	return []dimension{protocols.distinct(), bytes.distinct()}
}

// pass returns the frontend that serves a connection to l, and whether skein terminates its TLS.
func (s *side) pass(l *listener, destination netip.Addr, e *sample.Entry) (_ *plan.Frontend, terminates, unsure bool) {
	connection := &plan.Scratch{Sampled: true, SNI: e.SNI, Port: cmp.Or(e.ProxiedPort, e.Port), Destination: destination, Certificate: anyCertificate}
	routes := l.front.Passages.For(e.Peer, connection)
	var passed *plan.Frontend
	if sent, given := s.assumed.given[firstBytes]; given {
		passed = routes.Inspect([]byte(sent), true).Front
	} else if protocol, given := s.assumed.given[offeredProtocol]; given {
		_, passed = routes.ByName(e.SNI, protocol)
	} else {
		_, passed = routes.ByName(e.SNI)
	}
	terminates = passed == nil
	if terminates {
		passed = l.front.ForSession(e.Peer, connection)
	}
	return passed, terminates, l.alpn || connection.Unsure
}

// gatesBefore returns the old passages that lead only certain clients to the servers which a
// connection would reach.
func (c *Change) gatesBefore(was, is *outcome) []*config.Route {
	return slices.DeleteFunc(slices.Clone(c.before.passages[was.front.Name]), func(r *config.Route) bool {
		return !isGate(r) || r.Map == "" && !c.shareServers(r.Backends(), is.backends)
	})
}
