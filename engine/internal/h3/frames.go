package h3

import (
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/quic-go/quicvarint"
)

// Frames of HTTP/3 (RFC 9114, section 7.2; RFC 9218).
const (
	frameData           = 0x0
	frameHeaders        = 0x1
	frameCancelPush     = 0x3
	frameSettings       = 0x4
	framePush           = 0x5
	frameGoAway         = 0x7
	frameMaxPush        = 0xd
	framePriorityUpdate = 0xf0700
)

// reserved reports frames that HTTP/2 had and HTTP/3 must not have.
func reserved(kind uint64) bool { return kind == 0x2 || kind == 0x6 || kind == 0x8 || kind == 0x9 }

// misuse is an error of the client for which the whole connection ends.
type misuse http3.ErrCode

func (e misuse) Error() string { return http3.ErrCode(e).String() }

var errTooLarge = errors.New("the head is too large")

const readSize = 16 << 10

// reader reads the frames of one request.
type reader struct {
	from *quic.Stream
	buf  [readSize]byte
	r, w int   // buf[r:w] has not been used
	err  error // what follows behind it; nil: unknown
	head head
	long []byte // a field section that does not fit into buf
}

var readers = sync.Pool{New: func() any { return new(reader) }}

func newReader(s *quic.Stream) *reader {
	in := readers.Get().(*reader)
	in.from, in.r, in.w, in.err = s, 0, 0, nil
	return in
}

func (in *reader) free() {
	in.from = nil
	if cap(in.head.block) <= readSize && cap(in.long) <= readSize {
		readers.Put(in)
	}
}

// fill waits for more.
func (in *reader) fill() error {
	if in.err != nil {
		return in.err
	}
	if in.r > 0 {
		in.w = copy(in.buf[:], in.buf[in.r:in.w])
		in.r = 0
	}
	n, err := in.from.Read(in.buf[in.w:])
	in.w += n
	if in.err = err; n > 0 {
		return nil
	}
	return err
}

// gapWait is how long whole waits for a packet that is missing before the end of a stream. QUIC
// has no read that never waits.
const gapWait = 100 * time.Microsecond

// whole reads the stream if its end has arrived, and reports that all of it is in the buffer.
func (in *reader) whole() bool {
	var ended atomic.Bool
	in.from.SetReceiveFinalSizeCallback(func(int64) { ended.Store(true) })
	if !ended.Load() {
		return false
	}
	_ = in.from.SetReadDeadline(time.Now().Add(gapWait))
	if _ = in.fill(); errors.Is(in.err, os.ErrDeadlineExceeded) {
		in.err = nil
	}
	return errors.Is(in.err, io.EOF)
}

// over reports that nothing follows, as far as is known without waiting.
func (in *reader) over() bool { return in.r == in.w && errors.Is(in.err, io.EOF) }

func (in *reader) varint() (uint64, error) {
	for {
		if have := in.buf[in.r:in.w]; len(have) > 0 && len(have) >= 1<<(have[0]>>6) {
			v, n, err := quicvarint.Parse(have)
			in.r += n
			return v, err
		}
		if err := in.fill(); err != nil {
			return 0, err
		}
	}
}

// frame reads the head of the next frame that means something. It returns io.EOF where the request ends between two frames.
func (in *reader) frame() (kind, length uint64, err error) {
	for {
		if in.r == in.w {
			if err := in.fill(); err != nil {
				return 0, 0, err
			}
		}
		if kind, err = in.varint(); err == nil {
			length, err = in.varint()
		}
		switch {
		case err != nil:
			return 0, 0, truncated(err)
		case kind == frameData, kind == frameHeaders:
			return kind, length, nil
		case reserved(kind), kind == frameCancelPush, kind == frameSettings, kind == framePush, kind == frameGoAway, kind == frameMaxPush, kind == framePriorityUpdate:
			return 0, 0, misuse(http3.ErrCodeFrameUnexpected)
		}
		for length > 0 { // an extension that we do not know
			p, err := in.some(length)
			if err != nil {
				return 0, 0, err
			}
			length -= uint64(len(p))
		}
	}
}

// truncated is what an error within a frame means.
func truncated(err error) error {
	if errors.Is(err, io.EOF) {
		return misuse(http3.ErrCodeFrameError)
	}
	return err
}

// some returns the next piece of a frame that has so many bytes left. It is valid until the next call.
func (in *reader) some(left uint64) ([]byte, error) {
	if in.r == in.w {
		if err := in.fill(); err != nil {
			return nil, truncated(err)
		}
	}
	n := int(min(left, uint64(in.w-in.r)))
	in.r += n
	return in.buf[in.r-n : in.r], nil
}

// section reads and decodes a field section of so many bytes. It may have most, also when it is decoded.
func (in *reader) section(length uint64, most int) error {
	if length > uint64(most) {
		return errTooLarge
	}
	var p []byte
	if length <= readSize {
		for uint64(in.w-in.r) < length {
			if err := in.fill(); err != nil {
				return truncated(err)
			}
		}
		p = in.buf[in.r : in.r+int(length)]
		in.r += int(length)
	} else {
		for in.long = in.long[:0]; length > 0; {
			piece, err := in.some(length)
			if err != nil {
				return err
			}
			in.long, length = append(in.long, piece...), length-uint64(len(piece))
		}
		p = in.long
	}
	err := in.head.decode(p, most)
	if errors.Is(err, errSection) {
		return misuse(http3.ErrCodeQPACKDecompressionFailed)
	}
	return err
}

// request reads the head of the request into in.head, which may have so many bytes.
func (in *reader) request(most int) error {
	kind, length, err := in.frame()
	switch {
	case err != nil:
		return err
	case kind != frameHeaders:
		return misuse(http3.ErrCodeFrameUnexpected)
	}
	return in.section(length, most)
}
