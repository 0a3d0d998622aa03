package decision

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
)

// A client's connection selects the frontend, by its address and port. A URL with a name does not
// show the address, so the frontend that has that name is taken to be the one that DNS leads to.

// claim is how definitely a frontend has a host.
type claim int

const (
	noClaim   claim = iota // All its routes are for other hosts.
	anyHost                // It takes requests whatever their host is.
	byPattern              // A wildcard, a condition or an entry of a map has the host.
	byName
)

// portOf returns the port that a client connects to.
func portOf(u *url.URL) (uint16, error) {
	usual := map[string]uint16{"http": 80, "https": 443}[u.Scheme]
	if usual == 0 {
		return 0, fmt.Errorf("%q does not begin with http:// or https://", u)
	}
	if u.Port() == "" {
		return usual, nil
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	if err != nil || port == 0 {
		return 0, fmt.Errorf("%q is not a port", u.Port())
	}
	return uint16(port), nil
}

// listening returns the frontends with a listener for the scheme and port of r, whose address
// passes accept.
func listening(c *config.Config, r *Request, port uint16, accept func(netip.Addr) bool) (all []*config.Frontend) {
	fits := func(l config.Listener) bool {
		return l.Addr.Port() == port && l.TLS == (r.URL.Scheme == "https") && accept(l.Addr.Addr())
	}
	for _, f := range c.Frontends {
		asked := r.Frontend == "" || f.Name == r.Frontend
		if f.Mode == config.HTTP && asked && slices.ContainsFunc(c.Listeners(f), fits) {
			all = append(all, f)
		}
	}
	return all
}

func anyAddress(netip.Addr) bool { return true }

// reachable returns the frontends that the connection of r may arrive at. An address that the
// configuration lacks may be translated to any of them.
func reachable(c *config.Config, r *Request, port uint16) []*config.Frontend {
	addr, err := netip.ParseAddr(r.URL.Hostname())
	if err != nil {
		return listening(c, r, port, anyAddress)
	}
	if exact := listening(c, r, port, func(at netip.Addr) bool { return at == addr }); exact != nil {
		return exact
	}
	onAll := listening(c, r, port, func(at netip.Addr) bool { return at.IsUnspecified() && at.Is4() == addr.Is4() })
	if onAll != nil || hasAddress(c, addr) {
		return onAll
	}
	return listening(c, r, port, anyAddress)
}

func hasAddress(c *config.Config, addr netip.Addr) bool {
	return slices.ContainsFunc(c.Frontends, func(f *config.Frontend) bool {
		return slices.ContainsFunc(c.Listeners(f), func(l config.Listener) bool { return l.Addr.Addr() == addr })
	})
}

// frontendsOf returns the frontend that takes r, followed by the others that have its host too.
func frontendsOf(p *plan.Plan, r *Request, port uint16) ([]*config.Frontend, error) {
	all := reachable(p.Config, r, port)
	if len(all) == 0 {
		return nil, nothingListens(p.Config, r, port)
	}
	if len(all) == 1 {
		return all, nil
	}
	claims := map[*config.Frontend]claim{}
	for _, f := range all {
		claims[f] = claimOf(p, f, r, port)
	}
	slices.SortStableFunc(all, func(a, b *config.Frontend) int { return cmp.Compare(claims[b], claims[a]) })
	least := max(min(claims[all[0]], byPattern), anyHost)
	others := slices.DeleteFunc(all[1:], func(f *config.Frontend) bool { return claims[f] < least })
	return all[:1+len(others)], nil
}

func nothingListens(c *config.Config, r *Request, port uint16) error {
	i := slices.IndexFunc(c.Frontends, func(f *config.Frontend) bool { return f.Name == r.Frontend })
	switch {
	case i >= 0:
		return fmt.Errorf("frontend %q does not listen for %s on %s", r.Frontend, r.URL.Scheme, portWords(r, port))
	case r.Frontend != "":
		return fmt.Errorf("there is no frontend %q", r.Frontend)
	}
	return fmt.Errorf("no frontend has %s on %s", r.URL.Scheme, portWords(r, port))
}

func portWords(r *Request, port uint16) string {
	if addr, err := netip.ParseAddr(r.URL.Hostname()); err == nil {
		return fmt.Sprintf("port %d of %s", port, addr)
	}
	return fmt.Sprintf("port %d", port)
}

// claimOf matches hosts with the index by which the engine finds a site.
func claimOf(p *plan.Plan, f *config.Frontend, r *Request, port uint16) claim {
	asked := url.URL{Host: cmp.Or(r.Header.Get("Host"), r.URL.Host)}
	host := strings.TrimSuffix(strings.ToLower(asked.Hostname()), ".")
	hosts, takesAny := []string{}, f.Backend != ""
	for _, route := range f.Routes {
		own := route.Hosts
		if route.Site != nil {
			own = route.Site.Hosts
		}
		if !route.Internal {
			hosts, takesAny = append(hosts, own...), takesAny || len(own) == 0
		}
	}
	for _, passage := range f.Passages {
		if r.URL.Scheme == "https" {
			hosts = append(hosts, passage.SNI...)
		}
	}
	switch {
	case slices.Contains(hosts, host):
		return byName
	case config.IndexSites([]*config.Site{{Hosts: hosts}}).Of([]byte(host)) != nil, takesAny && routesByHost(p, f, r, port):
		return byPattern
	case takesAny:
		return anyHost
	}
	return noClaim
}

// routesByHost reports whether the engine gives r another route or backend than a host that no
// configuration has. That finds the hosts of conditions and maps.
func routesByHost(p *plan.Plan, f *config.Frontend, r *Request, port uint16) bool {
	stranger := *r
	stranger.URL, stranger.Header = new(*r.URL), r.Header.Clone()
	stranger.URL.Host = "unknown.invalid"
	stranger.Header.Del("Host")
	own, ownErr := decideAt(p, f, port, r, false)
	other, otherErr := decideAt(p, f, port, &stranger, false)
	return ownErr == nil && otherErr == nil && own.Route != "" && (own.Route != other.Route || own.Entry != other.Entry)
}
