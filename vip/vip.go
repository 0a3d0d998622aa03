// Package vip holds addresses: it says which node may answer for a virtual IP, and makes the kernel do it.
//
// It has two halves in two processes. The guard (RunGuard) is tiny, punctual and decides nothing but whether it may still hold
// what was placed on it; the Agent is the node's handle on its guard. Between the guards run authenticated heartbeats; a lease,
// made of grants by a majority of voters, is what an address hangs on. vip knows no Raft and no configuration language: it is
// told placements. The one rule: nothing that claims, refreshes or announces an address runs without a look at the lease first.
//
// This file is all that others may use. What is behind it, and the arithmetic, is in DESIGN.md.
//
// It is not meant for other programs.
package vip

import (
	"context"

	"github.com/skeinlb/skein/vip/internal/agent"
	"github.com/skeinlb/skein/vip/internal/control"
	"github.com/skeinlb/skein/vip/internal/guard"
	"github.com/skeinlb/skein/vip/internal/handover"
	"github.com/skeinlb/skein/vip/internal/link"
	"github.com/skeinlb/skein/vip/internal/model"
)

// What a guard is told.
type (
	Setup     = model.Setup
	Peer      = model.Peer
	VIP       = model.VIP
	VRRP      = model.VRRP
	Placement = model.Placement
	Epoch     = model.Epoch
	Pair      = model.Pair
	Former    = model.Former
)

// Bounds. What exceeds one is refused by Setup.Check, so that every table and every packet has a largest size.
const (
	MaxVIPs     = model.MaxVIPs
	MaxHealth   = model.MaxHealth
	MaxKeys     = model.MaxKeys
	MaxLinks    = model.MaxLinks
	MaxTiebreak = model.MaxTiebreak
	MaxFormer   = model.MaxFormer
)

// What a guard says.
type (
	State     = model.State
	Holding   = model.Holding
	Parking   = model.Parking
	PeerState = model.PeerState
	PeerLink  = model.PeerLink
	Link      = model.Link
	Interface = model.Interface
	Conflict  = model.Conflict
	Router    = model.Router
	Standing  = model.Standing
	Newest    = model.Newest
	Formats   = model.Formats
)

// LeftOut is the reason in State.Unable for a VIP that the guard was not given. State.Problem has
// the cause.
const LeftOut = model.LeftOut

// OwnFormats are those that a guard of this version reads.
func OwnFormats() Formats { return model.OwnFormats() }

// The node's side.
type (
	Agent   = agent.Agent
	Options = agent.Options

	RenewalRefused = agent.RenewalRefused
)

// Start finds the guard of this network namespace, or starts one, and keeps at it until Close. It returns at once;
// State tells how it goes.
func Start(opts Options) (*Agent, error) { return agent.Start(opts) }

const (
	// Protocol is the version of what agent and guard say to one another. A guard that serves an agent cannot serve a successor with another.
	Protocol = control.Protocol
	// RenewalRevision is State.RenewalRevision of a guard that can continue as this version.
	RenewalRevision = model.RenewalRevision
	// Parked in a progress word says that its loop is idle or has ended; the guard does not watch the word meanwhile.
	Parked = control.Parked
)

// GuardOptions are what a guard is started with; everything else it hears from its agent.
type GuardOptions = guard.Options

// RunGuard is the guard process: it returns when ctx ends, on SIGTERM or SIGINT, when an agent says so, or when it has
// lingered. On every one of these ways it lets go of all addresses first.
func RunGuard(ctx context.Context, opts GuardOptions) error { return guard.Run(ctx, opts) }

// PairGeneration reads the generation at which this node has last taken an address by itself, from the Pair.File of its guard; 0:
// it never did.
func PairGeneration(file string) (uint64, error) { return guard.PairGeneration(file) }

// A guard in virtual time, for simulations.
type (
	Virtual        = guard.Virtual
	VirtualAgent   = guard.VirtualAgent
	VirtualOptions = guard.VirtualOptions
	PairEdge       = guard.PairEdge
)

// NewVirtual returns a guard that has no agent and does nothing before Run.
func NewVirtual(o VirtualOptions) *Virtual { return guard.NewVirtual(o) }

// What happens to established connections.
type (
	Flow     = handover.Flow
	Flows    = handover.Flows
	Pulse    = handover.Pulse
	Hand     = handover.Hand
	Handover = handover.Handover
)

// The connection IDs that a node's QUIC server has to issue, so that its packets stay with it while an address moves: their length, and that of the node's mark at
// their beginning.
const (
	QUICIDLength = handover.QUICIDLength
	QUICMark     = handover.QUICMark
)

// OpenFlows returns a Flows, or why this host can't tell what is connected to it.
func OpenFlows() (*Flows, error) { return handover.OpenFlows() }

// OpenHandover returns a Handover that hands nothing on. The previous agent's rules stay until the first Set. An error says that established
// connections can't be kept on a move.
func OpenHandover() (*Handover, error) { return handover.OpenHandover() }

// Route is a route in the kernel that moves with a VIP.
type Route = link.Route

// SetRoutes adds the routes that are missing, and removes all others that skein has added in this network namespace.
func SetRoutes(routes []Route) error { return link.SetRoutes(routes) }
