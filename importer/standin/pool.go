package standin

import (
	"net/netip"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// Pool is the copy of one backend with its health checks, for a comparison in which servers fail.
type Pool struct {
	draft.Place
	Name    string
	HTTP    bool
	TLS     bool // Some connections to the servers may begin with a TLS handshake.
	Sticky  bool // All connections of one client stay with one server.
	Servers []Member
	Ports   []uint16 // Every server listens on these.
	Check   Check

	// Write returns the sections that serve the pool at Frontend(slot), with checks at a Pace.
	Write func(slot int, unit time.Duration) string
}

// Member is a server of a pool.
type Member struct {
	Name         string
	Checked      bool
	OtherAddress bool // Its checks go to its second address.
}

// MaxMembers is the number of servers for which a slot has addresses.
const MaxMembers = 16

// Fall is the number of checks after which every copy has noticed a change of a server.
const Fall = 2

// SlotSize is the number of addresses of a slot. Each server has two, of which the second is for
// checks at another address. The frontend and a spare one come last.
const SlotSize = 64

// SlotAddress returns an address of a slot.
func SlotAddress(slot, n int) netip.Addr {
	n += slot * SlotSize
	return netip.AddrFrom4([4]byte{198, 19, byte(n >> 8), byte(n)})
}

// Frontend returns where the clients of a slot connect.
func Frontend(slot int) netip.AddrPort {
	return netip.AddrPortFrom(SlotAddress(slot, SlotSize-2), 8000)
}

// Check describes what the servers of a pool are asked.
type Check struct {
	// Protocol is "http", "text", "redis", "smtp", "mysql", "postgres", "ldap", or empty if a
	// connection is enough.
	Protocol    string
	Steps       []Step // For "http", one step has what the body is searched for.
	Status      int    // A healthy server responds with it to HTTP.
	Connections int    // One check opens at most so many to one port.
	Pace        Pace

	// OnlyConnects says that the import's check reads nothing, as its report notes.
	OnlyConnects bool
}

// Step is a text that a check sends, which is empty before a greeting, and what it then expects.
type Step struct {
	Port   uint16 // It is 0 unless the step belongs to a connection to this port.
	Send   string
	Expect []Expected
}

// Expected is a text that a response must have, or must not have.
type Expected struct {
	Text   string
	Absent bool
}

// Pace has the times of a check as multiples of a unit. They are in the same order as the
// original's. Delay is that of a slow server.
type Pace struct{ Interval, Timeout, Delay time.Duration }

// PaceOf returns the pace for a check's interval and its timeout, which is 0 if it has none.
func PaceOf(interval, timeout time.Duration) Pace {
	switch {
	case timeout == 0:
		return Pace{Interval: 2, Delay: 1}
	case timeout > interval:
		return Pace{Interval: 1, Timeout: 3, Delay: 2}
	case timeout < interval:
		// On loopback, haproxy often waits for the whole interval all the same.
		return Pace{Interval: 2, Timeout: 1, Delay: 3}
	}
	return Pace{Interval: 2, Timeout: 2, Delay: 1}
}
