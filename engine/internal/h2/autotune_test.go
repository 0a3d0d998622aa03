package h2

import (
	"math"
	"testing"
	"time"
)

// upload is a body on its way from one Conn to another, in virtual time. Each step is a round trip.
type upload struct {
	recorder
	sender, receiver *Conn
	out, in          *Stream
	rtt, now         time.Duration

	perTrip int // The server reads so much in a round trip,
	kernel  int // and its socket takes so much more.

	credit, unsent, waiting, received int
}

func (u *upload) Now() int64                       { return int64(u.now) }
func (u *upload) Unsent(*Stream) int               { return u.unsent }
func (u *upload) Head(s *Stream, _ *Block, _ bool) { u.in = s }

func (u *upload) Data(_ *Stream, p []byte, _ bool) {
	u.waiting += len(p)
	u.received += len(p)
	u.pass()
}

func (u *upload) pass() {
	for {
		n := min(u.waiting, MaxFrame, u.credit+u.kernel-u.unsent)
		if n == 0 {
			return
		}
		read := min(u.unsent+n, u.credit)
		u.waiting, u.unsent, u.credit = u.waiting-n, u.unsent+n-read, u.credit-read
		u.receiver.Took(u.in, n)
	}
}

func newUpload(rtt time.Duration, perTrip int) *upload {
	u := &upload{rtt: rtt, perTrip: perTrip}
	cfg := Config{Owner: u, Limits: Limits{1 << 10, 10}, Streams: 10, Window: 64 << 10, Total: 1 << 20}
	client := cfg
	client.Client = true
	cfg.Meter, cfg.Boost, cfg.Boosts = u, 192<<10, 1
	u.sender, u.receiver = New(client, new(Block)), New(cfg, new(Block))
	u.next()
	return u
}

// next ends the present body, and begins another one.
func (u *upload) next() {
	if u.in != nil {
		u.sender.Release(u.out)
		u.receiver.Release(u.in)
	}
	u.out, u.waiting, u.received = new(Stream), 0, 0
	u.sender.Open(u.out)
	u.sender.Request(u.out, nil, []byte("POST / HTTP/1.1\r\nHost: a\r\n\r\n"), "https", false)
}

// trips lets the sender use its whole window n times.
func (u *upload) trips(n int) {
	for range n {
		u.now, u.credit = u.now+u.rtt, max(u.credit, u.perTrip)
		u.sender.Receive(u.receiver.Out, u.Now())
		u.receiver.Out = nil
		u.pass()
		u.sender.Data(u.out, make([]byte, u.sender.Room(u.out)), false)
		u.receiver.Receive(u.sender.Out, u.Now())
		u.sender.Out = nil
	}
}

func (u *upload) tripsFor(bytes int) (n int) {
	for ; u.received < bytes && n < 1000; n++ {
		u.trips(1)
	}
	return n
}

const farRTT, boosted = 80 * time.Millisecond, 256 << 10

func TestAWindowGrowsFasterThanSlowStart(t *testing.T) {
	u := newUpload(farRTT, math.MaxInt32)
	if n := u.tripsFor(4 << 20); n > 5 {
		t.Errorf("4 MiB take %d round trips, want 5 at most", n)
	}
	u.next()
	if held := u.receiver.Account.Held(); held != 0 {
		t.Errorf("%d bytes are on the account after the body", held)
	}
	if n := u.tripsFor(4 << 20); n > 2 {
		t.Errorf("the next body takes %d round trips, want 2", n)
	}
}

func TestAWindowDoesNotGrowWithoutNeed(t *testing.T) {
	stalled := newUpload(farRTT, 0)
	stalled.credit, stalled.kernel = 128<<10, 4<<20
	for name, u := range map[string]*upload{
		"a near client":               newUpload(100*time.Microsecond, math.MaxInt32),
		"a slow server":               newUpload(farRTT, 20_000),
		"a server that reads nothing": stalled,
	} {
		u.trips(30)
		if held := u.receiver.Account.Held(); held != 0 || u.waiting > boosted || u.received < boosted {
			t.Errorf("%s: the window has grown by %d, and %d of %d bytes wait", name, held, u.waiting, u.received)
		}
	}
}

func TestAStalledWindowIsOnTheAccountUntilItShrinks(t *testing.T) {
	u := newUpload(farRTT, 1<<20)
	u.trips(10)
	u.perTrip = 0
	u.trips(3)
	if held := u.receiver.Account.Held(); u.waiting < 2<<20 || u.waiting > boosted+held || held > 6<<20 {
		t.Errorf("%d bytes wait, and %d are on the account; want 2 to 6 MiB of both", u.waiting, held)
	}
	if room := u.sender.SharedRoom(); room < 512<<10 {
		t.Errorf("other streams have room for only %d bytes", room)
	}
	u.perTrip = 30_000
	u.trips(400)
	if held := u.receiver.Account.Held(); held > 1000 {
		t.Errorf("%d bytes are still on the account for a slow server", held)
	}
}

func TestAWindowEndsWithTheRoomOfItsAccount(t *testing.T) {
	u := newUpload(farRTT, 8<<20)
	u.receiver.Account.Take(u.receiver.Account.Room() - 1<<20)
	u.trips(8)
	u.perTrip, u.credit = 0, 0
	u.trips(2)
	if u.waiting < 1<<20 || u.waiting > boosted+1<<20 {
		t.Errorf("%d bytes wait, want the first window and 1 MiB", u.waiting)
	}
}
