package healthcheck

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/lab"
)

// What an agent has said of one thing holds until it says something else of that.
func TestTheWordsOfAnAgentAddUp(t *testing.T) {
	var w Wish
	for _, c := range []struct {
		line    string
		refuses bool
		less    int
		bad     bool
	}{
		{"75%\n", false, 25, false},
		{"up 50%\r\n", false, 50, false},
		{"drain", false, 100, false},
		{"75%", false, 100, false},
		{"ready\n", false, 25, false},
		{"down # out of disk, 10%\n", true, 25, false},
		{"100%", true, 0, false},
		{"Up,ready\t200%\nanother line", false, -100, false},
		{"maint 100%\rready", true, 0, false},
		{"maxconn:30 ready (all is well)", false, 0, false},
		{"-5%", false, 0, true},
		{" \n", false, 0, true},
	} {
		var err error
		w, err = w.heed(c.line)
		if w.Refuses() != c.refuses || w.Reduction() != c.less || (err != nil) != c.bad {
			t.Errorf("%q: refuses %v, less %d, %v; want %v, %d, bad %v", c.line, w.Refuses(), w.Reduction(), err, c.refuses, c.less, c.bad)
		}
	}
	if w.MaxConnections != 30 {
		t.Errorf("maxconn is %d, want 30", w.MaxConnections)
	}
}

// An agent takes its server out and back in, and one that is gone changes nothing.
func TestAnAgentSpeaksForItsServer(t *testing.T) {
	var line atomic.Value
	line.Store("50%\n")
	l, err := lab.ListenLoopback()
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			b := make([]byte, 5)
			if _, err := io.ReadFull(c, b); err == nil && string(b) == "load\n" {
				io.WriteString(c, line.Load().(string))
			}
			c.Close()
		}
	}()
	at := netip.MustParseAddrPort(l.Addr().String())
	key := Key{"b", "s"}
	c := New(slog.New(slog.DiscardHandler))
	c.Set([]Target{{Key: key, Address: at, Agent: &config.Agent{Port: at.Port(), Interval: 100 * time.Millisecond, Timeout: 100 * time.Millisecond, Send: "load\n"}}})
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	done := make(chan error, 1)
	go func() { done <- c.Run(ctx) }()
	defer func() { cancel(); <-done }()
	until := func(what string, ok func(Verdict) bool) {
		t.Helper()
		vs, err := c.Verdicts().Wait(ctx, func(vs Verdicts) bool { return ok(vs.Of(key)) })
		if err != nil {
			t.Fatalf("%s: %+v", what, vs.Of(key))
		}
	}
	until("half", func(v Verdict) bool { return v.Up && v.Wish.Reduction() == 50 })
	line.Store("down\n")
	until("down", func(v Verdict) bool { return !v.Up })
	line.Store("up\n")
	until("up", func(v Verdict) bool { return v.Up && v.Wish.Reduction() == 50 })
	l.Close()
	until("gone", func(v Verdict) bool { return v.Up && v.Wish.Silent == "connection refused" && v.Wish.Reduction() == 50 })
}

func TestASeededWishOutlastsGoodProbes(t *testing.T) {
	run(t, nil, func(t *testing.T, c *Checker, _ *farm, _ *bytes.Buffer) {
		s1 := target("s1", check)
		s1.Agent = &config.Agent{Interval: 1000 * time.Hour}
		c.SeedWishes(map[string]Wish{"shop/s1": {Maint: true}, "shop/s2": {Maint: true}})
		c.Set([]Target{s1, target("s2", check)})
		time.Sleep(firstSpread + 2*time.Second)
		if v := verdict(c, "s1"); v.Up || !v.Probed {
			t.Errorf("a server in maintenance: %+v", v)
		}
		if v := verdict(c, "s2"); !v.Up {
			t.Errorf("a server that has no agent any more: %+v", v)
		}
		c.Set(nil)
		c.Set([]Target{s1})
		time.Sleep(firstSpread + 2*time.Second)
		if v := verdict(c, "s1"); !v.Up {
			t.Errorf("a server that is added again has the previous process's wish: %+v", v)
		}
	})
}

func TestAnAgentSetsAnAbsoluteWeight(t *testing.T) {
	var w Wish
	for _, c := range []struct {
		line         string
		weight, less int
	}{
		{"up weight:20", 20, 0}, {"up weight:257", 20, 0}, {"up 30", 20, 0}, {"weight:50%", 0, 50},
		{"WEIGHT:256", 256, 0}, {"weight:0", 0, 100}, {"weight:1", 1, 0}, {"100%", 0, 0},
	} {
		w, _ = w.heed(c.line)
		if w.Weight != c.weight || w.Reduction() != c.less {
			t.Errorf("%q: weight %d, less %d; want %d, %d", c.line, w.Weight, w.Reduction(), c.weight, c.less)
		}
	}
}
