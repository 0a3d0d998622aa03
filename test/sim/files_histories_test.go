package sim

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/test/life"
)

// inStoringPair runs f on a pair with users and tokens, of which the first host votes.
func inStoringPair(t *testing.T, f func(p *storingPair, a, b *listedHost)) {
	inListedPair(t, "", func(e *estate, a, b *listedHost) { f(newStoringPair(t, simulatedPair{e}), a, b) })
}

func (p *storingPair) setAll(host int, objects ...life.Object) {
	for _, o := range objects {
		if !p.Set(host, o, 1) {
			p.Fatalf("host %d refuses the %s", host, o)
		}
	}
}

func (p *storingPair) bothHave(objects ...life.Object) {
	for _, o := range objects {
		p.await("both hosts have the "+string(o), func() bool { return p.Get(0, o) == 1 && p.Get(1, o) == 1 })
	}
	if losses := p.Losses(0) + p.Losses(1); losses > 0 {
		p.Fatalf("%d losses are reported", losses)
	}
}

var adopted = []life.Object{life.RemovedUser, life.LoweredRole, life.RevokedToken, life.RevokedJoinToken, life.Password, life.Ordered}

func TestTheWinnerAdoptsRevocationsAndOrderedCertificates(t *testing.T) {
	for loser := range 2 {
		inStoringPair(t, func(p *storingPair, a, b *listedHost) {
			p.pair.split()
			p.run(3 * time.Second)
			p.setAll(loser, adopted...)
			p.write(2, a, b)
			a.reload()
			b.reload()
			p.write(3, p.hosts[1-loser])
			p.hosts[1-loser].reload()
			p.pair.heal()
			p.whole(3)
			p.bothHave(adopted...)
		})
	}
}

func TestTheWinnerAdoptsASecretThatTheLoserHasReplaced(t *testing.T) {
	for loser := range 2 {
		inStoringPair(t, func(p *storingPair, a, b *listedHost) {
			p.setAll(0, life.Secret)
			p.bothHave(life.Secret)
			p.pair.split()
			p.run(3 * time.Second)
			if !p.Set(loser, life.Secret, 2) {
				p.Fatalf("host %d refuses the secret", loser)
			}
			sealed := func(h *listedHost) string { s, _ := h.view().Secret("db"); return string(s.Value) }
			replaced := sealed(p.hosts[loser])
			p.write(2, a, b)
			a.reload()
			b.reload()
			p.write(3, p.hosts[1-loser])
			p.hosts[1-loser].reload()
			p.pair.heal()
			p.whole(3)
			p.await("both hosts have the new value", func() bool { return sealed(a) == replaced && sealed(b) == replaced })
		})
	}
}

func TestASurvivorAcceptsSecretsAndCertificates(t *testing.T) {
	for _, o := range []life.Object{life.Secret, life.Certificate} {
		inStoringPair(t, func(p *storingPair, voter, _ *listedHost) {
			voter.off()
			p.run(3 * time.Second)
			p.setAll(1, o)
			p.start(voter)
			p.bothHave(o)
		})
	}
}

func TestSnapshotsHaveEveryChange(t *testing.T) {
	for _, o := range []life.Object{life.Ordered, life.RemovedUser, life.Ban} {
		inStoringPair(t, func(p *storingPair, a, b *listedHost) {
			p.setAll(0, o)
			p.run(3 * time.Second)
			p.damage(a, "raft.db")
			p.damage(b, "raft.db")
			p.start(a, b)
			p.whole(1)
			p.bothHave(o)
		})
	}
}

func TestHostsThatHaveDelistedEachOtherReunite(t *testing.T) {
	for loser := range 2 {
		inStoringPair(t, func(p *storingPair, a, b *listedHost) {
			for _, h := range p.hosts {
				a.off()
				b.off()
				h.members = []netip.Addr{h.addr.Addr()}
				p.start(h)
				p.await("it is alone", func() bool { return h.up && len(h.view().Nodes) == 1 })
				if h == p.hosts[loser] {
					p.setAll(loser, adopted...)
				} else {
					p.write(2, h)
					h.reload()
				}
				h.members = nil
			}
			p.reboot(a, b)
			p.whole(2)
			p.bothHave(adopted...)
			if !p.hosts[loser].setAside("cluster") || p.hosts[1-loser].setAside("cluster") {
				p.Fatalf("the wrong host has set its data aside")
			}
		})
	}
}

// banWhile bans a new address every 20 ms on each host. It returns the acknowledged ones.
func (e *estate) banWhile(hosts []*listedHost, f func()) (acknowledged int) {
	var count atomic.Int32
	var done atomic.Bool
	var all sync.WaitGroup
	stop := func() { done.Store(true); all.Wait() }
	defer stop()
	for i, h := range hosts {
		all.Go(func() {
			for addr := netip.AddrFrom4([4]byte{10, byte(i)}); !done.Load(); addr = addr.Next() {
				ban := state.SetList{List: config.Bans, Add: []netip.Prefix{netip.PrefixFrom(addr, 32)}, By: "fail2ban", At: time.Now()}
				if h.node.Propose(context.Background(), ban) == nil {
					count.Add(1)
				}
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	f()
	stop()
	return int(count.Load())
}

func TestOneOfTwoIntactHostsOfFiveTakesOver(t *testing.T) {
	need.FullRun(t)
	inEstate(t, 1, 5, "", func(e *estate) {
		e.split = true
		e.replicas.forked.Store(true)
		e.start(e.hosts...)
		e.whole(1)
		e.run(3 * time.Second)
		for _, h := range e.hosts[:3] {
			e.damage(h, "raft.db")
		}
		e.run(5 * time.Second)
		e.start(e.hosts...)
		acknowledged := e.banWhile(e.hosts[3:], func() { e.run(4 * time.Second) })
		e.whole(1)
		if v := e.hosts[0].view(); len(v.Takeovers) != 1 || len(v.Lists[config.Bans]) < max(1, acknowledged) {
			e.Fatalf("%d of %d bans are left after %d takeovers", len(v.Lists[config.Bans]), acknowledged, len(v.Takeovers))
		}
	})
}

// Each side keeps making the later change.
func TestTwoBusyHostsDoNotTakeOverInTurns(t *testing.T) {
	inListedPair(t, "", func(e *estate, a, b *listedHost) {
		e.pair.split()
		e.run(3 * time.Second)
		e.must(b, drainServer)
		e.banWhile(e.hosts, func() {
			e.run(time.Second)
			e.pair.heal()
			e.await("they have one history", func() bool { return slices.Equal(a.view().Takeovers, b.view().Takeovers) })
		})
		if count := len(a.view().Takeovers); count > 3 {
			e.Fatalf("%d takeovers", count)
		}
	})
}
