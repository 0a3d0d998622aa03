package h1

import "strconv"

// Chunks copies a chunked body in canonical form: no extensions, sizes without leading zeros, CR LF everywhere, and the trailers that may pass.
// A size is written for what is there, never copied: a claimed chunk of 4 GiB would reach servers that count in 32 bits. Its zero value is at the
// start of a body.
type Chunks struct {
	Raw  bool  // emit the data alone, for a body that ends with its connection
	Lax  bool  // of a server: lines may end with LF, sizes be followed by blanks, extensions and trailers be malformed, which are left out
	Data int64 // bytes of chunk data consumed so far

	state    chunkState
	digits   bool      // there were some
	size     int64     // of the chunk at hand; in data: what is missing of it
	overhead int64     // bytes of extensions and trailers that no data has made up for; 0 <= overhead <= maxChunkOverhead
	trailers *trailers // nil: there is none
}

// Bounds of the size of a chunk, and of what is read and thrown away beyond what the data makes up for.
//
// A body may be long, and each of its chunks may have an extension, a signature say; who sends a byte of data with a kilobyte of extensions
// has something else in mind. So data pays for extensions, at the rate of Go's net/http (internal/chunked.go, CVE-2023-39326), and nothing
// is saved up for later. Framing is not counted here, and no allowance for it is made. (HAProxy wants the head of a chunk to fit its buffer,
// nginx knows no bound, and neither looks at more than one chunk.)
const (
	maxChunkDigits   = 15
	maxChunkOverhead = 16 << 10
	overheadPerData  = 2 // bytes that a byte of data makes up for
)

type chunkState uint8

const (
	atSize        chunkState = iota // before or among the digits
	afterSize                       // white space before ";"
	atExtName                       // after ";", white space
	inExtName                       //
	afterExt                        // white space after a name: "=", ";" or CR may follow
	atExtValue                      // after "=", white space
	inExtToken                      //
	inExtQuoted                     //
	inExtEscape                     // after "\" within quotes
	afterValue                      // white space after a value, or a closed quote
	atSizeLF                        //
	inData                          //
	atDataCR                        //
	atDataLF                        //
	atTrailer                       // at the start of a trailer line
	inTrailerName                   //
	inTrailerValue
	atTrailerLF
	inBadTrailer // left out
	atLastLF
	chunksDone
)

// Done reports whether the body has ended, its trailers included.
func (c *Chunks) Done() bool { return c.state == chunksDone }

// Enough reports whether nothing but trailers can be missing: a body of which the last chunk was seen is whole, also when the connection ends there
// (RFC 9112 8).
func (c *Chunks) Enough() bool { return c.state >= atTrailer }

// Copy consumes src and appends what it means to dst: never more than maxChunkDigits+2 bytes beyond what it consumed, but for trailers. It returns
// how much of src it consumed, which is all of it unless the body ended or is malformed. The chunk that ends the body is appended when its last byte
// has been seen, never before.
func (c *Chunks) Copy(dst, src []byte) (out []byte, n int, err Error) {
	i := 0
	for i < len(src) {
		if c.state == inData {
			k := int(min(int64(len(src)-i), c.size))
			if c.Raw {
				dst = append(dst, src[i:i+k]...)
			} else {
				dst = AppendChunk(dst, src[i:i+k])
			}
			i += k
			c.Data += int64(k)
			if c.size -= int64(k); c.size == 0 {
				c.state = atDataCR
			}
			continue
		}
		if c.state == chunksDone {
			break
		}
		b := src[i]
		i++
		if err := c.step(b); err != OK {
			return dst, i, err
		}
		if c.state == chunksDone && !c.Raw {
			dst = AppendLastChunk(dst, c.Trailers())
			c.trailers = nil
		}
	}
	return dst, i, OK
}

