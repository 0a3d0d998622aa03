package lease

import (
	"bytes"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

func sampleMessage() *Message {
	m := &Message{
		format: 2, reads: model.Formats{Oldest: 2, Newest: 2}, from: model.IDOf("n1"), to: model.IDOf("n2"), boot: 7, seq: 8, echoBoot: 9, echoSeq: 10, echoDelay: 1500_000, interval: 20 * ms, promise: 60 * ms,
		lateness: 2 * ms, profile: 1, flags: flagAgent | flagFit, mac: [6]byte{2, 0, 0, 0, 0, 1}, votersIndex: 11, applied: 12, nviews: 2, nentries: 2,
	}
	m.views[0], m.views[1] = view{node: model.IDOf("n3"), suspect: true}, view{node: model.IDOf("n4")}
	m.links[0], m.links[1], m.nlinks = linkEcho{10, 1500_000}, linkEcho{9, 2500_000}, 2
	m.entries[0] = entry{model.VIPKey("public"), model.Epoch{Generation: 1, Index: 42}, model.IDOf("n1"), entryWant | entryHeld, [6]byte{2, 0, 0, 0, 0, 1}}
	m.entries[1] = entry{model.VIPKey("db"), model.Epoch{Generation: 2, Index: 1}, model.IDOf("n2"), entryGranted | entryUnable, [6]byte{2, 0, 0, 0, 0, 7}}
	return m
}

var (
	keyA = []byte("a secret of some length")
	keyB = []byte("another secret like that")
)

func TestHeartbeatSurvivesTheWire(t *testing.T) {
	want := sampleMessage()
	want.views[1].vacant = true
	b := NewCodec("c1", [][]byte{keyA}).Pack(nil, want)
	var got Message
	// A receiver that has rotated already still accepts the old key.
	if why := NewCodec("c1", [][]byte{keyB, keyA}).Unpack(b, &got); why != "" {
		t.Fatal(why)
	}
	if got != *want {
		t.Errorf("got %+v, want %+v", got, *want)
	}
}

func TestHeartbeatThatIsNotOursIsRefused(t *testing.T) {
	good := NewCodec("c1", [][]byte{keyA}).Pack(nil, sampleMessage())
	for _, c := range []struct {
		name  string
		codec *Codec
		b     []byte
		want  string
	}{
		{"another key", NewCodec("c1", [][]byte{keyB}), good, "not signed"},
		{"another cluster with the same key", NewCodec("c2", [][]byte{keyA}), good, "not signed"},
		{"no key", NewCodec("c1", nil), good, "not signed"},
		{"cut short", NewCodec("c1", [][]byte{keyA}), good[:len(good)-1], "not signed"},
		{"too long", NewCodec("c1", [][]byte{keyA}), append(bytes.Clone(good), 0), "not signed"},
		{"shorter than it says", NewCodec("c1", [][]byte{keyA}), sealed(good[:len(good)-wireTag-1]), "wrong length"},
		{"empty", NewCodec("c1", [][]byte{keyA}), nil, "wrong length"},
		{"huge", NewCodec("c1", [][]byte{keyA}), make([]byte, WireMax+1), "wrong length"},
		{"another format", NewCodec("c1", [][]byte{keyA}), sealed(append([]byte{9}, good[1:len(good)-wireTag]...)), "in another format"},
		{"another format, not signed", NewCodec("c1", [][]byte{keyA}), append([]byte{9}, good[1:]...), "not signed"},
	} {
		var m Message
		if why := c.codec.Unpack(c.b, &m); !strings.HasPrefix(why, c.want) {
			t.Errorf("%s: %q, want %q", c.name, why, c.want)
		}
	}
	// One flipped bit anywhere, the tail included.
	good = sealed(append(bytes.Clone(good[:len(good)-wireTag]), "later"...))
	c := NewCodec("c1", [][]byte{keyA})
	for i := range good {
		b := bytes.Clone(good)
		b[i] ^= 1 << (i % 8)
		if c.Unpack(b, new(Message)) == "" {
			t.Fatalf("accepted with byte %d changed", i)
		}
	}
}

// sealed is a heartbeat without its tag, signed again.
func sealed(b []byte) []byte {
	c := NewCodec("c1", [][]byte{keyA})
	return append(bytes.Clone(b), c.tag(c.keys[0], b)...)
}

func FuzzHeartbeat(f *testing.F) {
	c := NewCodec("c1", [][]byte{keyA})
	f.Add(c.Pack(nil, sampleMessage()))
	f.Add(append(c.Pack(nil, sampleMessage()), "a tail, and room for the tag"...))
	f.Add(c.Pack(nil, &Message{}))
	f.Add(c.Pack(nil, goldenMessages()["format3_full"]))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		// Unsigned: never taken, never a panic.
		var m Message
		if len(b) >= wireTag {
			// Signed by us, so that what follows the check is reached: what unpacks, packs to the same.
			signed := append(bytes.Clone(b[:len(b)-wireTag]), make([]byte, wireTag)...)
			if len(signed) > 1 {
				signed[1] = c.keys[0].id
			}
			copy(signed[len(signed)-wireTag:], c.tag(c.keys[0], signed[:len(signed)-wireTag]))
			if c.Unpack(signed, &m) == "" {
				var again Message
				if why := c.Unpack(c.Pack(nil, &m), &again); why != "" || again != clip(m) {
					t.Fatalf("%q: %+v became %+v", why, m, again)
				}
				machineTakes(&m, false)
				machineTakes(&m, true)
			}
		}
		c.Unpack(b, &m)
	})
}

