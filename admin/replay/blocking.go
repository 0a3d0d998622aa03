package replay

import (
	"net/netip"
	"regexp"
	"strings"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/engine/sample"
)

// probedPath matches what scanners ask every host for. Many applications answer any path with 200,
// so the status does not show that such a request got nothing.
var probedPath = regexp.MustCompile(`(?i)/\.[a-z]|/(wp-(login|admin|config)|xmlrpc\.php|wlwmanifest|php(myadmin|info|unit)|pma/|cgi-bin|actuator|boaform|server-status)|\.(sql|bak|old|swp|env)$`)

func isProbe(path string) bool {
	return probedPath.MatchString(strings.TrimPrefix(path, "/.well-known"))
}

// visitor tells clients apart, also behind one address.
type visitor struct {
	address netip.Addr
	agent   string
}

// audience is what the whole sample shows of the clients. The zero value has seen none.
type audience struct {
	// balance is a visitor's served requests, less its 4xx and its probes. Scanners are below 0.
	balance map[visitor]int64
	// most has the hosts at which the change would refuse more than half of the served visitors.
	most map[string]bool
	// lockedOut has the clients of a route that an earlier revision has served, and the running one
	// has not.
	lockedOut map[routeClient]bool
}

type routeClient struct {
	route  *config.Route
	client netip.Addr
}

// isScanner reports whether a request is a probe, or is from a client that mostly sends those.
func (a *audience) isScanner(o *outcome) bool {
	return isProbe(o.path) || !a.most[o.host] && a.balance[o.visitor()] < 0
}

// probeWeight is how many served requests one probe outweighs. probedPath has few of all probes.
const probeWeight = 4

// survey reads the whole sample, so that single requests can then be judged.
func (c *Change) survey(samples []*sample.Snapshot, now time.Time) {
	a := audience{map[visitor]int64{}, map[string]bool{}, map[routeClient]bool{}}
	type visit struct {
		host string
		visitor
	}
	refused := map[visit]bool{}
	for _, s := range samples {
		for e := range s.Since(now.Add(-sample.Window)) {
			was, is, ok := c.outcomes(e)
			v := visit{was.host, was.visitor()}
			if at := (routeClient{was.route, was.client}); ok && e.Status < 300 && !(e.Current && was.refused) {
				only, seen := a.lockedOut[at]
				a.lockedOut[at] = !e.Current && (only || !seen)
			}
			switch {
			case !ok:
			case isProbe(was.path):
				a.balance[v.visitor] -= probeWeight * int64(e.Weight)
			case was.refused, e.Status/100 == 4 && int(e.Status) != is.status: // In a watch, the change gives is.status.
				a.balance[v.visitor] -= int64(e.Weight)
			default:
				a.balance[v.visitor] += int64(e.Weight)
				refused[v] = refused[v] || is.refused
			}
		}
	}
	lead := map[string]int{}
	for v, is := range refused {
		if is {
			lead[v.host]++
		} else {
			lead[v.host]--
		}
		a.most[v.host] = lead[v.host] > 0
	}
	c.audience = a
}

// blocks reports whether a refusal is what the operator means: a rule names the client, or closes
// what only scanners ask for. A request that merely loses its route is never blocked.
func (c *Change) blocks(was, is *outcome, e *sample.Entry) bool {
	if is.front == nil {
		return false
	}
	few := !c.audience.most[was.host]
	scanner := c.audience.isScanner(was)
	banned := c.after.banOf(is)
	switch {
	case is.denied && is.front.Trusts(e.Peer):
		return false // All clients of that proxy would be refused.
	case banned.IsValid():
	case is.denied:
		banned = networkOf(e.Peer, c.after.ruleOfFrontend(is.front.Name).deny...)
		scanner = scanner && banned.IsValid()
	case is.route == nil, is.vacant, is.status >= 500, is.reason != admission.Routed && is.reason != admission.Dropped:
		return false
	default:
		banned = networkOf(is.client, c.after.ruleOfRoutes(is.route).deny...)
		if namesKindOfClient(is.route) && few && !c.after.allowsByAddress(is) {
			return true
		}
	}
	return scanner || isOneClient(banned) || isNarrow(banned) && few
}

// allowsByAddress reports whether some route of the host lets the client in by its network. Such a
// client is the operator's own, so a rule against bots is not meant for it.
func (s *side) allowsByAddress(o *outcome) bool {
	return isNarrow(networkOf(o.client, s.ruleOfRoutes(s.rulesFor(o.front.Name, o.host).routes...).allow...))
}

// namesKindOfClient reports whether r refuses certain programs or countries.
func namesKindOfClient(r *config.Route) bool {
	for c, admits := range comparisons(r) {
		if !admits && (c.Left.Field == config.FieldCountry || c.Left.Field == config.FieldHeader && c.Left.Name == "user-agent") {
			return true
		}
	}
	return false
}
