package single

import (
	"context"
	"encoding/json"
	"reflect"
	"time"

	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/feed"
	"github.com/skeinlb/skein/state"
)

// frame is what a node sends to each other node, every tick and after each change.
type frame struct {
	Sent   stamp            `json:"sent"`
	Echoes map[string]stamp `json:"echoes"`           // It has the newest Sent of each node.
	Report *report          `json:"report,omitempty"` // It is left out while it stays the same.
}

// stamp is a moment of one process. No other process interprets it.
type stamp struct {
	Started int64         `json:"started"`
	After   time.Duration `json:"after"`
}

// report is the state of a node. It is immutable.
type report struct {
	Members    uint64                   `json:"members"` // It is a fingerprint of the electorate.
	Electorate []string                 `json:"electorate,omitempty"`
	Synced     bool                     `json:"synced"`
	Leads      bool                     `json:"leads"`
	Revision   uint64                   `json:"revision"`
	Backends   map[string]backendReport `json:"backends"`
	Roles      map[string]rolesReport   `json:"roles,omitempty"` // by backend

	summary summary // Notes carry it.
}

type backendReport struct {
	Known   state.Epoch    `json:"known"`
	Choice  state.Choice   `json:"choice,omitzero"`
	Fenced  bool           `json:"fenced"`           // No connection is from an older choice.
	Leased  []string       `json:"leased,omitempty"` // These nodes may still use this one's echo for an older choice.
	Servers []serverReport `json:"servers,omitempty"`
}

// serverReport is a server as one node sees it.
type serverReport struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	Health  health `json:"health"`

	Replaced bool `json:"replaced,omitempty"` // Only an operator may choose it; see primaries.annotate.
	Promoted bool `json:"promoted,omitempty"` // It was a standby, and was promoted under the choice Known.
}

type health string

const (
	up       health = "up"
	down     health = "down"
	disabled health = "disabled" // It is drained or disabled, or has the weight 0.
	pending  health = "pending"  // Its first check has not ended.
)

// peer is what this process has received from another node.
type peer struct {
	report *report
	sent   stamp
	heard  time.Time // by a frame or a note
	framed time.Time // Its last frame arrived then.
	echoed time.Time // This process sent the frame then that the peer has echoed last.

	noteSent stamp
	note     echoedNote
}

// publish sends frames to one subscriber.
func (s *Switch) publish(ctx context.Context, to *feed.Stream) {
	var last *report
	for {
		f := frame{Sent: stamp{s.started.UnixNano(), time.Since(s.started)}, Echoes: map[string]stamp{}}
		s.mu.Lock()
		own, changed := s.own.Watch()
		for name, p := range s.peers {
			f.Echoes[name] = p.sent
		}
		s.mu.Unlock()
		if own != last {
			f.Report, last = own, own
		}
		b, _ := json.Marshal(f) // Its types cannot fail.
		if to.Send(b) != nil || !watch.Next(ctx, watch.Again(tick), changed) {
			return
		}
	}
}

// Receive implements feed.Receiver.
func (s *Switch) Receive(node string, b []byte) error {
	var f frame
	if err := json.Unmarshal(b, &f); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.peer(node)
	wasSilent := time.Since(p.echoed) > lease/2
	p.sent, p.heard, p.framed = f.Sent, time.Now(), time.Now()
	if echo := f.Echoes[s.opts.Node]; echo.Started == s.started.UnixNano() {
		p.echoed = s.started.Add(echo.After)
	}
	if f.Report != nil {
		p.report = f.Report
	}
	if f.Report != nil || wasSilent {
		s.heard.Set(struct{}{})
	}
	return nil
}

// peer returns the entry of a node, which it adds if need be. The caller holds s.mu.
func (s *Switch) peer(node string) *peer {
	if s.peers[node] == nil {
		s.peers[node] = &peer{report: &report{}}
	}
	return s.peers[node]
}

// Ended implements feed.Receiver. What a node has sent stays valid until its time is over.
func (s *Switch) Ended(string) {}

// report publishes the state of this node, if it has changed, and returns it.
func (s *Switch) report(v *state.View, served *config.Config, leads bool, c cluster) *report {
	r := &report{Members: c.fingerprint, Synced: s.synced, Leads: leads, Revision: v.Revision.Number, Backends: map[string]backendReport{}}
	r.Electorate, r.summary, r.Roles = c.voters, c.summary, s.primaries.reports
	if !s.synced {
		r.summary.Digest = 0
	}
	verdicts, others, before := s.opts.Plane.Verdicts().Get(), otherMembers(v, s.opts.Node), s.own.Get()
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	recent := func(t time.Time) bool { return now.Sub(t) < lease+margin }
	for name, g := range s.gates {
		b := backendReport{Known: g.Known, Choice: g.Choice, Fenced: g.Fenced && s.store.bars(name, g.Known), Servers: serversOf(backendOf(served, name), v, verdicts)}
		s.primaries.annotate(name, b.Servers, verdicts)
		if old, had := before.Backends[name]; !had || old.Known != g.Known {
			g.learned = now // Echoes have gone out with the older choice until now.
		}
		for _, node := range others {
			heard := s.started // A former process may have echoed its frames.
			if p := s.peers[node]; p != nil {
				heard = p.heard
			}
			// The lease of a former electorate needed no echo of this node.
			if recent(heard) && recent(g.learned) || recent(s.changed) {
				b.Leased = append(b.Leased, node)
			}
		}
		r.Backends[name] = b
	}
	if reflect.DeepEqual(r, before) {
		return before
	}
	s.own.Set(r)
	return r
}

// serversOf returns the servers of b in the order in which they are chosen: backups last.
func serversOf(b *config.Backend, v *state.View, verdicts healthcheck.Verdicts) []serverReport {
	if b == nil {
		return nil
	}
	var primaries, backups []serverReport
	for _, s := range b.Servers {
		if s.Lost() {
			continue
		}
		r := serverReport{Name: s.Name, Address: addressOf(s), Health: up}
		admin := v.Admin(b.Name, s.Name)
		verdict, checked := verdicts.Lookup(healthcheck.Key{Backend: b.Name, Server: s.Name})
		switch {
		case admin.State != state.Enabled, admin.Weight == 0, admin.Weight < 0 && s.Weight == 0, verdict.Wish.Reduction() >= 100:
			r.Health = disabled
		case checked && !verdict.Up:
			r.Health = down
		case !verdict.Probed:
			r.Health = pending
		}
		if s.Backup {
			backups = append(backups, r)
		} else {
			primaries = append(primaries, r)
		}
	}
	return append(primaries, backups...)
}

func addressOf(s *config.Server) string {
	if s.Socket != "" {
		return s.Socket
	}
	return s.Address.String()
}
