package proxy

import (
	"math/bits"
	"syscall"

	"github.com/skeinlb/skein/engine/loop"
)

// datagramBatches is what the UDP listeners of a loop share. A batch has only what has already
// arrived, and is sent before the loop waits again. So no datagram waits for another.
type datagramBatches struct {
	in      *loop.Inbox
	burst   *loop.Outbox    // to one server
	replies *loop.Outbox    // to clients
	flows   []*datagramFlow // These have a burst.
	headed  []byte          // See withHeader.
}

// flush sends the replies. b is nil on a loop without UDP.
func (b *datagramBatches) flush() {
	if b != nil {
		_ = b.replies.Flush() // Only a connected socket reports an error.
	}
}

// Ready passes on what clients have sent. The socket is level-triggered, so the rest comes in the
// next iteration.
func (d *datagrams) Ready(loop.Events) {
	b := d.w.batches
	n, _ := b.in.Receive(d.fd)
	if f := d.listener.front.Load(); f != nil {
		d.front = f
	}
	for i := range n {
		// The second datagram of a flow goes alone too, because it may find that the server refuses.
		if f := d.flows[d.keyOf(b.in.Sender(i))]; f != nil && f.asked > 1 && f.stays() {
			if f.burst == 0 {
				b.flows = append(b.flows, f)
			}
			f.burst |= 1 << i
			continue
		}
		d.sendBursts() // A new flow may end any other.
		d.from = b.in.Sender(i)
		d.pass(b.in.Data(i), 0)
	}
	d.sendBursts()
}

// sendBursts sends the datagrams of each flow together, in their order.
func (d *datagrams) sendBursts() {
	b := d.w.batches
	var unsent, tried uint64
	for _, f := range b.flows {
		if f.sendBurst() == syscall.ECONNREFUSED {
			unsent |= f.burst
			tried |= f.refused()
		}
		f.burst = 0
	}
	clear(b.flows)
	b.flows = b.flows[:0]
	for ; unsent != 0; unsent &= unsent - 1 {
		i := bits.TrailingZeros64(unsent)
		d.from = b.in.Sender(i)
		d.pass(b.in.Data(i), tried)
	}
}

func (f *datagramFlow) sendBurst() (e syscall.Errno) {
	b, count, size := f.d.w.batches, bits.OnesCount64(f.burst), 0
	for rest := f.burst; rest != 0; rest &= rest - 1 {
		data := b.in.Data(bits.TrailingZeros64(rest))
		size += len(data)
		if count == 1 {
			e = f.send(data)
		} else if data, fits := f.withHeader(data); fits {
			b.burst.Add(f.fd, data, nil)
		}
	}
	if count > 1 {
		e = b.burst.Flush()
	}
	if e != syscall.ECONNREFUSED {
		f.sent(count, size)
	}
	return e
}

// Ready passes on what the server has sent.
func (f *datagramFlow) Ready(loop.Events) {
	in := f.d.w.batches.in
	if !f.coalesced && f.answered+1 == f.asked { // One answer is due, and recv is the cheaper call.
		n, e := loop.Recv(f.fd, f.d.w.in)
		if f.received(e) {
			f.answer(f.d.w.in[:n])
		}
		return
	}
	n, e := in.Receive(f.fd)
	if !f.received(e) {
		return
	}
	for i := range n {
		rest, segment := in.Data(i), in.Segment(i)
		for more := true; more; more = len(rest) > 0 { // A datagram may be empty.
			size := min(segment, len(rest))
			if !f.answer(rest[:size]) {
				return
			}
			rest = rest[size:]
		}
	}
	if n > 1 && !f.coalesced {
		f.coalesced = true
		loop.Coalesce(f.fd)
	}
}

// received reports whether a read has brought data. It ends the flow if ICMP has reported that the
// server cannot be reached. Other errors, such as EMSGSIZE, are about one datagram.
func (f *datagramFlow) received(e syscall.Errno) bool {
	switch e {
	case syscall.ECONNREFUSED, syscall.ENOPROTOOPT, syscall.EACCES,
		syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.EHOSTDOWN, syscall.ENONET:
		f.refused()
	}
	return e == 0
}
