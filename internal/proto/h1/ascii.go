package h1

import (
	"encoding/binary"
	"math/bits"
)

// Classes of bytes. One table, one load per byte.
const (
	isToken = 1 << iota // RFC 9110 5.6.2
	isPath              // may stand in the path of a request target
	isQuery             // may stand in its query
	isHost              // may stand in a reg-name
	isHex
)

// class holds the classes of each byte.
var class = func() (t [256]uint8) {
	for c := 0x21; c < 0x7f; c++ {
		t[c] |= isPath | isQuery
	}
	// RFC 3986 forbids " < > [ ] { } | ^ ` too, but browsers send some of them as they are (WHATWG URL, the percent-encode sets), programs all, and
	// they have one meaning. "#" would begin a fragment, which is for nobody but the client.
	t['#'] &^= isPath | isQuery
	t['\\'] &^= isPath // read as "/" by some
	for c := '0'; c <= '9'; c++ {
		t[c] |= isToken | isHost | isHex
	}
	for c := 'a'; c <= 'z'; c++ {
		t[c] |= isToken | isHost
		t[c-32] |= isToken | isHost
	}
	for c := 'a'; c <= 'f'; c++ {
		t[c] |= isHex
		t[c-32] |= isHex
	}
	for _, c := range "!#$%&'*+-.^_`|~" {
		t[c] |= isToken
	}
	// unreserved and sub-delims, but no comma: a Host with one is two Hosts to whoever joins fields.
	for _, c := range "-._~!$&'()*+;=%" {
		t[c] |= isHost
	}
	return t
}()

// all reports whether every byte of b is of the class.
func all(b []byte, is uint8) bool {
	for _, c := range b {
		if class[c]&is == 0 {
			return false
		}
	}
	return true
}

// tokenEnd returns the index of the first byte from i on that no token has, or len(b). It takes
// eight bytes without a branch, because the processor seldom predicts the length of a name.
func tokenEnd(b []byte, i int) int {
	for i+8 <= len(b) {
		w := b[i : i+8]
		classes := uint64(class[w[0]]) | uint64(class[w[1]])<<8 | uint64(class[w[2]])<<16 | uint64(class[w[3]])<<24 |
			uint64(class[w[4]])<<32 | uint64(class[w[5]])<<40 | uint64(class[w[6]])<<48 | uint64(class[w[7]])<<56
		if others := isToken * ones &^ classes; others != 0 {
			return i + bits.TrailingZeros64(others)/8
		}
		i += 8
	}
	for i < len(b) && class[b[i]]&isToken != 0 {
		i++
	}
	return i
}

// equalFold compares b to lower, which has no capitals, without regard to ASCII case.
func equalFold(b []byte, lower string) bool { return len(b) == len(lower) && lowersTo(b, lower) }

// lowersTo is equalFold for equal lengths. It compares words, of which the last two may overlap.
func lowersTo(b []byte, lower string) bool {
	last := len(lower) - 8
	if last < 0 {
		for i, c := range b {
			if lowerByte(c) != lower[i] {
				return false
			}
		}
		return true
	}
	for i := 0; ; i = min(i+8, last) {
		same := lowerWord(binary.LittleEndian.Uint64(b[i:i+8])) == binary.LittleEndian.Uint64([]byte(lower[i:i+8]))
		if !same || i == last {
			return same
		}
	}
}

// lowerWord is lowerByte for each byte of x. Each sum sets a byte's high bit from its bound on.
func lowerWord(x uint64) uint64 {
	low := x &^ highs
	capitals := (low + (0x80-'A')*ones) &^ (low + (0x80-'Z'-1)*ones) &^ x & highs
	return x | capitals>>2
}

// equalFoldBytes compares two names without regard to ASCII case.
func equalFoldBytes(a, b []byte) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if lowerByte(a[i]) != lowerByte(b[i]) {
			return false
		}
	}
	return true
}

func lowerByte(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c | 0x20
	}
	return c
}

// These have the lowest and the highest bit of each byte of a word.
const (
	ones  = 0x0101010101010101
	highs = 0x8080808080808080
)

// controls reports whether b holds a control character other than HT, or DEL.
func controls(b []byte) bool { return nextControl(b, 0) < len(b) }

// nextControl returns the index of the first such character from i on, or len(b).
func nextControl(b []byte, i int) int {
	for i+8 <= len(b) {
		// A byte below 0x20 or equal to 0x7f sets its high bit in one of the two differences. Its borrow
		// may mark later bytes too, so only the first mark counts.
		x := binary.LittleEndian.Uint64(b[i : i+8])
		del := x ^ 0x7f*ones
		marks := ((x-0x20*ones)&^x | (del-ones)&^del) & highs
		if marks == 0 {
			i += 8
			continue
		}
		i += bits.TrailingZeros64(marks) / 8
		if b[i] != '\t' {
			return i
		}
		i++
	}
	for i < len(b) && (b[i] >= 0x20 && b[i] != 0x7f || b[i] == '\t') {
		i++
	}
	return i
}

// trim cuts optional white space (RFC 9110 5.6.3).
func trim(b []byte) []byte {
	for len(b) > 0 && (b[0] == ' ' || b[0] == '\t') {
		b = b[1:]
	}
	for len(b) > 0 && (b[len(b)-1] == ' ' || b[len(b)-1] == '\t') {
		b = b[:len(b)-1]
	}
	return b
}

// decimal reads digits and nothing else, at most 18 of them; -1: not a number.
func decimal(b []byte) int64 {
	if len(b) == 0 || len(b) > 18 {
		return -1
	}
	var n int64
	for _, c := range b {
		if c-'0' > 9 {
			return -1
		}
		n = n*10 + int64(c-'0')
	}
	return n
}
