package engine

import (
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A stream keeps the former agent, and with it the UDP port, for up to a day.
func TestThePortOfAFormerEngineIsNoFaultWhileThatRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := true
		e := &Engine{opts: Options{FormerRuns: func() bool { return runs }}, formerSeen: time.Now()}
		inUse := Blocked{Err: fmt.Errorf("%w: %w", errHTTP3, syscall.EADDRINUSE)}
		time.Sleep(24 * time.Hour)
		if !e.awaited(inUse) {
			t.Error("the port is a fault while the former engine runs")
		}
		if e.awaited(Blocked{Err: syscall.EADDRINUSE}) {
			t.Error("a TCP port in use is no fault, although the former engine has handed those over")
		}
		runs = false
		time.Sleep(time.Second)
		if !e.awaited(inUse) {
			t.Error("the port is a fault while the former process exits")
		}
		time.Sleep(followedFor)
		if e.awaited(inUse) {
			t.Error("another program's port is still no fault")
		}
	})
}
