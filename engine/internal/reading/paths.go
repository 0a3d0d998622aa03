package reading

import "bytes"

// Bounds of the readings of one path. A URL inside a path, with every kind of escape, has about 30.
const (
	maxPaths     = 128
	maxPathBytes = 256 << 10
)

// Paths holds the readings of one path. The zero value is ready, and can be used again.
type Paths struct {
	text []byte
	ends []int
}

// steps are what servers do to a path. Each appends its result to dst.
var steps = [...]func(dst, path []byte) []byte{
	func(dst, path []byte) []byte { return decode(dst, path, 'a') },
	func(dst, path []byte) []byte { return decode(dst, path, '.') },
	func(dst, path []byte) []byte { return decode(dst, path, '/') },
	func(dst, path []byte) []byte { return decode(dst, path, '\\') },
	dropParameters,
	mergeSlashes,
	resolveDots,
}

// Find lists the path as it was sent, and all that the steps make of it in any order. It returns
// false if there are too many. The path begins with a slash.
func (p *Paths) Find(path []byte) bool {
	p.text = decode(p.text[:0], path, 0)
	p.ends = append(p.ends[:0], len(p.text))
	for i := 0; i < len(p.ends); i++ {
		for _, step := range steps {
			end := len(p.text)
			if p.text = step(p.text, p.At(i)); p.has(p.text[end:]) {
				p.text = p.text[:end]
				continue
			}
			if p.ends = append(p.ends, len(p.text)); len(p.ends) > maxPaths || len(p.text) > maxPathBytes {
				return false
			}
		}
	}
	return true
}

// Len returns the number of readings.
func (p *Paths) Len() int { return len(p.ends) }

// At returns a reading. It is valid until the next call of Find.
func (p *Paths) At(i int) []byte {
	if i == 0 {
		return p.text[:p.ends[0]]
	}
	return p.text[p.ends[i-1]:p.ends[i]]
}

func (p *Paths) has(path []byte) bool {
	for i := range p.ends {
		if bytes.Equal(p.At(i), path) {
			return true
		}
	}
	return false
}

// decode resolves the escapes of one class: '.', '/', '\\', or 'a' for all other characters that a
// path can contain. The remaining escapes get upper-case digits, as in the paths of routes.
func decode(dst, path []byte, class byte) []byte {
	const digits = "0123456789ABCDEF"
	for i := 0; i < len(path); i++ {
		c, escaped := byteAt(path, i)
		if !escaped {
			if dst = append(dst, c); c == '%' && class == 'a' {
				dst = append(dst, "25"...) // A stray "%" names the same file as its escape.
			}
			continue
		}
		i += 2
		is := byte('a')
		if c == '.' || c == '/' || c == '\\' {
			is = c
		}
		switch {
		case is != class, c <= ' ', c > '~', c == '%', c == '?', c == '#':
			dst = append(dst, '%', digits[c>>4], digits[c&15])
		case c == '\\':
			dst = append(dst, '/')
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

// dropParameters removes what follows a ";" in each segment, as Java's servlet containers do.
func dropParameters(dst, path []byte) []byte {
	skip := false
	for _, c := range path {
		if skip = c == ';' || skip && c != '/'; !skip {
			dst = append(dst, c)
		}
	}
	return dst
}

func mergeSlashes(dst, path []byte) []byte {
	for i, c := range path {
		if c != '/' || i == 0 || path[i-1] != '/' {
			dst = append(dst, c)
		}
	}
	return dst
}

// resolveDots removes dot segments, and keeps empty ones (RFC 3986 5.2.4).
func resolveDots(dst, path []byte) []byte {
	root, directory := len(dst), false
	for segment := range bytes.SplitSeq(path[1:], []byte{'/'}) {
		switch directory = true; string(segment) {
		case ".":
		case "..":
			dst = dst[:root+max(0, bytes.LastIndexByte(dst[root:], '/'))]
		default:
			dst, directory = append(append(dst, '/'), segment...), false
		}
	}
	if directory {
		dst = append(dst, '/')
	}
	return dst
}
