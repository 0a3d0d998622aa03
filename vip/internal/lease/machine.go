package lease

import (
	"net/netip"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// Machine is the guard's mind: messages, local facts and the time go in, actions come out. It does no I/O, reads no clock and
// starts nothing, so that a whole cluster of them runs in a test. Times are nanoseconds of CLOCK_BOOTTIME, which goes on while
// a machine sleeps; 0 is never.
//
// After every call the caller executes what Order hands out, then waits until next.
type Machine struct {
	// Immutable.
	boot  uint64
	start int64
	reads model.Formats

	// What we were told.
	self        model.NodeID
	name        string
	logVoter    bool // It votes in the log.
	selfVoter   bool // It votes on leases, see chooseRules.
	witness     bool
	votersIndex uint64
	votersPrior uint64 // It is the index of the voters before those.
	removal     removal
	applied     uint64
	peers       []*peer
	vips        []*VIP
	vipIndex    map[model.VIPID]int
	host        model.Host
	configured  bool
	former      formers // whom to tell that they were left behind, and whether we were
	listenTo    int64   // until when nothing is claimed after the first setup
	gateTo      int64   // until when nothing is claimed since its gate is being made; 0: that was tried

	failoverAfter int64 // see tolerance.go

	// Local facts.
	agentAlive bool
	hadAgent   bool
	deserted   bool // its process has ended: hung or stopped it still has its connections
	stalled    bool // see Stalled
	fit        bool
	unfitWhy   string
	realTime   bool
	late       lateness
	mac        [6]byte
	links      int // for heartbeats, our ends

	prof         profile
	longLeases   bool   // see UseLongLeases
	needLate     damped // lateness of the worst voter, ours included
	needRTT      damped // to the nearest majority
	delays       delays // of a majority's heartbeats
	nextBeat     int64
	sends        uint64   // messages sent so far, to all peers
	deathNotices [2]int64 // when to say once more that the agent has died: one lost packet must not cost a detection time
	chatty       bool     // something changed that the peers shall hear of before the next beat

	lone       lone       // see lone.go
	succession succession // see succession.go
	renewal    renewal    // see renewal.go

	segments   []*segment // see hello.go
	helloAt    int64
	helloCount uint64

	together bool // facts are being collected, and one step follows them

	out    []Action
	handed int // how many of them were handed out
}

// Action is one thing for the edges to do.
type Action struct {
	Kind actionKind
	Peer int  // index into peers, for ActSend and ActGreet
	VIP  int  // index into vips, for all others
	ans  bool // ActSend answers a claim
	Beat bool // ActSend is a heartbeat that is due and has no news, of a node that asks for nothing
}

type actionKind uint8

const (
	ActSend       actionKind = iota + 1 // fill a message for the peer and send it
	ActGreet                            // the same, in answer to a life that has not proved itself
	ActAdd                              // put the addresses on the link
	ActDel                              // take them off; then call removed
	ActRefresh                          // prolong the addresses' life in the kernel
	ActGate                             // let the kernel answer ARP for one gate more
	ActProbe                            // ask who has the addresses
	ActAnnounce                         // tell everybody that we have them
	ActReport                           // the state changed in a way that the agent should hear of at once
	ActPark                             // put the addresses on the loopback, silent, or prolong their life there
	ActUnpark                           // take them off the loopback
	ActPing                             // ask the judges; then call reached for each answer
	ActBid                              // send the Bids
	ActHello                            // send the Hellos
	ActReply                            // repeat the announcement as an ARP reply
	ActProbeAdded                       // ask who has the addresses for which VIP.Probes is true
	ActAdmit                            // put the addresses on the link that are no longer withheld
)

func (k actionKind) String() string {
	return [...]string{"", "send", "greet", "add", "del", "refresh", "gate", "probe", "announce", "report", "park", "unpark", "ping", "bid", "hello", "reply", "probe added", "admit"}[k]
}

// claim is what a peer said of a VIP.
type claim struct {
	epoch   model.Epoch
	flags   entryFlags
	mac     [6]byte
	seq     uint64 // of the message that asked
	owed    bool   // it asked, and was granted nothing for it yet
	granted uint64 // the seq that was last granted
	grace   graceState
}

// lease is one voter's share of ours.
type lease struct {
	epoch model.Epoch
	until int64
}

// VIP is a VIP as a voter and as a holder see it.
type VIP struct {
	// Immutable until the next setup.
	model.VIP
	id     model.VIPID
	placed model.Placement // our agent's

	// As one who grants.
	known     model.Epoch // newest placement heard of, from our agent or from anybody
	knownNode model.NodeID
	planned   bool // it is a move from a holder that is well
	promised  model.NodeID
	promEpoch model.Epoch
	promUntil int64

	// As one who may hold.
	looked     bool // its interface was looked for
	linkUp     bool
	mac        [6]byte // of its physical interface
	virtualMAC [6]byte // It equals mac if the VIP has none.
	noLink     string  // why it is not up, when more is known
	brokenTo   int64   // the kernel did not take the addresses; not asked for before this
	brokenFor  int64   // which is so long after that
	retried    int64   // when the last such wait was over
	refused    string  // why it did not, the last time
	want       bool
	wantSends  uint64 // machine.sends when wanting began: only what was sent later counts
	onLink     bool   // the addresses are, or may be, on the link
	leftAlone  bool   // They were held without grants, and the kernel has not removed them yet.
	held       bool
	heldSince  int64
	heldEpoch  model.Epoch
	own        lease // our own grant
	lapsed     bool  // the last hold ended with the lease
	lapsedAt   int64
	lostWhy    refusal
	released   bool // the peers shall hear that we gave it back
	yielding   bool // held for the node that it moves to, until that one is ready, see move.go
	park       parking
	retained   bool    // It was lost unplanned, and its connections are kept, see grace.go.
	routing    routing // in a VRRP group

	// As a successor, see succession.go.
	successors    []model.NodeID
	committed     model.Epoch // of the agent's placement, which taken may have replaced in placed
	committedNode model.NodeID
	logged        model.Placement // the agent's last one
	candidacy     candidacy
	taken         model.Placement // by this node itself; newer than the agent's, or zero

	seen      sighting // see vacancy.go
	withdrawn sighting // It equals seen if a bid of that holder has since given the VIP up.

	// Without a majority, see lone.go.
	tenure   tenure
	provided bool     // A provider moves it.
	first    bool     // No node had held it when it was placed, see noteFirst.
	claimed  bool     // This guard has seen a node hold it.
	segment  *segment // nil: it is routed, or its interface is unknown.

	// defenderAt is the last announcement of a holder to which this node had to give way, although
	// no signed word of it arrives. While it announces and replies, a new attempt would only disturb
	// its clients.
	defenderAt int64

	refreshAt  int64
	gateAt     int64 // when to open the gate once more for this lease; 0: it was
	gateEnd    int64 // the lease's end when the gate was opened last
	gateCloses int64 // That opening ends then.
	announcer  announcer
	defendedAt int64
	lostSince  int64 // when lostN began to count
	lostN      int   // how often the address was taken off the link by somebody else
	probeN     int
	probeAt    int64
	probed     bool // for the epoch in probeEpoch
	probeEpoch model.Epoch
	conflicts  []foreign

	// See withhold.go.
	added     []addition
	recheckAt int64 // A dispute has ended, and a holder probes once at this time; 0: never.
}

// foreign is somebody else who claims a VIP.
type foreign struct {
	addr  netip.Addr
	mac   [6]byte
	at    int64
	count int

	yielded bool // The address is left to that host.
}

const maxConflicts = 8 // per VIP; the oldest goes

const (
	refreshEvery = int64(time.Second) // of a kernel life of three
	gateSlack    = 4 * ms             // before the last moment, for a late wake-up
	retryEvery   = 5 * ms

	// Before the first claim of an address the network is asked who has it, as RFC 5227 section 2.1.1 does, but in less than a second: an operator
	// waits for the address, a host on the same segment answers within a millisecond, and one that does not is found later (section 2.4).
	probeNum      = 3
	probeInterval = int64(250 * time.Millisecond)
	probeWait     = int64(250 * time.Millisecond)
	probeRetry    = int64(10 * time.Second)
	// After the kernel refused an address: at first, and at most when it does so each time. While no node can hold the address, each retry has it
	// placed once more on all of them.
	putRetry     = int64(5 * time.Second)
	putRetryMost = int64(time.Minute)

	mendWindow = int64(10 * time.Second)
	mendMax    = 10 // removals of an address within a window that are put up with; then it is for another node
)

// New returns a machine that knows nobody. boot tells its life from its former ones.
func New(now int64, boot uint64, realTime bool) *Machine {
	m := &Machine{boot: boot, start: now, reads: model.OwnFormats(), realTime: realTime, nextBeat: now}
	m.prof = profileFor(realTime, 0, 0)
	return m
}

// superseded is whether this node was told that the cluster goes on without it.
func (m *Machine) superseded() bool { return m.former.heard != model.Superseded{} }

// silent is whether the life before may still be bound by promises.
func (m *Machine) silent(now int64) bool { return now < m.vocal() }

// vocal is when the silence ends.
func (m *Machine) vocal() int64 { return m.start + maxPromise }

// VIPIndex returns the position of a VIP in the newest setup, or -1.
func (m *Machine) VIPIndex(id model.VIPID) int {
	if i, ok := m.vipIndex[id]; ok {
		return i
	}
	return -1
}

func (m *Machine) peerIndex(id model.NodeID) int {
	for i, p := range m.peers {
		if p.id == id {
			return i
		}
	}
	return -1
}

// unable is whether VIP i can't be held here whatever anybody wants.
func (m *Machine) unable(now int64, i int) bool {
	v := m.vips[i]
	return v.looked && !v.linkUp || now < v.brokenTo
}

func (m *Machine) report() {
	for _, a := range m.out {
		if a.Kind == ActReport {
			return
		}
	}
	m.out = append(m.out, Action{Kind: ActReport})
}

func (m *Machine) do(k actionKind, vip int) { m.out = append(m.out, Action{Kind: k, VIP: vip}) }
