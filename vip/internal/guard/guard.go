package guard

import (
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/control"
	"github.com/skeinlb/skein/vip/internal/lease"
	"github.com/skeinlb/skein/vip/internal/link"
	"github.com/skeinlb/skein/vip/internal/model"
)

// Options are what a guard is started with; everything else it hears from its agent.
type Options struct {
	Log     *slog.Logger
	Version string // of the program, for people
	// Linger is how long a guard without an agent goes on granting before it ends; zero means ten minutes. It holds nothing in
	// that time, but the others may need its grants.
	Linger time.Duration
}

// ms is a millisecond in nanoseconds of CLOCK_BOOTTIME, the unit of all times here.
const ms = int64(time.Millisecond)

const (
	lingerDefault = 10 * time.Minute
	watchEvery    = 20 * ms // and with every wake-up that comes 5 ms after the last look
	reportEvery   = 500 * ms
	checkEvery    = int64(time.Second) // interfaces, the gate's rules
	batchMax      = 128                // packets of one kind per turn of the loop
	seekEvery     = int64(5 * time.Second)
	wholeMost     = int64(10 * time.Minute) // the gate is looked at although nothing was committed
	leastWait     = 100_000                 // never wait for less than this, in ns, twice in a row
)

// guard is the process: one thread, one loop, and goroutines for what would keep it waiting: signals, log lines, nftables.
type guard struct {
	opts  Options
	log   *slog.Logger
	m     *lease.Machine
	codec *lease.Codec
	msg   lease.Message
	in    lease.Message
	wire  []byte
	clock bootClock

	ctl        *controlServer
	links      *link.Layer
	arp        *link.ARPSocket
	nd         link.NDSocket
	gate       *link.Gate
	tick       func(netip.Addr, int64) error   // opens it; Gate.Tick, but for tests
	openings   [2]opening                      // of IPv4 and IPv6
	rules      *link.GateRules                 // the worker's, from open on
	joinAt     int64                           // not to try again to join a group before
	heartbeats [model.MaxLinks]heartbeatSocket // where heartbeats go out and come in, by link
	peers      [][]unix.Sockaddr               // as the machine's, by link

	vips           []*vip // as the machine's
	sixEvery       int64  // seconds between renewals of an IPv6 address, see renewSix
	queue          taskQueue
	setup          *model.Setup
	refused        *model.Setup // could not be taken yet; tried again, since an address may come up later
	refusedUnknown string       // what in it was not known

	// See change.go and problems.go.
	wanted   *model.Setup // It is setup with the changes that are deferred.
	deferred problems     // by VIP
	changeAt int64        // They are tried again then.
	opening  failureStreak
	failures problems // as last logged

	untuned, untunedLogged string // an error of the last check of the ARP sysctls

	judges  []judge
	askedAt int64
	bids    *link.BidSocket
	bidOn   []int // It has the interfaces on which sendBids has broadcast.

	page   *control.Page
	proc   *procState
	dog    watchdog
	dogSay verdict
	fit    control.Fit
	relay  int64 // the successor of an agent that yielded is here, and until this has not said whether it is fit
	orphan int64 // since when there is no agent

	locked    bool
	reportAt  int64
	checkAt   int64
	watchAt   int64
	wholeAt   int64
	carrierAt int64 // when a delayed change of a carrier counts
	seekAt    int64 // not to look before for an interface that was not found, unless the kernel has news
	rx        [lease.WireMax]byte
	dirty     bool
	rulesAt   int64             // not to look at the gate's rules again before
	dropped   map[string]uint64 // heartbeats not taken, by reason
	told      lease.Report
	reports   lease.ReportFilter
	rest      breather
	stalls    stalls

	// See renewal.go and resume.go.
	programs   []string // from programPaths
	renewal    renewal
	resumed    bool  // The addresses of the previous program are this one's.
	mutedUntil int64 // No report is sent before, unless a VIP is taken or released.

	fds  []unix.PollFd // what the loop waits for
	ears []ear         // and who hears it

	stop   atomic.Bool
	wakeFd int
	quit   bool
}

// now is CLOCK_BOOTTIME: it goes on while the machine sleeps, and nobody can set it.
func (g *guard) now() int64 { return g.clock.now() }
