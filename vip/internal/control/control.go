// Package control is how an agent and its guard talk: packets over a socket, and a page of memory in which the agent's loops show that they live.
package control

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/model"
)

// Agent and guard talk over a seqpacket socket: one JSON object per packet, one field set in each. The socket has an abstract
// name, and abstract names belong to a network namespace: binding it is also the lock that keeps the guard the only one there.
//
// A guard outlives upgrades of its agent, so an older one serves a newer one. The guard does what it knows of what it is told, and names
// the rest, which the agent makes known; an agent passes over what it does not know of a guard's report. So whoever adds a field
// gives it omitempty: an older guard is complained of only where it matters. What must not be passed over raises Protocol.
const (
	Name      = "skein/guard"
	MaxPacket = 384 << 10 // bytes in a packet; what Widen gets without privileges is enough for it
)

// Protocol is the version of what agent and guard say to one another. A guard that serves an agent cannot serve a successor with another.
const Protocol = 1

// ToGuard is what an agent says. The first packet is Hello and carries the shared memory's descriptor.
type ToGuard struct {
	Hello *Hello       `json:"hello,omitempty"`
	Setup *model.Setup `json:"setup,omitempty"`
	Fit   *Fit         `json:"fit,omitempty"`
	Yield *Yield       `json:"yield,omitempty"`
	Renew *Renew       `json:"renew,omitempty"`
	Quit  bool         `json:"quit,omitempty"` // release everything and end

	Drained map[string]model.Epoch `json:"drained,omitempty"` // parked VIPs of which nothing is left
}

type Hello struct {
	Protocol int `json:"protocol"`
}

type Fit struct {
	Fit    bool   `json:"fit"`
	Reason string `json:"reason,omitempty"`
}

// Yield announces that another agent may come and take over at once. From then on the node counts as fit as it was, until the new agent
// has said how it is or Grace has passed. A zero Grace takes the announcement back.
type Yield struct {
	Grace time.Duration `json:"grace"`
}

// ToAgent is what a guard says.
type ToAgent struct {
	Welcome *Welcome      `json:"welcome,omitempty"`
	Refused *Refused      `json:"refused,omitempty"`
	Problem string        `json:"problem,omitempty"` // the last Setup was not taken
	Taken   bool          `json:"taken,omitempty"`   // the last Setup was
	State   *model.Status `json:"state,omitempty"`

	NotRenewed string `json:"not_renewed,omitempty"` // why the guard has refused Renew

	Unknown string `json:"unknown,omitempty"` // the first thing in the last Setup, or another packet, that this guard knows nothing of
}

type Welcome struct {
	Protocol int `json:"protocol"`
	PID      int `json:"pid"`

	Reads model.Formats `json:"reads,omitzero"`  // of heartbeats, from which its capacity follows
	Notes bool          `json:"notes,omitempty"` // It carries notes.
}

type Refused struct {
	Protocol int    `json:"protocol"`
	Why      string `json:"why"`
}

// Widen makes room in a socket for the largest packet. Without privileges the kernel grants twice
// net.core.wmem_max, which is 416 KB by default.
func Widen(fd int) {
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, 2*MaxPacket) != nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, 2*MaxPacket)
	}
}

// Decode reads a packet. What this version does not know is passed over; unknown is the first of it.
func Decode[T any](b []byte) (m T, unknown string, err error) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	strict := d.Decode(&m)
	if strict == nil && !d.More() {
		return m, "", nil
	}
	m = *new(T)
	if err := json.Unmarshal(b, &m); err != nil {
		return *new(T), "", err
	}
	return m, strings.Trim(strings.TrimPrefix(strict.Error(), "json: unknown field "), `"`), nil
}

func Encode(v any) ([]byte, error) {
	b, err := json.Marshal(v)
	if err == nil && len(b) > MaxPacket {
		err = fmt.Errorf("control message of %d bytes, want at most %d", len(b), MaxPacket)
	}
	return b, err
}

// How long things may take between agent and guard, processes of one machine.
const (
	StartMost   = 5 * time.Second        // from exec to an answer on the socket
	RetryEvery  = 200 * time.Millisecond // pause after a guard was lost
	PartingMost = 2 * time.Second        // for a release before Close gives up on it

	// StampEvery is between two of the agent's own signs of life in the page. A guard that sees none for 60 ms looks at the process itself, which
	// costs less than a process that wakes up in time to spare it that.
	StampEvery = 200 * time.Millisecond
)
