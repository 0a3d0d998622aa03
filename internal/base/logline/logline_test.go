package logline

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// reader is somebody who reads a log, or does not.
type reader struct {
	blocked chan struct{} // receives block writes until it is closed; nil: never
	fails   error
	text    bytes.Buffer
}

func (r *reader) Write(p []byte) (int, error) {
	if r.blocked != nil {
		<-r.blocked
	}
	if r.fails != nil {
		return 0, r.fails
	}
	return r.text.Write(p)
}

func TestLinesArriveInOrder(t *testing.T) {
	r := &reader{}
	w := New(r)
	var want strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&want, "line %d\n", i)
		fmt.Fprintf(w, "line %d\n", i)
	}
	w.Flush(time.Minute)
	if r.text.String() != want.String() || w.State() != (State{}) {
		t.Errorf("%d bytes arrived of %d; %+v", r.text.Len(), want.Len(), w.State())
	}
}

// Nobody reads: whoever logs goes on at once, what does not fit is counted, and the log says so when it is read again.
func TestALogThatNobodyReadsHoldsNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{blocked: make(chan struct{})}
		w := New(r)
		line := []byte(strings.Repeat("x", 1023) + "\n")
		w.Write(line) // this one is being written
		synctest.Wait()
		const more = 30
		for range Room/len(line) + more {
			w.Write(line)
		}
		time.Sleep(time.Minute) // virtual
		if s := w.State(); s.Dropped != more || s.Stuck != time.Minute {
			t.Errorf("%+v, want %d lines dropped and a write that hangs", s, more)
		}
		before := time.Now()
		if w.Flush(time.Second); time.Since(before) != time.Second {
			t.Errorf("a flush took %v, want to give up after a second", time.Since(before))
		}
		close(r.blocked)
		w.Flush(time.Minute)
		if !strings.HasSuffix(r.text.String(), fmt.Sprintf("no program read it\" lines=%d\n", more)) || w.State().Stuck != 0 {
			t.Errorf("the log ends with %q; %+v", r.text.String()[r.text.Len()-100:], w.State())
		}
		w.Close(0)
	})
}

func TestALogThatCannotBeWrittenSaysWhy(t *testing.T) {
	r := &reader{fails: errors.New("no space left on device")}
	w := New(r)
	w.Write([]byte("one\ntwo\n"))
	w.Flush(time.Minute)
	if s := w.State(); s.Dropped != 2 || s.Problem != "no space left on device" {
		t.Errorf("%+v", s)
	}
}

// The newest lines are kept for who asks later, whole ones and no more than there is room for.
func TestTheNewestLinesAreKept(t *testing.T) {
	w := New(&reader{})
	line := strings.Repeat("x", 99)
	for i := range 4 * Kept / 100 {
		fmt.Fprintf(w, "%06d%s\n", i, line[6:])
		if i%1000 == 0 {
			w.Flush(time.Minute)
		}
	}
	w.Flush(time.Minute)
	got := string(w.Recent())
	if want := fmt.Sprintf("%06d", 4*Kept/100-1); len(got) > Kept || len(got) < Kept-100 || len(got)%100 != 0 || !strings.Contains(got[len(got)-100:], want) {
		t.Errorf("%d bytes, the last line is %q", len(got), got[len(got)-100:])
	}
}

func TestNoTokenReachesTheLog(t *testing.T) {
	var out bytes.Buffer
	w := New(&out)
	w.Write([]byte("path=/v1/skein_ci.0123456789abcdef.QRSTUVWXYZ234567ABCDEFGHIJ\n"))
	w.Close(time.Minute)
	if got, want := out.String()+string(w.Recent()), "path=/v1/skein_ci.0123456789abcdef.(withheld)\n"; got != want+want {
		t.Errorf("got %q, want %q twice", got, want)
	}
}

// A line that comes between a wake-up and its batch leaves a second wake-up behind. Close does not
// wait for that one, so it must not write.
func TestAWakeUpWithoutLinesWritesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(&reader{fails: errors.New("a write was made")})
		w.wake <- struct{}{}
		w.Close(time.Second)
		synctest.Wait()
		if problem := w.State().Problem; problem != "" {
			t.Error(problem)
		}
	})
}
