package once

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/internal/coding/codingtest"
)

var zeros = make([]byte, 100_000)

func newStore(t *testing.T) *Store {
	s := new(Store)
	t.Cleanup(s.Clear)
	return s
}

// serve passes plain through s at a time, and returns what the store has done with it. The stored
// result is not a real one.
func serve(s *Store, r Resource, plain []byte, now time.Duration) State {
	var b Body
	defer b.Close()
	b.Open(s, r, int64(len(plain)), coding.Gzip, int64(now))
	if b.State() == Comparing {
		b.Compare(plain, true)
	}
	b.Copy(plain)
	state := b.State()
	b.Keep(plain[:10])
	return state
}

func store(s *Store, r Resource, plain []byte) {
	for range storeAt {
		serve(s, r, plain, 0)
	}
}

func TestABodyThatChangesIsCopiedOnceInSoManyMisses(t *testing.T) {
	s, other := newStore(t), bytes.Repeat([]byte{1}, len(zeros))
	for _, plain := range [][]byte{zeros, other} {
		for n := 1; n < storeAt; n++ {
			if got := serve(s, 1, plain, 0); got != Unrelated || s.Used() > 0 {
				t.Fatalf("miss %d: state %d, with %d bytes stored", n, got, s.Used())
			}
		}
		for _, want := range []State{Copying, Sending} {
			if got := serve(s, 1, plain, 0); got != want {
				t.Fatalf("got state %d, want %d", got, want)
			}
		}
		if got := serve(s, 1, append([]byte{2}, plain[1:]...), 0); got != Replaying {
			t.Fatalf("another body has state %d", got)
		}
	}
}

func TestACrawlerStoresNothingHoweverOftenItReturns(t *testing.T) {
	s := newStore(t)
	for visit := range time.Duration(20) {
		for r := range Resource(500) {
			for range storeAt - 1 {
				serve(s, r, zeros, visit*sightingPeriod)
			}
		}
	}
	if s.bodies.Load() != nil {
		t.Errorf("the store has memory, and uses %d bytes", s.Used())
	}
}

func TestAFullStoreKeepsWhatIsInUseAndObeysItsBound(t *testing.T) {
	s := newStore(t)
	store(s, 0, zeros)
	for r := range Resource(1000) {
		store(s, 1+r, zeros)
		if r%50 == 0 && serve(s, 0, zeros, 0) != Sending {
			t.Fatalf("the body in use is gone after %d others", r)
		}
	}
	if n := s.Used(); n < maxMemory/2 || n > maxMemory {
		t.Errorf("%d bytes are in use", n)
	}
	occupied := s.Bound(0)
	store(s, 0, zeros[:1000])
	if occupied != 0 || s.Used() != 0 {
		t.Errorf("without memory, %d bytes stay and then %d are used", occupied, s.Used())
	}
	s.Bound(1 << 40)
	store(s, 0, zeros)
	if serve(s, 0, zeros, 0) != Sending {
		t.Error("nothing is stored after the pressure has ended")
	}
}

func TestSlowClientsCopyIntoOnlyAPartOfTheStore(t *testing.T) {
	s := newStore(t)
	for round := range 2 {
		crowd, copies := make([]Body, 10*storeAt), 0
		for i := range crowd {
			crowd[i].Open(s, 1, maxBody, coding.Gzip, 0)
			if crowd[i].State() == Copying {
				copies++
			}
		}
		for i := range crowd {
			crowd[i].Close()
		}
		if copies != maxMemory/copyShare/maxBody || s.Used() != 0 {
			t.Errorf("round %d: %d copies, which have left %d bytes", round, copies, s.Used())
		}
	}
	store(s, 1, make([]byte, maxBody+1))
	if s.Used() != 0 {
		t.Error("a body above the limit is stored")
	}
}

func TestABodyOfAnotherLengthThanAnnouncedIsNeitherStoredNorEqual(t *testing.T) {
	const announced = 5000
	for _, length := range []int{announced - 1, announced + 1} {
		s := newStore(t)
		var b Body
		for range storeAt {
			b.Open(s, 1, announced, coding.Gzip, 0)
			b.Copy(zeros[:length])
			b.Keep(zeros[:10])
		}
		if s.Used() != 0 {
			t.Errorf("%d bytes are stored", length)
		}
		store(s, 1, zeros[:announced])
		b.Open(s, 1, announced, coding.Gzip, 0)
		b.Compare(zeros[:length], true)
		if b.State() != Replaying {
			t.Errorf("%d bytes have state %d", length, b.State())
		}
		b.Close()
	}
}

