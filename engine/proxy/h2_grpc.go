package proxy

import (
	"bytes"
	"strconv"

	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/h2"
	"github.com/skeinlb/skein/engine/plan"
)

// Clients of gRPC look for the outcome in trailers, and take anything else for a broken server. What skein answers by itself is told to them in their way:
// a response without a body, whose head has the status and the text of the page.

// isGRPC says that a request is a call of gRPC.
func isGRPC(contentType []byte) bool {
	rest, ok := bytes.CutPrefix(contentType, []byte("application/grpc"))
	return ok && (len(rest) == 0 || rest[0] == '+' || rest[0] == ';')
}

// grpcStatus is what a status of HTTP is in gRPC (its document on HTTP statuses, and on what intermediaries say).
func grpcStatus(status int) int {
	switch status {
	case 400:
		return 13 // INTERNAL
	case 401:
		return 16 // UNAUTHENTICATED
	case 403:
		return 7 // PERMISSION_DENIED
	case 404:
		return 12 // UNIMPLEMENTED
	case 413, 431:
		return 8 // RESOURCE_EXHAUSTED
	case 408, 429, 502, 503, 504:
		return 14 // UNAVAILABLE
	}
	return 2 // UNKNOWN
}

// maxGRPCMessage bounds the text of a page, because many clients refuse headers above 8 KiB.
const maxGRPCMessage = 1 << 10

// explain ends a call of gRPC with the page that skein answers, or its last piece.
func (s *h2stream) explain(p exchange.Piece) bool {
	s.page = append(s.page, p.Data[:min(len(p.Data), maxGRPCMessage-len(s.page))]...)
	if !p.Last {
		return true
	}
	m, w := s.m, s.m.w
	b := h2.AppendStatus(m.BeginBlock(&s.Stream, w.text), 200)
	b = h2.AppendField(b, "content-type", "application/grpc")
	b = h2.AppendField(b, "grpc-status", strconv.Itoa(grpcStatus(s.refused)))
	b = h2.AppendField(b, []byte("grpc-message"), percent(bytes.TrimSpace(s.page)))
	w.text = b
	m.gather()
	m.touch()
	m.Conn.Head(&s.Stream, b, true)
	s.x.Sent(len(b), true)
	return true
}

// interrupt ends a call whose answer can not be completed. A reset would be INTERNAL to its client, which many take for a mistake in the program and give up:
// streams that wait for news for days. With UNAVAILABLE they begin anew, as when the connection to a server breaks.
func (s *h2stream) interrupt(why plan.Failure) {
	w := s.m.w
	b := h2.AppendField(s.m.BeginBlock(&s.Stream, w.text), "grpc-status", "14")
	w.text = h2.AppendField(b, "grpc-message", "the response was interrupted: "+why.String())
	s.m.Conn.Head(&s.Stream, w.text, true)
}

// percent writes text as grpc-message has it: what is not printable ASCII, and the percent sign, as %XX.
func percent(text []byte) []byte {
	var out []byte
	for _, c := range text {
		if c < ' ' || c > '~' || c == '%' {
			const hex = "0123456789ABCDEF"
			out = append(out, '%', hex[c>>4], hex[c&15])
		} else {
			out = append(out, c)
		}
	}
	return out
}
