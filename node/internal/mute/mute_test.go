package mute

import (
	"testing"
	"time"
)

// In each second, each of three servers gets 20 flows. The first two behave alike.
func TestAServerIsMuteForAWhileIfOthersReplyAndItDoesNot(t *testing.T) {
	var g Group
	var servers [3]Server
	var counts [3]Counts
	now := time.Now()
	for _, step := range []struct {
		what           string
		lasts          time.Duration
		first, third   uint64 // So many are answered.
		idle, wantMute bool
	}{
		{what: "all reply", lasts: time.Minute, first: 20, third: 20},
		{what: "replies that are under way", lasts: time.Second, third: 20},
		{what: "one reply a second", lasts: time.Minute, first: 1, third: 20},
		{what: "all reply again", lasts: time.Second, first: 20, third: 20},
		{what: "only the third replies", lasts: 3 * time.Second, third: 20, wantMute: true},
		{what: "without clients", lasts: For - 2*time.Second, third: 20, idle: true, wantMute: true},
		{what: "after its time", lasts: 2 * time.Second, third: 20, idle: true},
		{what: "a scan beside a few clients", lasts: time.Minute, third: 2},
	} {
		for range step.lasts / time.Second {
			now = now.Add(time.Second)
			for i, answered := range []uint64{step.first, step.first, step.third} {
				if !step.idle || i == 2 {
					counts[i].Flows += 20
				}
				counts[i].Answered += answered
				g.Step(&servers[i], counts[i], now)
			}
		}
		for i, s := range servers {
			if mute := !s.Since.IsZero(); mute != (step.wantMute && i < 2) {
				t.Fatalf("%s: server %d is mute: %v", step.what, i, mute)
			}
		}
	}
}
