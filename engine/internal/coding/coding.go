// Package coding is the content codings of HTTP, br, zstd and gzip: which of them a client takes, and which bodies gain by one.
//
// It knows neither connections nor exchanges.
package coding

import "bytes"

// Coding is a content coding.
type Coding uint8

// The codings, of which the first ones make the smallest bodies.
const (
	Identity Coding = iota // none
	Brotli
	Zstd
	Gzip
)

func (c Coding) String() string {
	switch c {
	case Brotli:
		return "br"
	case Zstd:
		return "zstd"
	case Gzip:
		return "gzip"
	}
	return "identity"
}

var names = [...][]byte{Brotli: []byte("br"), Zstd: []byte("zstd"), Gzip: []byte("gzip")}

// Name is c as the value of a Content-Encoding.
func (c Coding) Name() []byte { return names[c] }

// Named returns the coding of that name, without regard to case, or Identity.
func Named(name string) Coding {
	c, _ := lookUp(name)
	return c
}

func lookUp[T Text](name T) (c Coding, known bool) {
	switch {
	case equalFold(name, "br"):
		return Brotli, true
	case equalFold(name, "zstd"):
		return Zstd, true
	case equalFold(name, "gzip"), equalFold(name, "x-gzip"):
		return Gzip, true
	}
	return Identity, equalFold(name, "identity")
}

// Accept is an Accept-Encoding (RFC 9110 12.5.3): how much a client likes each coding, in
// thousandths. 0 means not at all.
type Accept [Gzip + 1]int16

// ParseAccept reads an Accept-Encoding, which may be nil. A plain body that it does not mention is
// liked least.
func ParseAccept(list []byte) Accept {
	const unsaid = -1
	a, others := Accept{unsaid, unsaid, unsaid, unsaid}, int16(unsaid)
	for len(list) > 0 {
		var item []byte
		item, list, _ = bytes.Cut(list, []byte{','})
		name, parameters, _ := bytes.Cut(item, []byte{';'})
		name = bytes.Trim(name, " \t")
		if string(name) == "*" {
			others = int16(weight(parameters))
		} else if c, ok := lookUp(name); ok {
			a[c] = max(a[c], int16(weight(parameters)))
		}
	}
	for c := range a {
		switch {
		case a[c] != unsaid:
		case others != unsaid:
			a[c] = others
		case Coding(c) == Identity:
			a[c] = 1
		default:
			a[c] = 0
		}
	}
	return a
}

// Choose returns the one of offered that the client likes best, and the first of those that it
// likes as much. It returns Identity if the client takes none of them, or likes plain bodies better.
func (a Accept) Choose(offered []Coding) Coding {
	best, liking := Identity, a[Identity]
	for _, c := range offered {
		if q := a[c]; q > 0 && (q > liking || best == Identity && q == liking) {
			best, liking = c, q
		}
	}
	return best
}

// Takes reports whether the client takes bodies in a coding.
func (a Accept) Takes(c Coding) bool { return a[c] > 0 }

// weight reads "q=0.5" among parameters: 500. What cannot be read counts as nothing said.
func weight(parameters []byte) int {
	for len(parameters) > 0 {
		var p []byte
		p, parameters, _ = bytes.Cut(parameters, []byte{';'})
		p = bytes.Trim(p, " \t")
		if len(p) < 3 || p[0]|0x20 != 'q' || p[1] != '=' || p[2] != '0' && p[2] != '1' {
			continue
		}
		q := int(p[2]-'0') * 1000
		for i, unit := 4, 100; i < len(p) && unit > 0 && p[3] == '.' && '0' <= p[i] && p[i] <= '9'; i, unit = i+1, unit/10 {
			q += int(p[i]-'0') * unit
		}
		return min(q, 1000)
	}
	return 1000
}

// equalFold compares with a text in lower case.
func equalFold[T Text](b T, lower string) bool {
	if len(b) != len(lower) {
		return false
	}
	for i := range len(b) {
		c := b[i]
		if 'A' <= c && c <= 'Z' {
			c |= 0x20
		}
		if c != lower[i] {
			return false
		}
	}
	return true
}
