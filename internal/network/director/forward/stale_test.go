package forward

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"testing"
	"time"

	"github.com/cilium/ebpf"

	"github.com/skeinlb/skein/internal/network/rawip"
)

// numbered returns a TCP packet without data, with these numbers and options.
func numbered(from, to netip.AddrPort, flags uint8, sequence, acknowledgement uint32, ttl uint8, options ...byte) []byte {
	b := append(segment(tcp, from, to, flags)[:20], options...)
	binary.BigEndian.PutUint32(b[4:], sequence)
	binary.BigEndian.PutUint32(b[8:], acknowledgement)
	b[12], b[16], b[17] = byte(len(b))<<2, 0, 0
	binary.BigEndian.PutUint16(b[16:], rawip.Checksum(pseudoHeader(from.Addr(), to.Addr(), tcp, len(b)), b))
	return ipPacket(tcp, from.Addr(), to.Addr(), ttl, piece{}, b)
}

func (b *bench) pending() (c Connection) {
	b.t.Helper()
	if err := b.transients.Lookup(b.flow(tcp), &c); err != nil || c.State != Opening {
		b.t.Fatalf("no handshake is under way: %+v, %v", c, err)
	}
	return c
}

func (b *bench) wantOpen(what string, server uint64) {
	b.t.Helper()
	if c, _ := b.Lookup(b.flow(tcp)); c.Server != server {
		b.t.Fatalf("%s: the open connection has server %d, want %d", what, c.Server, server)
	}
}

// A client has given a connection up without a word, and connects again from the same port.
func TestASYNReplacesAnOpenConnectionOnlyWithItsHandshake(t *testing.T) {
	const first, second, servers = 1 << 20, 1 << 24, 1 << 28
	for _, method := range []Method{NAT, Direct} {
		eachFamily(t, method, func(b *bench) {
			b.configure(method, []uint64{1}, func(*Listener) {})
			send := func(what string, flags uint8, sequence, acknowledgement uint32, verdict int) {
				b.t.Helper()
				b.expect(what, numbered(b.client, b.vip, flags, sequence, acknowledgement, 64), verdict, nil)
			}
			send("the first SYN", syn, first, 0, sentOn)
			send("its ACK", ack, first+1, 7, sentOn)
			b.configure(method, []uint64{2}, func(*Listener) {})
			send("a late copy of that SYN", syn, first, 0, sentOn)
			send("data", ack, first+9, 7, sentOn)
			b.wantOpen("after a late copy", 1)

			send("another SYN", syn, second, 0, sentOn)
			newer := b.pending()
			send("data of the first connection", ack, first+9, 7, sentOn)
			b.wantOpen("after a SYN that may be forged", 1)
			stale := Entry{b.flow(tcp), newer}
			stale.Born = stale.Born.Add(-time.Minute)
			if err := b.Store(stale); err != nil {
				b.t.Fatal(err)
			}
			send("data that reaches the numbers of that SYN much later", ack, second+1, 1, sentOn)
			b.wantOpen("long after that SYN", 1)

			send("the SYN again", syn, second, 0, sentOn)
			newer = b.pending()
			if method == NAT {
				send("an ACK that has not seen the server's response", ack, second+1, servers+1, sentOn)
				b.wantOpen("before the server's response", 1)
				b.expect("the response", numbered(newer.Other.From().AddrPort(), newer.Other.To().AddrPort(), syn|ack, servers, second+1, 64),
					sentOn, numbered(b.vip, b.client, syn|ack, servers, second+1, 63))
			}
			send("the ACK", ack, second+1, servers+1, sentOn)
			b.wantOpen("after the handshake", 2)

			b.configure(Proxy, []uint64{2}, func(*Listener) {})
			send("a SYN for the proxy", syn, first, 0, next)
			send("its ACK", ack, first+1, 7, next)
			b.wantOpen("after the proxy's handshake", 0)
		})
	}
}

func TestASYNThatMeetsTimeWaitIsSentAgainFromAnotherPort(t *testing.T) {
	eachFamily(t, NAT, func(b *bench) {
		options := []byte{2, 4, 5, 180, 1, 3, 3, 7}
		b.expect("the SYN", numbered(b.client, b.vip, syn, 77, 0, 64, options...), sentOn, nil)
		for range 16 {
			before := b.pending().Other
			verdict, out := b.runFrame(frame(numbered(before.From().AddrPort(), before.To().AddrPort(), ack, 5, 6, 64)))
			now := b.pending().Other
			want := numbered(now.To().AddrPort(), now.From().AddrPort(), syn, 77, 0, 64, append(options, make([]byte, 32)...)...)
			if b.vip.Addr().Is4() { // It has no ID, and must not be fragmented.
				copy(want[4:], []byte{0, 0, 0x40, 0, 64, tcp, 0, 0})
				binary.BigEndian.PutUint16(want[10:], rawip.Checksum(want[:20]))
			}
			if verdict != sentOn || now == before || !bytes.Equal(out, want) {
				b.t.Fatalf("from port %v to %v: got verdict %d and\n%x, want\n%x", before.DestinationPort, now.DestinationPort, verdict, out, want)
			}
		}
		last := b.pending().Other
		b.expect("the ACK after the last try", numbered(last.From().AddrPort(), last.To().AddrPort(), ack, 5, 6, 64),
			sentOn, numbered(b.vip, b.client, ack, 5, 6, 63))
	})
}

