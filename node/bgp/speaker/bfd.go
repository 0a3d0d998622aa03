package speaker

import (
	"time"

	"github.com/osrg/gobgp/v4/pkg/packet/bfd"
)

const (
	bfdMultiplier = 3
	bfdSlow       = time.Second // the least interval while a session is not up (section 6.8.3)
	// The bits of a packet's second byte for authentication and multipoint, which are not used.
	bfdUnsupported = 0x04 | 0x01
)

// bfdSession is the asynchronous mode of RFC 5880, without I/O. The sections are that RFC's.
type bfdSession struct {
	interval      time.Duration
	discriminator uint32

	state      bfd.StateType
	diagnostic bfd.DiagnosticType
	polling    bool // The router has not confirmed the interval of the state up yet.

	remoteDiscriminator uint32
	remoteMinRx         time.Duration
	detection           time.Duration
}

func newBFDSession(interval time.Duration, discriminator uint32) *bfdSession {
	return &bfdSession{interval: interval, discriminator: discriminator, state: bfd.StateDown, remoteMinRx: time.Microsecond}
}

// parse returns a packet of this session, or nil for one that has to be discarded (section 6.8.6).
func (b *bfdSession) parse(packet []byte) *bfd.BFDHeader {
	var h bfd.BFDHeader
	switch {
	case h.UnmarshalBinary(packet) != nil, packet[1]&bfdUnsupported != 0:
	case h.Version != 1, h.DetectTimeMultiplier == 0, h.MyDiscriminator == 0:
	case h.YourDiscriminator == b.discriminator:
		return &h
	case h.YourDiscriminator == 0 && (h.State == bfd.StateDown || h.State == bfd.StateAdminDown):
		return &h
	}
	return nil
}

// receive takes a packet, and reports whether the path has failed. An operator who switches BFD off
// at the router causes no failure (RFC 5882, section 3.2).
func (b *bfdSession) receive(h *bfd.BFDHeader) (failed bool) {
	b.remoteDiscriminator = h.MyDiscriminator
	b.remoteMinRx = time.Duration(h.RequiredMinRxInterval) * time.Microsecond
	b.detection = time.Duration(h.DetectTimeMultiplier) * max(b.interval, time.Duration(h.DesiredMinTxInterval)*time.Microsecond)
	b.polling = b.polling && !h.Final
	switch {
	case h.State == bfd.StateAdminDown:
		if b.state != bfd.StateDown {
			b.down(bfd.DiagnosticNeighborSignaledSessionDown)
		}
	case b.state == bfd.StateUp:
		return h.State == bfd.StateDown && b.down(bfd.DiagnosticNeighborSignaledSessionDown)
	case h.State == bfd.StateDown:
		b.state = bfd.StateInit
	case h.State == bfd.StateInit, b.state == bfd.StateInit:
		b.state, b.diagnostic, b.polling = bfd.StateUp, bfd.DiagnosticNoDiagnostic, true
	}
	return false
}

// expire is called when no packet has come for the detection time, and reports like receive.
func (b *bfdSession) expire() (failed bool) {
	b.remoteDiscriminator = 0
	return b.state != bfd.StateDown && b.down(bfd.DiagnosticControlDetectionTimeExpired)
}

func (b *bfdSession) down(why bfd.DiagnosticType) (wasUp bool) {
	wasUp = b.state == bfd.StateUp
	b.state, b.diagnostic, b.polling = bfd.StateDown, why, false
	return wasUp
}

func (b *bfdSession) desiredMinTx() time.Duration {
	if b.state == bfd.StateUp {
		return b.interval
	}
	return max(b.interval, bfdSlow)
}

// pause returns the time until the next periodic packet. The slower side decides (section 6.8.7).
func (b *bfdSession) pause() time.Duration { return jitter(max(b.desiredMinTx(), b.remoteMinRx)) }

// packet returns the packet to send. With final it answers a poll.
func (b *bfdSession) packet(final bool) []byte {
	h := bfd.BFDHeader{
		Version: 1, Diagnostic: b.diagnostic, State: b.state, Poll: b.polling && !final, Final: final,
		DetectTimeMultiplier: bfdMultiplier, MyDiscriminator: b.discriminator, YourDiscriminator: b.remoteDiscriminator,
		DesiredMinTxInterval: uint32(b.desiredMinTx().Microseconds()), RequiredMinRxInterval: uint32(b.interval.Microseconds()),
	}
	return valid(h.MarshalBinary())
}
