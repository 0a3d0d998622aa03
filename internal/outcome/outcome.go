// Package outcome counts what clients got, and judges whether they are served.
//
// Each event loop counts into a Counter. About once a second, the resulting Cells go to the Judge
// and into a Summary, which package record stores. The package has no clock and does no I/O.
// The one rule: every threshold that decides whether clients fail is in this package.
package outcome

import (
	"net/netip"
	"strconv"
	"time"
)

// Class is how an attempt of a client has ended. The record stores these numbers.
type Class uint8

// The classes.
const (
	Served      Class = iota
	Refused           // The configuration demands it.
	ClientFault       // The client has caused it.
	Failed

	// Pending is an attempt that goes on. The Judge sees it, but it is counted only when it ends.
	Pending
)

// NumClasses is the number of the classes that are counted.
const NumClasses = int(Pending)

// String returns the name of the class in the API and in metrics.
func (c Class) String() string {
	return [...]string{"served", "refused", "client_fault", "failed", "pending"}[c]
}

// Place is where an attempt has ended. Clients choose none of its names, so they cannot multiply
// places.
type Place struct {
	Frontend string
	Site     string // The first host of its site or route. Without one, it equals Frontend.
	Route    string
	Backend  string
	Server   string // "backend/server"

	Listener string // Only SYNs have it.
	Method   string // Only requests have it. Unusual ones are "other".
	Status   int    // That of the response, or 0.
}

// writing reports whether the method is one that may change something.
func (p *Place) writing() bool { return p.Method != "" && p.Method != "GET" && p.Method != "HEAD" }

func (p *Place) status() string {
	if p.Status == 0 {
		return ""
	}
	return strconv.Itoa(p.Status)
}

// Cell has the attempts of about one second that have ended at one place, for one cause.
type Cell struct {
	Place
	Cause   Cause
	Clients Distinct
	// Detail is an error in the words of a server or a library. It has passed CleanDetail.
	Detail string
	// Samples has at least one attempt. Their weights add up to the exact number of attempts.
	Samples []Attempt
}

// Attempt is a request, a session, a flow, or a connection that has become none of these.
type Attempt struct {
	Client netip.Addr    // It is invalid for what the kernel has forwarded.
	Path   string        // It has passed CleanPath. For a failed handshake, it is the SNI at first.
	Took   time.Duration // Until the response began; 0 if that does not apply.
	Weight uint64        // The number of attempts for which it stands.

	// Familiar reports that the attempt stands where successes were before. Judge.Step sets it.
	Familiar bool
	proven   bool   // It has failed, and no scanner explains that.
	pathSum  uint32 // It tells paths apart that differ only in what CleanPath removes.
}

// One returns a cell with a single sample.
func One(p Place, c Cause, a Attempt) Cell {
	cell := Cell{Place: p, Cause: c, Samples: []Attempt{a}}
	if a.Client.IsValid() {
		cell.Clients.Add(HashClient(a.Client))
	}
	return cell
}

// Count returns the number of attempts.
func (c *Cell) Count() (n uint64) {
	for i := range c.Samples {
		n += c.Samples[i].Weight
	}
	return n
}
