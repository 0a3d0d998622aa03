package proxy

import (
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/proto/proxyproto"
)

// An IP packet has 65,535 bytes. With IPv4 that includes the headers of IP and of UDP, and with
// IPv6 only that of UDP.
const maxDatagram4, maxDatagram6 = 65535 - 20 - 8, 65535 - 8

// withHeader returns a client's datagram as its server expects it, which is valid until the next
// call on this loop. A datagram that has no room for its PROXY header is counted, and does not fit.
func (f *datagramFlow) withHeader(b []byte) (_ []byte, fits bool) {
	if f.Backend.ProxyProtocol == 0 {
		return b, true
	}
	return f.prependHeader(b)
}

// prependHeader is apart from withHeader so that the compiler inlines the usual case.
func (f *datagramFlow) prependHeader(b []byte) (_ []byte, fits bool) {
	w := f.d.w
	header := proxyproto.AppendDatagram(w.batches.headed[:0], proxyproto.Endpoints{Source: f.Client, Destination: f.To})
	most := maxDatagram6
	if f.Server.Addr.Addr().Unmap().Is4() {
		most = maxDatagram4
	}
	if len(header)+len(b) > most {
		f.Front.Stats.Loop(w.id).Failures[plan.BodyTooLarge].Inc()
		return nil, false
	}
	w.batches.headed = append(header, b...)
	return w.batches.headed, true
}