func TestTheFirstResponseOfAServerIsCounted(t *testing.T) {
	eachFamily(t, NAT, func(b *bench) {
		b.configure(NAT, []uint64{1}, func(*Listener) {})
		before, _ := b.Counters()
		for _, flags := range []uint8{syn | ack, rst | ack} {
			b.client = netip.AddrPortFrom(b.client.Addr(), b.client.Port()+1)
			b.expect("a SYN", packet(tcp, b.client, b.vip, syn, 64), sentOn, nil)
			way := b.pending().Other
			b.expect("the response", packet(tcp, way.From().AddrPort(), way.To().AddrPort(), flags, 64), sentOn, nil)
		}
		_, source, server := b.connect(udp)
		for range 2 {
			b.expect("a reply", packet(udp, server, source, 0, 64), sentOn, nil)
		}
		after, _ := b.Counters()
		key := CounterKey{frontend, 1}
		if answered, refused := after[key].Answered-before[key].Answered, after[key].Refused-before[key].Refused; answered != 2 || refused != 1 {
			b.t.Errorf("got %d answered and %d refused, want 2 and 1", answered, refused)
		}
	})
}

// change applies the last setup again, with a change.
func (b *bench) change(f func(*Setup)) {
	b.t.Helper()
	s := b.written.setup
	f(&s)
	if err := b.Apply(s); err != nil {
		b.t.Fatal(err)
	}
}

func TestAStickyClientLeavesAnExcludedServer(t *testing.T) {
	eachFamily(t, NAT, func(b *bench) {
		b.configure(NAT, []uint64{1, 2}, func(l *Listener) { l.Sticky, l.StickyTTL = 5, time.Hour })
		b.wantServers("sticky", 1, 1)
		b.change(func(s *Setup) { s.Excluded = map[CounterKey]bool{{frontend, 1}: true} })
		b.wantServers("without its server", 2, 2)
	})
}

func TestAHostThatRoutesAnAddressTakesNoneOfItsPackets(t *testing.T) {
	eachFamily(t, NAT, func(b *bench) {
		_, source, server := b.connect(tcp)
		b.change(func(s *Setup) { s.Transit = map[Address]uint32{b.vip.Addr().As16(): 1} })
		b.expect("the client of a copied connection", packet(tcp, b.client, b.vip, ack, 64), sentOn, packet(tcp, b.client, b.vip, ack, 63))
		b.expect("its server", packet(tcp, server, source, ack, 64), sentOn, packet(tcp, server, source, ack, 63))
		other := netip.AddrPortFrom(b.client.Addr(), 9)
		for _, flags := range []uint8{syn, ack} {
			b.expect("another client", packet(tcp, other, b.vip, flags, 64), next, nil)
		}
		b.EndTransit()
		b.expect("the client, at the holder", packet(tcp, b.client, b.vip, ack, 64), sentOn, packet(tcp, source, server, ack, 63))
	})
}

func TestAClientOnANetworkOfTheHostIsAnsweredThere(t *testing.T) {
	eachFamily(t, NAT, func(b *bench) {
		b.change(func(s *Setup) {
			s.Networks = map[netip.Prefix]uint32{netip.PrefixFrom(b.client.Addr(), b.client.Addr().BitLen()-4): 42}
		})
		if c, _, _ := b.connect(tcp); c.ClientLink != 42 {
			b.t.Errorf("replies leave by interface %d", c.ClientLink)
		}
	})
}

func TestAUDPFlowOfTheEngineStaysThere(t *testing.T) {
	eachFamily(t, Proxy, func(b *bench) {
		datagram := packet(udp, b.client, b.vip, 0, 64)
		b.expect("a datagram for the proxy", datagram, next, nil)
		b.configure(NAT, []uint64{1}, func(*Listener) {})
		b.expect("the next one", datagram, next, nil)
		if err := b.ExpireProxied(func(Flow, Time) bool { return true }); err != nil {
			b.t.Fatal(err)
		}
		b.expect("one after the flow's end", datagram, sentOn, nil)
	})
}

func TestTheAnswerOfAnAskedClientIsNoActivity(t *testing.T) {
	eachFamily(t, Direct, func(b *bench) {
		c, _, _ := b.connect(tcp)
		c.Seen = c.Seen.Add(-5 * time.Second)
		b.Update(Entry{b.flow(tcp), c})
		b.Asked(b.flow(tcp))
		for _, stillIdle := range []bool{true, false} {
			b.expect("an ACK", packet(tcp, b.client, b.vip, ack, 64), sentOn, nil)
			if now, _ := b.Lookup(b.flow(tcp)); (now.Seen == c.Seen) != stillIdle {
				b.t.Errorf("the connection is still idle: got %v", !stillIdle)
			}
		}
	})
}

func TestADatagramThatExceedsItsLinkGoesToTheAgent(t *testing.T) {
	eachFamily(t, NAT, func(b *bench) {
		packets, err := b.Oversize()
		if err != nil {
			b.t.Fatal(err)
		}
		defer packets.Close()
		_, source, server := b.connect(udp)
		reply := append(packet(udp, server, source, 0, 64), make([]byte, 1500)...)
		for mtu, want := range map[int]uint32{len(reply): sentOn, len(reply) - 1: dropped} {
			b.change(func(s *Setup) { s.MTUs = map[uint32]uint32{1: uint32(mtu)} })
			if got, err := b.object.Programs["forward"].Run(&ebpf.RunOptions{Data: frame(reply)}); got != want || err != nil {
				b.t.Fatalf("MTU %d: got verdict %d and %v, want %d", mtu, got, err, want)
			}
		}
		o, err := packets.Next()
		if err != nil || !bytes.Equal(o.Packet, reply) || o.MTU != len(reply)-1 || o.Flow.To().AddrPort() != b.client || o.Method != NAT {
			b.t.Errorf("got %+v, %v", o, err)
		}
	})
}
