package resolve

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/watch"
)

// Docker gives the address of a container that has ended to the next one, of any service. That one
// may pass the health check, so the check cannot tell whether the server is back. Only the name can.
//
// Such an address is unconfirmed while the name lacks it. It stays among the servers, so that
// requests can wait for a container that restarts, but it counts as down.

// dockerResolver is the address of the name server in every Docker container.
var dockerResolver = netip.AddrFrom4([4]byte{127, 0, 0, 11})

const (
	// dockerTTL marks the answers about containers. Those that Docker forwards have their own TTL.
	dockerTTL = 600 * time.Second
	// dockerPatience bounds a lookup while a container's server fails. Docker answers at once for a
	// running container, and forwards any other name to a server that may be silent.
	dockerPatience = time.Second
)

// Unconfirmed has the addresses of containers that may belong to another service by now, each with
// the time since when.
func (f *Follower) Unconfirmed() *watch.Value[map[Lease]time.Time] { return &f.unconfirmed }

// Lease is an address that a container's name has had.
type Lease struct {
	Host    string
	Address netip.AddrPort
}

// isContainer reports whether Docker has answered for n itself.
func (n *name) isContainer() bool { return len(n.found) > 0 && n.found[0].container }

// confirm notes which addresses of the container name n a lookup has returned. An error is no
// answer, so it counts only against an address whose server has failed. f.mu is held.
func (f *Follower) confirm(n *name, found []Found, err error) {
	// A long list may be a part of a longer one.
	complete := notFound(err) || err == nil && len(found) < partial
	unconfirmed := map[Lease]time.Time{}
	for _, old := range n.found {
		if slices.ContainsFunc(found, func(now Found) bool { return now.Address == old.Address }) {
			if !f.failing[old.Address] {
				delete(n.failed, old.Address)
			}
			continue
		}
		lease := Lease{old.Host, old.Address}
		_, failed := n.failed[old.Address]
		if since, was := n.unconfirmed[lease]; was {
			unconfirmed[lease] = since
		} else if complete || failed {
			unconfirmed[lease] = time.Now()
		}
	}
	n.unconfirmed = unconfirmed
}

// publishUnconfirmed updates Unconfirmed. f.mu is held.
func (f *Follower) publishUnconfirmed() {
	all := map[Lease]time.Time{}
	for _, n := range f.names {
		maps.Copy(all, n.unconfirmed)
	}
	if !maps.Equal(all, f.unconfirmed.Get()) {
		f.unconfirmed.Set(all)
	}
}