// clip clears what lies beyond the counts, which a reused message may hold.
func clip(m Message) Message {
	clear(m.links[m.nlinks:])
	clear(m.views[m.nviews:])
	clear(m.entries[m.nentries:])
	return m
}

// machineTakes shows a signed message of any content to a machine that is its receiver, and one that it has overtaken: a peer gone mad must
// not stop us.
func machineTakes(msg *Message, pair bool) {
	m := New(int64(3600e9), 1, true)
	s := model.Setup{Self: "n2", SelfVoter: true, Also: make([]netip.AddrPort, 1), Peers: []model.Peer{{Name: "n1", Voter: true, Also: make([]netip.AddrPort, 1)}, {Name: "n3", Voter: true}}, VIPs: []model.VIP{{Name: "public"}, {Name: "db", VRRP: &model.VRRP{ID: 51, Version: 3, Priority: 100, Interval: time.Second}}}}
	if pair {
		s.Pair, s.Peers = &model.Pair{Tiebreak: []netip.Addr{netip.MustParseAddr("192.0.2.1")}}, s.Peers[:1]
	}
	now := int64(3602e9)
	m.Configure(now, &s)
	msg.from, msg.to = model.IDOf("n1"), model.IDOf("n2")
	for i, a := range m.out {
		if a.Peer == 0 {
			m.Fill(now, m.out[i], new(Message))
		}
	}
	msg.echoBoot, msg.echoSeq = 1, 1
	m.Receive(now+ms, 0, msg)
	m.Receive(now+ms, 1, msg)
	late := *msg
	late.seq--
	m.Receive(now+ms, 0, &late)
	m.Tick(now + 2*ms)
	m.Status(now + 3*ms)
}

// The loop of the guard runs without the garbage collector, so what runs for every heartbeat must not allocate.
func TestHeartbeatsDoNotAllocate(t *testing.T) {
	w := newWorld(t, 1, 3)
	for _, n := range w.nodes {
		n.tell()
		n.act()
	}
	w.run(1500 * ms)
	w.place(0, 0, 1)
	w.run(500 * ms)
	m, c := w.nodes[0].m, NewCodec("c1", [][]byte{keyA})
	var msg, in Message
	var b []byte
	now, seq := w.now, m.peers[0].seq
	rng := rand.New(rand.NewPCG(1, 1))
	allocs := testing.AllocsPerRun(1000, func() {
		now += 5*ms + rng.Int64N(ms)
		m.Tick(now)
		for k := range m.out {
			if m.out[k].Kind == ActSend {
				m.Fill(now, m.out[k], &msg)
				b = c.Pack(b[:0], &msg)
			}
		}
		m.out = m.out[:0]
		seq++
		in = Message{from: m.peers[0].id, to: m.self, boot: m.peers[0].boot, seq: seq, echoBoot: m.boot, echoSeq: m.peers[0].seqOut,
			interval: 20 * ms, promise: 60 * ms, flags: flagAgent | flagFit, nentries: 1}
		in.entries[0] = entry{model.VIPKey("v0"), m.vips[0].known, m.self, entryGranted, [6]byte{}}
		b = c.Pack(b[:0], &in)
		if why := c.Unpack(b, &in); why != "" {
			t.Fatal(why)
		}
		if why := m.Receive(now, 0, &in); why != "" {
			t.Fatal(why)
		}
		m.Tick(now)
		m.out = m.out[:0]
	})
	if !m.vips[0].held {
		t.Error("the VIP was lost meanwhile; this measures nothing")
	}
	if allocs != 0 {
		t.Errorf("%v allocations per heartbeat, want 0", allocs)
	}
}

// Pack returns the first datagram of m, which is all of it unless it has many entries.
func (c *Codec) Pack(b []byte, m *Message) []byte {
	b, _ = c.pack(b, m, 0)
	return b
}
