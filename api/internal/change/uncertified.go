package change

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/state"
)

// NewUncertifiedHosts returns a harmful finding for each host that gets a site, but no certificate
// that is valid for it. The replay finds the hosts that lose theirs.
func NewUncertifiedHosts(before, after *state.View, now time.Time) (found []document.EffectFinding) {
	if before.Config == after.Config {
		return nil
	}
	added := map[string]bool{}
	for _, f := range after.Config.Frontends {
		for _, site := range f.Sites() {
			for _, host := range site.Hosts {
				added[host] = true
			}
		}
	}
	for _, f := range before.Config.Frontends {
		for _, site := range f.Sites() {
			for _, host := range site.Hosts {
				added[host] = added[host] && (f.TLS == nil || site.Plain || site.Passthrough != "")
			}
		}
	}
	if !slices.Contains(slices.Collect(maps.Values(added)), true) {
		return nil
	}
	uncertified := status.UncertifiedHosts(after.Certified(), status.Certificates(after, now))
	for _, host := range slices.Sorted(maps.Keys(uncertified)) {
		if added[host] {
			found = append(found, document.EffectFinding{
				Kind: document.EffectCertificateLost, Name: document.EffectCertificateLost.Of(host),
				What:    "would get no valid certificate",
				Cause:   fmt.Sprintf("no certificate of site %q or of its frontend fits that host", uncertified[host].DisplayName()),
				Example: &document.EffectExample{Method: "GET", URL: "https://" + host + "/"},
			})
		}
	}
	return found
}
