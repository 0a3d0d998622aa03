package proxy

import (
	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// intake finds the pieces of a body in what is read from an HTTP/1.1 connection.
type intake struct {
	body   h1.Body
	left   int64   // of a body of known length
	end    ioState // how the connection has ended behind what was read; ioOK: it has not
	chunks h1.Chunks
	streak exchange.Streak
}

// begin is ready for a body with that framing, and that length if it is known. lax says that chunks may be ugly: a server sends them.
func (i *intake) begin(body h1.Body, length int64, lax bool) {
	*i = intake{body: body, left: length, chunks: h1.Chunks{Lax: lax}}
}

// most is how much to read when there is room for so many bytes. Of a body of known length it is one byte more than is wanted: to get less than was
// asked for says that the socket is drained, which would cost another read.
func (i *intake) most(room int) int {
	if i.body == h1.Length {
		return int(min(int64(room), i.left+1))
	}
	return room
}

// next takes the next piece off b, n bytes.
func (i *intake) next(b []byte) (p exchange.Piece, n int, e h1.Error) {
	switch i.body {
	case h1.Length:
		n = int(min(int64(len(b)), i.left))
		i.left -= int64(n)
		p.Data, p.Last = b[:n], i.left == 0
	case h1.Chunked:
		p.Data, n, e = i.chunks.Next(b)
		if p.Last = i.chunks.Done(); p.Last {
			p.Trailers = i.chunks.Trailers()
		}
		p.More = n < len(b) && !p.Last
	default:
		p.Data, n = b, len(b)
	}
	return p, n, e
}

// frame returns what is to be sent of a message for the next piece of its body, behind what was gathered before. When another piece follows in the
// same breath it is gathered, too, in the scratch for output, and there is nothing to send yet.
func (w *Worker) frame(c *conn, framing h1.Body, p exchange.Piece) (out []byte, whole bool) {
	g := &w.group
	if c.gathers {
		out = g.Out
	} else {
		out = g.Out[:0]
	}
	switch {
	case framing == h1.Chunked:
		out = h1.AppendChunk(out, p.Data)
		if p.Last {
			out = h1.AppendLastChunk(out, p.Trailers)
		}
	case len(out) == 0 && !p.More:
		return p.Data, true
	default:
		out = append(out, p.Data...)
	}
	g.Out, c.gathers = out, p.More
	return out, !p.More
}
