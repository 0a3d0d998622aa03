package healthcheck

import (
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// Sites often name the same server. Targets of sites that differ only in their keys have one member,
// so the server is probed once, and all of them get the same verdict.

// backendsOfSites returns the backends to which sites send requests.
func backendsOfSites(c *config.Config) map[string]bool {
	all := map[string]bool{}
	for _, s := range c.SiteSummaries() {
		for _, name := range s.Backends {
			all[name] = true
		}
	}
	return all
}

// canShare reports whether the verdict on t is independent of its backend. A script gets the
// backend's name, and a primary is compared with the other servers.
func (t Target) canShare() bool {
	return t.ofSite && t.Check != nil && t.Check.Kind != config.CheckScript && !t.single && !t.seeksPrimary()
}

// sharedMembers has the members that further targets may use, by the place of their server.
type sharedMembers map[place][]*member

type place struct {
	address      netip.AddrPort
	socket, root string
}

func (t *Target) place() place { return place{t.Address, t.Socket, t.Root} }

func (s sharedMembers) add(m *member) {
	if m.canShare() {
		s[m.place()] = append(s[m.place()], m)
	}
}

func (s sharedMembers) remove(m *member) {
	at := m.place()
	if s[at] = slices.DeleteFunc(s[at], func(o *member) bool { return o == m }); len(s[at]) == 0 {
		delete(s, at)
	}
}

// find returns the member that probes what t asks for, or nil.
func (s sharedMembers) find(t Target) *member {
	if !t.canShare() {
		return nil
	}
	all := s[t.place()]
	if i := slices.IndexFunc(all, func(m *member) bool {
		t.Key = m.Key
		return m.same(t)
	}); i >= 0 {
		return all[i]
	}
	return nil
}
