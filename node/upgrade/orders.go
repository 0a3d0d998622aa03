package upgrade

import (
	"encoding/json"
	"net"
	"os"
	"time"

	"github.com/skeinlb/skein/engine"
)

// The running agent attaches a stream to each former agent, and sends orders on it: at least one a
// second, and each after the answer to the last. A stream has no bound on a message's size, and it
// ends with its agent, so the next one gets no late answer. Fences and leases do not use it,
// because they must not wait behind a survey.

// orders are carried out in the order of the fields.
type orders struct {
	Verdicts  []engine.ServerVerdict `json:"verdicts,omitempty"`
	Evictions []engine.Eviction      `json:"evictions,omitempty"`
	Withdrawn []engine.AccessID      `json:"withdrawn,omitempty"`
	Examine   bool                   `json:"examine,omitempty"`
	Doubts    []engine.Doubt         `json:"doubts,omitempty"` // for Examine
	ReopenLog bool                   `json:"reopen_log,omitempty"`
	CloseIdle bool                   `json:"close_idle,omitempty"` // Its rules are outdated.
	Stop      bool                   `json:"stop,omitempty"`       // The node stops, so idle connections close.
	EndIn     time.Duration          `json:"end_in,omitempty"`     // a deadline, unless it has an earlier one
	Survey    *survey                `json:"survey,omitempty"`

	WantServers  bool `json:"want_servers,omitempty"`
	WantOrigins  bool `json:"want_origins,omitempty"`
	WantAccesses bool `json:"want_accesses,omitempty"`
}

// survey lists up to Most of the chosen connections, or closes them all. An older version skips an
// unknown field of Choice and so chooses more. Such a field therefore needs another kind of order.
type survey struct {
	Choice engine.ConnectionChoice `json:"choice"`
	Most   int                     `json:"most,omitempty"`
	Close  bool                    `json:"close,omitempty"`
}

// answer confirms orders.
type answer struct {
	Census  engine.Census `json:"census"`
	Settled bool          `json:"settled,omitempty"` // It has freed its ports.
	Left    time.Duration `json:"left,omitempty"`    // until its deadline; 0: it has none

	Servers  []engine.ServerRef  `json:"servers,omitempty"`
	Origins  []engine.Origin     `json:"origins,omitempty"`
	Accesses []engine.Access     `json:"accesses,omitempty"`
	Found    []engine.Connection `json:"found,omitempty"`
	Count    int                 `json:"count,omitempty"` // of all that the survey has chosen
}

// obey carries out the orders on stream until that ends.
func (r *retirement) obey(stream net.Conn) {
	in, out := json.NewDecoder(stream), json.NewEncoder(stream)
	for {
		var o orders
		if in.Decode(&o) != nil || out.Encode(r.carryOut(o)) != nil {
			return
		}
	}
}

func (r *retirement) carryOut(o orders) (a answer) {
	e := r.engine
	e.Follow(o.Verdicts)
	if len(o.Evictions) > 0 {
		e.Evict(o.Evictions)
	}
	e.Withdraw(o.Withdrawn)
	if o.Examine {
		e.Examine(o.Doubts)
	}
	if o.ReopenLog {
		e.ReopenLog()
	}
	if o.CloseIdle {
		e.CloseIdle()
	}
	if o.Stop {
		r.nodeStops()
	}
	if o.EndIn > 0 {
		r.endBy(time.Now().Add(o.EndIn))
	}
	if s := o.Survey; s != nil && s.Close {
		a.Count = e.EndConnections(s.Choice)
	} else if s != nil {
		a.Found, a.Count = e.Connections(s.Choice, s.Most)
	}
	if o.WantServers {
		a.Servers = e.Servers()
	}
	if o.WantOrigins {
		a.Origins = e.Origins()
	}
	if o.WantAccesses {
		a.Accesses = e.Accesses()
	}
	a.Census, a.Settled = e.Census(), r.settled.Load()
	if at := r.deadline.Get(); !at.IsZero() {
		a.Left = max(time.Until(at), 1)
	}
	return a
}

// orderStreams serves one stream at a time, so that the last orders of one agent cannot overtake
// the first of the next.
type orderStreams struct {
	current *net.UnixConn
	done    chan struct{} // It is closed when current has been served.
}

func (o *orderStreams) replace(f *os.File, serve func(net.Conn)) {
	stream, err := connOf(f)
	if err != nil {
		return // The running agent sees the stream end.
	}
	before := *o
	o.current, o.done = stream, make(chan struct{})
	go func(done chan<- struct{}) { // It ends with the stream.
		defer close(done)
		defer stream.Close()
		before.close()
		serve(stream)
	}(o.done)
}

// close waits a moment for the answer to the orders that are being carried out.
func (o *orderStreams) close() {
	if o.current == nil {
		return
	}
	_ = o.current.CloseRead() // After an error it is closed already.
	select {
	case <-o.done:
	case <-time.After(surveyWithin):
	}
}