// Next consumes src to the end of the next run of data, which it returns as a part of src: empty when src holds no more. It returns how much of src
// it consumed, which is all of it unless there is another run, or the body ended or is malformed.
func (c *Chunks) Next(src []byte) (data []byte, n int, err Error) {
	for n < len(src) && c.state != chunksDone {
		if c.state == inData {
			k := int(min(int64(len(src)-n), c.size))
			c.Data += int64(k)
			if c.size -= int64(k); c.size == 0 {
				c.state = atDataCR
			}
			return src[n : n+k], n + k, OK
		}
		err = c.step(src[n])
		n++
		if err != OK {
			break
		}
	}
	return nil, n, err
}

// Trailers returns the trailers of a body that Next has brought to its end, as whole lines; nil: none that may pass.
func (c *Chunks) Trailers() []byte {
	if c.trailers == nil || c.trailers.at == 0 {
		return nil
	}
	return c.trailers.lines[:c.trailers.at] // The sender may have closed within a further line.
}

// AppendChunk appends data as a chunk in canonical form. No data is no chunk: an empty one would end the body.
func AppendChunk(dst, data []byte) []byte {
	if len(data) == 0 {
		return dst
	}
	dst = append(strconv.AppendInt(dst, int64(len(data)), 16), "\r\n"...)
	return append(append(dst, data...), "\r\n"...)
}

// AppendLastChunk ends a chunked body. trailers are whole lines.
func AppendLastChunk(dst, trailers []byte) []byte {
	return append(append(append(dst, "0\r\n"...), trailers...), "\r\n"...)
}

// step takes one byte that is not chunk data.
func (c *Chunks) step(b byte) Error {
	switch c.state {
	case atSize:
		return c.stepSize(b)
	case atSizeLF:
		if b != '\n' {
			return BareCR
		}
		c.sized()
	case atDataCR:
		switch {
		case b == '\r':
			c.state = atDataLF
		case b != '\n':
			return BadChunkEnd
		case !c.Lax:
			return BareLF
		default:
			c.state = atSize
		}
	case atDataLF:
		if b != '\n' {
			return BareCR
		}
		c.state = atSize
	case atTrailer, inTrailerName, inTrailerValue, atTrailerLF, inBadTrailer, atLastLF:
		return c.stepTrailer(b)
	default:
		return c.stepExtension(b)
	}
	return OK
}

// sized goes on behind the line that says the size of a chunk.
func (c *Chunks) sized() {
	c.digits = false
	c.overhead = max(0, c.overhead-overheadPerData*c.size) // announced, and nothing else is taken before it has come
	if c.state = inData; c.size == 0 {
		c.state = atTrailer
	}
}

func (c *Chunks) stepSize(b byte) Error {
	switch {
	case b == '0' && c.digits && c.size == 0: // one of those in front, of which some programs write many
		if c.overhead++; c.overhead > maxChunkOverhead {
			return ChunkOverhead
		}
	case class[b]&isHex != 0:
		if c.size>>(4*(maxChunkDigits-1)) != 0 {
			return BadChunkSize
		}
		c.size, c.digits = c.size<<4|int64(unhex(b)), true
	case !c.digits:
		return BadChunkSize
	case b == '\r':
		c.state = atSizeLF
	case b == '\n' && c.Lax:
		c.sized()
	case b == '\n':
		return BareLF
	case b == ';':
		c.state = atExtName
	case b == ' ' || b == '\t':
		c.state = afterSize
	default:
		return BadChunkSize
	}
	return OK
}

