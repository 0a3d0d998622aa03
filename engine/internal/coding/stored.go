package coding

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// Reclaim takes an encoder back in the middle of a body, which must have been flushed. It returns
// one that continues the body in uncompressed blocks, and needs no memory besides Out. e is nil if
// the body has not begun.
func (p *Pool) Reclaim(c Coding, e *Encoder) *Encoder {
	rest := &Encoder{coding: c}
	s := &stored{Encoder: rest}
	rest.to = s
	if e == nil {
		return rest
	}
	rest.Out, rest.begun = slices.Clone(e.Out), e.begun
	if c == Gzip && !e.finished { // Only its trailer tells the checksum and the size so far.
		e.Finish()
		trailer := e.Out[len(e.Out)-8:]
		s.sum, s.size = binary.LittleEndian.Uint32(trailer), binary.LittleEndian.Uint32(trailer[4:])
	}
	p.Put(e)
	return rest
}

// stored writes the uncompressed blocks of RFC 1951 3.2.4, RFC 8878 3.1.1.2 and RFC 7932 9.2. They
// can follow a flush, which ends a block at the end of a byte.
type stored struct {
	*Encoder
	sum, size uint32 // for gzip
}

// storedBlock fits the 16 bits that gzip and Brotli have for a length, and every window.
const storedBlock = 32 << 10

var (
	headers = [...]string{
		Gzip:   "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff",
		Zstd:   "\x28\xb5\x2f\xfd\x00\x38", // No checksum, and a window of 128 KiB.
		Brotli: "\x0c",                     // A window of 64 KiB, and empty metadata that fills the byte.
	}
	lastBlocks = [...]string{Gzip: "\x01\x00\x00\xff\xff", Zstd: "\x01\x00\x00", Brotli: "\x03"}
)

func (s *stored) begin() {
	if !s.begun {
		s.Out, s.begun = append(s.Out, headers[s.coding]...), true
	}
}

func (s *stored) Write(p []byte) (int, error) {
	s.begin()
	for block := range slices.Chunk(p, storedBlock) {
		n := uint32(len(block))
		switch s.coding {
		case Gzip:
			s.Out = binary.LittleEndian.AppendUint32(append(s.Out, 0), ^n<<16|n)
			s.sum, s.size = crc32.Update(s.sum, crc32.IEEETable, block), s.size+n
		case Zstd:
			s.Out = append24(s.Out, n<<3)
		default:
			const isUncompressed = 1 << 19
			s.Out = append24(s.Out, (n-1)<<3|isUncompressed)
		}
		s.Out = append(s.Out, block...)
	}
	return len(p), nil
}

func append24(b []byte, n uint32) []byte { return append(b, byte(n), byte(n>>8), byte(n>>16)) }

// Flush writes an empty block for gzip, as a flush of zlib does. Go's decoder holds the bytes before
// it back until then.
func (s *stored) Flush() error {
	if s.coding == Gzip {
		s.begin()
		s.Out = append(s.Out, "\x00\x00\x00\xff\xff"...)
	}
	return nil
}

func (s *stored) Close() error {
	s.begin()
	s.Out = append(s.Out, lastBlocks[s.coding]...)
	if s.coding == Gzip {
		s.Out = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(s.Out, s.sum), s.size)
	}
	return nil
}
