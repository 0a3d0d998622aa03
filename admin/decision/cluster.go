package decision

import (
	"crypto/x509"
	"net"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
)

// Cluster has what only running nodes can report.
type Cluster = document.RouteCluster

// Health is a backend whose servers a condition has counted for the request.
type Health struct {
	Backend string `json:"backend"`
	Healthy *int   `json:"healthy,omitempty"` // It is nil if no node has reported. All servers then count.
}

// Handshake is how a TLS handshake fails.
type Handshake string

// No certificate of the frontend is valid for the host in either case.
const (
	Rejected Handshake = "rejected" // The client gets another host's, and goes on only if it does not verify that.
	Refused  Handshake = "refused"  // The frontend has strict_names.
)

// healthLog gives has_servers the cluster's counts, and records the backends that it was asked for.
type healthLog struct {
	cluster  Cluster // It may be nil.
	frontend string
	asked    []Health
}

// assumer implements plan.Assumer.
func (l *healthLog) assumer(c *config.Cond) func(holds, unsure bool) bool {
	return func(holds, _ bool) bool {
		if c.Op != config.HasServers {
			return holds
		}
		h := Health{Backend: c.Value}
		if l.cluster != nil {
			if healthy, _, known := l.cluster.ServersOf(l.frontend, c.Value); known {
				h.Healthy, holds = &healthy, healthy >= c.Least
			}
		}
		if !slices.ContainsFunc(l.asked, func(o Health) bool { return o.Backend == h.Backend }) {
			l.asked = append(l.asked, h)
		}
		return holds
	}
}

// compile returns the plan of c for r, with the health of the cluster if r is to be explained.
func (r *Request) compile(c *config.Config) (*plan.Plan, error) {
	if r.health == nil {
		return r.Compile(c)
	}
	return r.CompileAssuming(c, r.health.assumer)
}

// addServers notes which backends of d need a server, and have none now.
func (d *Decision) addServers(c *config.Config, f *config.Frontend, cluster Cluster, set Runtime) {
	lacks := func(backend string) bool {
		b := c.Backend(backend)
		if cluster == nil || b == nil || len(b.Servers) == 0 {
			return false
		}
		_, serves, known := cluster.ServersOf(d.Frontend, backend)
		return known && !serves
	}
	d.NoServer = lacks(d.Backend)
	i := slices.IndexFunc(f.Routes, func(r *config.Route) bool { return r.Name == d.Route })
	if d.Split == nil || i < 0 {
		return
	}
	served := false
	for _, share := range set.sharesOf(f.Routes[i]) {
		if share.Weight > 0 && lacks(share.Backend) {
			d.Unserved = append(d.Unserved, share.Backend)
		} else if share.Weight > 0 {
			served = true
		}
	}
	if !served {
		d.NoServer, d.Unserved = true, nil
	}
}

// handshakeOf returns "" if a certificate of f is valid for the host of r, or may be. The engine
// shows a client any valid one that the frontend has, and this is the check that the client makes.
func handshakeOf(c *config.Config, f *config.Frontend, r *Request) Handshake {
	ordersForMap := slices.ContainsFunc(c.Maps, func(m *config.Map) bool { return config.CertifiedBy(f, m) })
	if r.URL.Scheme != "https" || ordersForMap {
		return ""
	}
	// The site's own certificates come first, because each name may cost a request to the agent.
	var own []string
	if site := config.IndexSites(f.Sites()).Of([]byte(r.URL.Hostname())); site != nil {
		own = site.Certificates
	}
	for _, certificate := range slices.Concat(own, f.TLS.Certificates) {
		if certificate == config.AnyCertificate && r.Cluster != nil {
			continue // Explain has put the certificates of the cluster into the frontend.
		}
		names := config.ManagedNames(certificate)
		known := names != nil
		if !known && r.Cluster != nil {
			names, known = r.Cluster.CertificateNames(certificate)
		}
		if !known || isValidFor(names, r.URL.Hostname()) {
			return ""
		}
	}
	if f.TLS.StrictNames {
		return Refused
	}
	return Rejected
}

func isValidFor(names []string, host string) bool {
	c := x509.Certificate{DNSNames: names}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		}
	}
	return c.VerifyHostname(host) == nil
}