// stepExtension checks chunk extensions (RFC 9112 7.1.1): *( BWS ";" BWS name [ BWS "=" BWS value ] ). Nobody needs them, and
// what they hold is only safe to drop while it is what it seems.
func (c *Chunks) stepExtension(b byte) Error {
	if c.overhead++; c.overhead > maxChunkOverhead {
		return ChunkOverhead
	}
	space := b == ' ' || b == '\t'
	token := class[b]&isToken != 0
	switch {
	case c.Lax && c.state == afterSize && b == '\n':
		c.sized()
		return OK
	case b == '\n':
		return BareLF
	case c.Lax && b == '\r':
		c.state = atSizeLF
		return OK
	case c.Lax && c.state != afterSize:
		return OK
	}
	switch c.state {
	case atExtName:
		switch {
		case token:
			c.state = inExtName
		case !space:
			return BadChunkExtension
		}
	case atExtValue:
		switch {
		case token:
			c.state = inExtToken
		case b == '"':
			c.state = inExtQuoted
		case !space:
			return BadChunkExtension
		}
	case inExtQuoted:
		switch {
		case b == '"':
			c.state = afterValue
		case b == '\\':
			c.state = inExtEscape
		case b < 0x20 && b != '\t' || b == 0x7f:
			return BadChunkExtension
		}
	case inExtEscape:
		if b < 0x20 && b != '\t' || b == 0x7f {
			return BadChunkExtension
		}
		c.state = inExtQuoted
	default: // afterSize, inExtName, afterExt, inExtToken, afterValue
		return c.extensionEnd(b, space, token)
	}
	return OK
}

// extensionEnd takes a byte where an extension, or the white space before one, may end.
func (c *Chunks) extensionEnd(b byte, space, token bool) Error {
	named := c.state == inExtName || c.state == afterExt
	switch {
	case token && (c.state == inExtName || c.state == inExtToken):
	case space && c.state == inExtName:
		c.state = afterExt
	case space && c.state == inExtToken:
		c.state = afterValue
	case space:
	case b == '=' && named:
		c.state = atExtValue
	case b == ';':
		c.state = atExtName
	case b == '\r' && c.state != afterSize: // white space at the end of a size line is what smugglers send
		c.state = atSizeLF
	default:
		return BadChunkExtension
	}
	return OK
}

// stepTrailer checks trailer lines as strictly as header lines, and keeps them for the end of the body.
func (c *Chunks) stepTrailer(b byte) Error {
	if c.overhead++; c.overhead > maxChunkOverhead {
		return ChunkOverhead
	}
	if c.trailers == nil && class[b]&isToken != 0 && !c.Raw {
		c.trailers = new(trailers)
	}
	switch c.state {
	case atTrailerLF, atLastLF:
		if b != '\n' {
			return BareCR
		}
		return c.endTrailer()
	case inBadTrailer:
		if b == '\n' {
			c.state = atTrailer
		}
		return OK
	}
	switch {
	case b == '\n' && c.Lax && c.state != inTrailerName:
		return c.endTrailer()
	case b == '\n' && !c.Lax:
		return BareLF
	case b == '\r' && c.state == atTrailer:
		c.state = atLastLF
	case b == '\r' && c.state == inTrailerValue:
		c.state = atTrailerLF
	case c.state == inTrailerValue:
		if b < 0x20 && b != '\t' || b == 0x7f {
			return c.badTrailer(b)
		}
		c.trailers.add(b)
	case b == ':' && c.state == inTrailerName:
		c.state = inTrailerValue
		c.trailers.named()
	case class[b]&isToken == 0:
		return c.badTrailer(b)
	default:
		c.state = inTrailerName
		c.trailers.add(b)
	}
	return OK
}

// endTrailer ends a trailer line, or with an empty one the body.
func (c *Chunks) endTrailer() Error {
	if c.state == atTrailer || c.state == atLastLF {
		c.state = chunksDone
		return OK
	}
	c.state = atTrailer
	c.trailers.end()
	return OK
}

// badTrailer refuses a trailer line, or leaves it out.
func (c *Chunks) badTrailer(b byte) Error {
	if !c.Lax || c.state == atTrailer && (b == ' ' || b == '\t') { // the rest of the one before it
		return BadTrailer
	}
	c.trailers.drop()
	if c.state = inBadTrailer; b == '\n' {
		c.state = atTrailer
	}
	return OK
}
