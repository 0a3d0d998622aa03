package dataplane

import (
	"time"

	"github.com/skeinlb/skein/internal/sources/resolve"
)

// withUnconfirmed returns the verdicts in which a container is down while its name lacks its
// address, because the check may have reached another service there.
func (p *Plane) withUnconfirmed(verdicts Verdicts) Verdicts {
	unconfirmed, current := p.names.Unconfirmed().Get(), p.Plans().Get()
	if len(unconfirmed) == 0 || current == nil {
		return verdicts
	}
	return withDown(verdicts, func(down func(backend, server, why string, since time.Time)) {
		for _, b := range current.Config.Backends {
			for _, s := range b.Servers {
				if since, is := unconfirmed[resolve.Lease{Host: s.Host, Address: s.Address}]; is {
					down(b.Name, s.Name, "Docker no longer names this address for "+s.Host, since)
				}
			}
		}
	})
}
