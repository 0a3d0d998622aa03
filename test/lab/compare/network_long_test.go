//go:build e2e && long

package main

import (
	"errors"
	"net/netip"
	"slices"
	"sync"
	"testing"

	"github.com/skeinlb/skein/demo/stage"
	"github.com/skeinlb/skein/internal/lab"
)

// network is what surrounds the balancers during a whole schedule.
type network string

const (
	plainBridge    network = "a plain bridge"
	arpSuppression network = "ARP suppression"
	proxyARP       network = "proxy ARP"
	noRoute        network = "no default route"

	// A second card has the default route and skein's heartbeats. keepalived advertises on the
	// clients' network. The gateway fails together with the management switch.
	managementCard network = "a management card"
)

var networks = []network{plainBridge, arpSuppression, proxyARP, noRoute, managementCard}

// site is a venue on a network.
type site struct {
	*venue
	network    network
	management *lab.Segment // It is nil on other networks.
	router     netip.Addr   // on that segment
}

// build adds what must exist before the balancers do.
func (s *site) build(on *stage.Stage) (err error) {
	if s.network != managementCard {
		return nil
	}
	s.management, err = on.World.AddSegment("management", netip.MustParsePrefix("198.18.9.0/24"))
	if err == nil {
		s.router, err = s.management.Attach(on.Host(gateway), "eth1")
	}
	return err
}

// connect gives balancers that have just booted their cards and routes.
func (s *site) connect(hosts ...*lab.Host) error {
	for _, h := range hosts {
		if s.management != nil {
			if _, err := s.management.Attach(h, "eth1"); err != nil {
				return err
			}
		}
		if s.network == noRoute || s.network == managementCard {
			if err := h.RouteVia(s.router); err != nil {
				return err
			}
		}
	}
	return nil
}

// answerARP starts the device that answers for the address, if the network has one.
func (s *site) answerARP(t *testing.T) {
	if s.network != arpSuppression && s.network != proxyARP {
		return
	}
	device, err := s.World.AddHost("device")
	if err != nil {
		t.Fatal(err)
	}
	var done sync.WaitGroup
	t.Cleanup(done.Wait)
	done.Go(func() {
		if err := device.AnswerARP(t.Context(), stage.VIP, s.network == proxyARP, s.balancers()); err != nil {
			t.Error(err)
		}
	})
}

// rewire sets the switches to a situation.
func (s *site) rewire(to situation) error {
	all := s.balancers()
	var err error
	switch {
	case s.management != nil:
		for i, h := range all {
			passes := !to.noGateway && to.hosts[i] != blocked && to.hosts[i] != farHalf
			err = errors.Join(err, s.management.Admit(h, passes))
		}
	case to.noGateway:
		err = s.World.Unplug(s.Host(gateway))
	default:
		err = s.World.Plug(s.Host(gateway))
	}
	for i, h := range all {
		for k := range i {
			drop := to.hosts[i] == blocked || to.hosts[k] == blocked
			err = errors.Join(err, s.World.Firewall(h, all[k:k+1], drop))
		}
	}
	// A host on the far half of a split still reaches a gateway and the servers, but not the client.
	loses := func(h, other *lab.Host) bool {
		i := slices.Index(all, h)
		onBothHalves := other.Name == gateway || slices.ContainsFunc(s.Servers, func(w *lab.WebServer) bool { return w.Name == other.Name })
		return i >= 0 && (to.hosts[i] == portBlocked || to.hosts[i] == farHalf && !onBothHalves)
	}
	return errors.Join(err, s.World.SetCuts(func(a, b *lab.Host) bool { return loses(a, b) || loses(b, a) }))
}
