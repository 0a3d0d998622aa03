package coding

import (
	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// Thorough returns an encoder for one body that many clients will get. It is no work for a loop.
// The window of 1 MiB is within the 8 MiB that clients of zstd must support (RFC 9659).
func Thorough(c Coding) *Encoder {
	e := &Encoder{coding: c}
	switch c {
	case Brotli:
		e.to = brotli.NewWriterOptions(out{e}, brotli.WriterOptions{Quality: 6, LGWin: 20})
	case Zstd:
		// The options are constant and valid, and there is no other error.
		e.to, _ = zstd.NewWriter(out{e}, zstd.WithEncoderConcurrency(1),
			zstd.WithEncoderLevel(zstd.SpeedBetterCompression), zstd.WithWindowSize(1<<20),
			zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false))
	default:
		e.to, _ = gzip.NewWriterLevel(out{e}, gzip.BestCompression)
	}
	return e
}
