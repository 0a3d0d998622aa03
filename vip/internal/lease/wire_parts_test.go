package lease

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/skeinlb/skein/vip/internal/model"
)

func datagramsOf(c *Codec, m *Message) (all [][]byte) {
	c.Datagrams(nil, m, func(b []byte) { all = append(all, slices.Clone(b)) })
	return all
}

// The largest heartbeat, with entries that have nothing in common, is sent twice as over two links,
// mixed with the next one. No datagram is too large, and each heartbeat is read when it is whole.
func TestAHeartbeatInPartsIsReadWhenAllHaveArrived(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for round := range 50 {
		want := fullMessage()
		want.format, want.nentries = formatParts, model.MaxVIPs-round%2*r.IntN(model.MaxVIPs)
		for i := range want.entries {
			node := []model.NodeID{want.from, want.views[1].node, model.NodeID(r.Uint64())}[r.IntN(3)]
			want.entries[i] = entry{model.VIPID(r.Uint64()), model.Epoch{Generation: r.Uint64(), Index: r.Uint64()}, node, entryFlags(r.Uint32()), [6]byte{byte(r.IntN(2))}}
		}
		c, next := NewCodec("c1", [][]byte{keyA}), *want
		next.seq, next.entries[0].vip = want.seq+1, 1
		parts, others := datagramsOf(c, want), datagramsOf(c, &next)
		var got Message
		for k, i := range r.Perm(len(parts)) {
			if len(parts[i]) > partMax {
				t.Fatalf("a datagram of %d bytes", len(parts[i]))
			}
			c.Unpack(others[0], &got)
			if why := c.Unpack(parts[i], &got); k < len(parts)-1 && why != Incomplete || k == len(parts)-1 && (why != "" || clip(got) != clip(*want)) {
				t.Fatalf("part %d of %d: %q", k+1, len(parts), why)
			}
		}
		for i, b := range parts {
			if why := c.Unpack(b, &got); (why == "") != (i == len(parts)-1) {
				t.Fatalf("copy of part %d of %d: %q", i+1, len(parts), why)
			}
		}
		for n := wireHead; n < len(parts[0])-wireTag; n += 7 {
			if why := c.Unpack(sealed(slices.Clone(parts[0][:n])), &got); why != wrongLength {
				t.Fatalf("cut to %d bytes: %q", n, why)
			}
		}
	}
}

// A guard of format 2 keeps 64 of the VIPs. It is told of just those, and counts as unable to hold
// the others. A peer that has not been heard is told of all.
func TestAnOldGuardIsToldOfTheVIPsThatItHas(t *testing.T) {
	s := model.Setup{Self: "new", SelfVoter: true, Peers: []model.Peer{{Name: "old", Voter: true}, {Name: "unheard", Voter: true}}}
	for i := range model.MaxVIPs {
		s.VIPs = append(s.VIPs, model.VIP{Name: fmt.Sprint("v", i)})
	}
	m := New(ms, 1, true)
	m.Configure(ms, &s)
	var out Message
	m.Fill(ms, Action{Kind: ActSend}, &out)
	in := &Message{format: 2, reads: model.Formats{Oldest: 2, Newest: 2}, from: model.IDOf("old"), to: m.self, boot: 2, seq: 1,
		echoBoot: out.boot, echoSeq: out.seq, interval: 20 * ms, promise: 60 * ms, nentries: model.Format2VIPs}
	for i := range in.nentries {
		in.entries[i].vip = m.vips[100+i].id
	}
	if why := m.Receive(2*ms, 0, in); why != "" {
		t.Fatal(why)
	}
	m.Fill(2*ms, Action{Kind: ActSend}, &out)
	if out.format != 2 || !slices.Equal(out.entries[:out.nentries], in.entries[:in.nentries]) {
		t.Errorf("the old guard gets %d entries in format %d, want its own 64 in format 2", out.nentries, out.format)
	}
	if unable := m.Status(2 * ms).Peers["old"].Unable; len(unable) != model.MaxVIPs-model.Format2VIPs || slices.Contains(unable, "v100") {
		t.Errorf("the old guard is unable to hold %v", unable)
	}
	m.Fill(2*ms, Action{Kind: ActSend, Peer: 1}, &out)
	if out.format != formatParts || out.nentries != model.MaxVIPs {
		t.Errorf("the other gets %d entries in format %d, want all in format 3", out.nentries, out.format)
	}
}
