package spread

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

const (
	// checkEvery is how often interfaces, attachments and routes are compared with the kernel's.
	checkEvery = time.Second
	// probesPerBeat bounds the average number of probed paths in one beat.
	probesPerBeat = 100
)

// kernelState is what was last done in the kernel.
type kernelState struct {
	checked time.Time
	due     bool // The attachments and routes have to be checked.
	applied []director.VIP
	peers   []string
	err     error
}

// prepareKernel loads the program, and finds the link of each VIP.
func (s *Spreader) prepareKernel(now time.Time, view *state.View, guard vip.State) {
	if s.director == nil && s.openError == nil {
		if s.director, s.openError = director.Open(s.Node.DataDir); s.openError != nil {
			s.Log.Error("active-active (spread) is unavailable on this node", "why", s.openError)
		}
	}
	if now.Sub(s.kernel.checked) < checkEvery {
		return
	}
	s.kernel.checked, s.kernel.due = now, true
	if s.openError == nil {
		s.openError = s.director.SetSecret(view.Cluster.ID)
	}
	type found struct {
		link director.Link
		err  error
	}
	isVIP := func(a netip.Addr) bool {
		return slices.ContainsFunc(view.Config.VIPs, func(v *config.VIP) bool {
			return slices.ContainsFunc(v.Addresses, func(p netip.Prefix) bool { return p.Addr() == a })
		})
	}
	links := map[string]found{}
	for name, v := range s.vips {
		in, known := guard.Interfaces[name]
		key := fmt.Sprint(v.config.BGP, in.Name, v.config.RouterID)
		l, ok := links[key]
		switch {
		case ok:
		case s.openError != nil:
			l.err = s.openError
		case v.config.BGP:
			l.link, l.err = director.RoutedLink(s.Node.Advertise)
		case known:
			l.link, l.err = director.SegmentLink(in.Name, v.config.RouterID, s.Node.Advertise, isVIP)
		case v.link.Index != 0: // A guard that has just been restarted reports no interfaces.
			continue
		default: // The guard's next report may have it.
			l.err, s.kernel.checked = errNoInterface, time.Time{}
		}
		links[key] = l
		if v.link, v.problem = l.link, l.err; l.err != nil {
			v.member = member{}
		}
	}
}

var errNoInterface = errors.New("the address has no interface on this host")

// problemOf returns why this node can neither pass on nor take the packets of a VIP, or nil.
func (s *Spreader) problemOf(v *sharedVIP) error { return cmp.Or(v.problem, s.kernel.err) }

// applyKernel writes the tables first, because the other nodes' traffic waits for them.
func (s *Spreader) applyKernel(view *state.View, peers []string) {
	if s.director == nil {
		return
	}
	var tables []director.VIP
	for _, name := range slices.Sorted(maps.Keys(s.vips)) {
		if v := s.vips[name]; v.problem == nil {
			tables = append(tables, v.table)
		}
	}
	k := &s.kernel
	if !k.due && reflect.DeepEqual(tables, k.applied) && slices.Equal(peers, k.peers) {
		return
	}
	var nodes []director.Node
	for _, name := range peers {
		nodes = append(nodes, s.nodeOf(view, nil, name, ""))
	}
	err := s.director.Apply(tables, nodes)
	if err == nil {
		err = s.director.Install(tables)
	}
	if err != nil && k.err == nil {
		s.Log.Error("active-active (spread) is unavailable on this node", "why", err)
	}
	k.due, k.applied, k.peers, k.err = false, tables, peers, err
}

// probe sends a round of probes if one is due, and returns the time until the next beat.
func (s *Spreader) probe(view *state.View, live map[string]report) time.Duration {
	paths, untested := 0, false
	for _, v := range s.vips {
		paths += len(v.facts.peers)
		untested = untested || slices.ContainsFunc(v.facts.peers, func(p peer) bool {
			return !p.silent && !v.facts.works(p) && !v.facts.broken(p)
		})
	}
	if !untested && s.own.Beat%uint64(1+paths/probesPerBeat) != 0 {
		return beat
	}
	s.own.Round++
	for name, v := range s.vips {
		if s.problemOf(v) != nil {
			continue
		}
		for _, p := range v.facts.peers {
			_ = s.director.Probe(v.table, s.nodeOf(view, live, p.name, name)) // The peer reports a loss.
		}
	}
	if untested {
		return fastBeat
	}
	return beat
}

func (s *Spreader) remove() {
	if err := director.Remove(s.Node.DataDir); err != nil {
		s.Log.Error("the director could not be removed", "why", err)
	}
}
