//go:build e2e && long

package lab

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// fullPipe returns the end for writing of a pipe that is full, and that nobody reads.
func (s *stage) fullPipe() *os.File {
	s.t.Helper()
	var p [2]int
	s.must(unix.Pipe2(p[:], unix.O_CLOEXEC|unix.O_NONBLOCK))
	for _, size := range []int{4096, 1} {
		for {
			if _, err := unix.Write(p[1], bytes.Repeat([]byte{'x'}, size)); errors.Is(err, unix.EAGAIN) {
				break
			} else if err != nil {
				s.t.Fatal(err)
			}
		}
	}
	s.must(unix.SetNonblock(p[1], false)) // an agent gets it as a service manager gives it
	reads, writes := os.NewFile(uintptr(p[0]), "unread"), os.NewFile(uintptr(p[1]), "full")
	s.t.Cleanup(func() { reads.Close(); writes.Close() })
	return writes
}

// TestALogThatNobodyReads runs a cluster whose agents write their logs into full pipes. It takes configurations, and an address leaves a node that
// dies, as if somebody read them; status says that nobody does.
func TestALogThatNobodyReads(t *testing.T) {
	s := newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		n, err := s.fleet.Add(name)
		s.must(err)
		n.LogTo(s.fullPipe())
	}
	s.stageOn(webOf, echoOf)
	s.whole()
	s.wait("status to say that nobody reads the logs", func(st *document.Status) bool {
		return slices.ContainsFunc(st.Alarms, func(a document.Alarm) bool {
			return strings.Contains(a.What, "cannot write the agent's log: no program has read it")
		})
	})
	holder, since := s.holding(), time.Now()
	s.must(holder.Host.Kill())
	if o := s.settled(since); *timed && o.Length() > 2*time.Second {
		t.Errorf("an outage of %v, want one as ever", o.Length())
	} else {
		t.Logf("an outage of %v", o.Length())
	}
}