func TestAHitAllocatesNothing(t *testing.T) {
	s := newStore(t)
	s.improver.busy.Store(true)
	store(s, 1, zeros)
	var b Body
	hit := func() {
		b.Open(s, 1, int64(len(zeros)), coding.Gzip, 0)
		b.Compare(zeros, true)
		b.Close()
	}
	if n := testing.AllocsPerRun(2*improveAfter, hit); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// relay passes plain through s as a loop does, and returns the stored result that it got, or nil.
func relay(t *testing.T, s *Store, r Resource, c coding.Coding, plain []byte) (coded []byte) {
	var b Body
	defer b.Close()
	b.Open(s, r, int64(len(plain)), c, 0)
	switch b.State() {
	case Copying:
		e := new(coding.Pool).Get(c)
		e.Encode(plain)
		e.Finish()
		b.Copy(plain)
		b.Keep(e.Out)
	case Comparing:
		b.Compare(plain, true)
	}
	if b.State() != Sending {
		return nil
	}
	for b.Has(Sending) {
		coded = append(coded, b.Next(500)...)
	}
	var got []byte
	decoder, err := codingtest.NewReader(c.String(), bytes.NewReader(coded))
	if err == nil {
		got, err = io.ReadAll(decoder)
	}
	if err != nil || !bytes.Equal(got, plain) {
		t.Errorf("the stored result in %v is another body: %v", c, err)
	}
	if closer, ok := decoder.(interface{ Close() }); ok {
		closer.Close()
	}
	return coded
}

func words() (text []byte) {
	for random := rand.New(rand.NewPCG(1, 1)); len(text) < 40_000; {
		text = fmt.Appendf(text, "%x ", 7919*7919*random.N(1+random.N(900)))
	}
	return text
}

func TestAPopularBodyIsCompressedBetterOnce(t *testing.T) {
	for _, c := range []coding.Coding{coding.Gzip, coding.Zstd, coding.Brotli} {
		synctest.Test(t, func(t *testing.T) {
			s, plain, turns := newStore(t), words(), 0
			s.BeforeWork = func() { turns++ }
			var first, last []byte
			for range storeAt + improveAfter {
				first = relay(t, s, 1, c, plain)
			}
			synctest.Wait()
			if turns > 0 {
				t.Errorf("%v: the body was compressed again before it was popular", c)
			}
			for range 2 * improveAfter {
				last = relay(t, s, 1, c, plain)
				synctest.Wait()
			}
			if turns != 1 || len(last) >= len(first) {
				t.Errorf("%v: %d turns have made %d bytes of %d", c, turns, len(last), len(first))
			}
		})
	}
}

// The clock is virtual, and each body takes one second of it.
func TestTheImproverTakesATenthOfACoreAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, turns := newStore(t), make(chan bool, 100)
		s.BeforeWork = func() {
			turns <- true
			time.Sleep(time.Second)
		}
		for range 35 {
			for r := range Resource(10) {
				for range storeAt + improveAfter + 1 {
					serve(s, r, zeros[:100], 0)
				}
			}
			time.Sleep(time.Second)
			synctest.Wait()
		}
		if len(turns) != 4 {
			t.Errorf("%d bodies were compressed again in 35 s, want 4", len(turns))
		}
	})
}

// Loops store, use, improve and remove bodies while the memory shrinks, grows and is given back.
func TestLoopsShareAStore(t *testing.T) {
	s := newStore(t)
	var loops sync.WaitGroup
	for loop := range uint64(4) {
		loops.Go(func() {
			random := rand.New(rand.NewPCG(1, loop))
			for range 2000 {
				r := random.Uint64N(3)
				plain := bytes.Repeat([]byte{byte(r), byte(min(random.N(500), 1))}, 2000)
				relay(t, s, Resource(r), coding.Gzip, plain)
				switch random.N(1500) {
				case 0:
					s.Clear()
				case 1, 2:
					s.Bound(0)
					s.Bound(maxMemory)
				}
			}
		})
	}
	loops.Wait()
}

func TestABodyThatAlwaysArrivesSlowlyIsSeldomHeldBack(t *testing.T) {
	s, plain := newStore(t), words()
	store(s, 1, plain)
	timeOut := func(times int) {
		t.Helper()
		for range times {
			var b Body
			if b.Open(s, 1, int64(len(plain)), coding.Gzip, 0); b.State() != Comparing {
				t.Fatalf("got the state %d, want Comparing", b.State())
			}
			b.TimeOut(0)
			b.Close()
		}
	}
	timeOut(maxTimeouts - 1)
	serve(s, 1, plain, 0)
	timeOut(maxTimeouts)
	for i := range 2 * storeAt { // One of them tries again, and finds the server fast.
		if got := serve(s, 1, plain, 0); (got == Unrelated) != (i < storeAt-1) {
			t.Errorf("response %d after %d timeouts in a row has the state %d", i, maxTimeouts, got)
		}
	}
}

func TestALimitOnDataLeavesNoRoomForAStore(t *testing.T) {
	var before unix.Rlimit
	if err := errors.Join(unix.Getrlimit(unix.RLIMIT_DATA, &before), unix.Setrlimit(unix.RLIMIT_DATA, &unix.Rlimit{Cur: 1 << 46, Max: before.Max})); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Setrlimit(unix.RLIMIT_DATA, &before) }() // It is below the same maximum.
	s := newStore(t)
	if store(s, 1, words()); s.bodies.Load() != nil {
		t.Error("the store has mapped its memory")
	}
}
