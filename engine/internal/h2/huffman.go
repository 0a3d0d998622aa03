package h2

// codeLengths are the lengths in bits of the code for each byte (RFC 7541, appendix B), and of the one that means the end. The code is canonical: the
// lengths say all.
var codeLengths = [257]uint8{
	13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28,
	6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10,
	13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6,
	15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28,
	20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24,
	22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
	26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27,
	20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
	30,
}

// decodeStep is what four bits do in a state of the decoder. A code is five bits long at least, so that four of them end one at most.
type decodeStep struct {
	next  uint8
	emits bool
	sym   byte
	bad   bool // the code for the end, which no string may contain
}

var (
	steps [256][16]decodeStep // of the inner nodes of the tree; 0 is its root
	// mayEnd says that a string may end there: what is left is padding, ones, and fewer than eight.
	mayEnd [256]bool

	codes [len(codeLengths)]uint32
)

func init() {
	type node struct{ child [2]int } // > 0: an inner node; < 0: -1 - byte
	tree := []node{{}}
	var code uint32
	for length := uint8(1); length <= 30; length++ {
		for sym, l := range codeLengths {
			if l != length {
				continue
			}
			at := 0
			for bit := int(length) - 1; bit > 0; bit-- {
				b := code >> bit & 1
				if tree[at].child[b] == 0 {
					tree = append(tree, node{})
					tree[at].child[b] = len(tree) - 1
				}
				at = tree[at].child[b]
			}
			tree[at].child[code&1] = -1 - sym
			codes[sym] = code
			code++
		}
		code <<= 1
	}
	for at := range tree {
		for four := range 16 {
			s, n := &steps[at][four], at
			for bit := 3; bit >= 0 && !s.bad; bit-- {
				if n = tree[n].child[four>>bit&1]; n < 0 {
					s.emits, s.sym, s.bad = true, byte(-1-n), n == -1-256
					n = 0
				}
			}
			s.next = uint8(n)
		}
	}
	for n, ones := 0, 0; n >= 0 && ones < 8; ones++ {
		mayEnd[n] = true
		n = tree[n].child[1]
	}
}

// AppendDecoded appends what b says in the Huffman code to dst, which has room for it: a code is five bits at least.
func AppendDecoded(dst, b []byte) ([]byte, bool) {
	at := uint8(0)
	for _, c := range b {
		s := &steps[at][c>>4]
		if s.emits {
			dst = append(dst, s.sym)
		}
		bad := s.bad
		s = &steps[s.next][c&15]
		if s.emits {
			dst = append(dst, s.sym)
		}
		if bad || s.bad {
			return dst, false
		}
		at = s.next
	}
	return dst, mayEnd[at]
}

// AppendCoded writes a string with its length, as AppendNumber does. It uses the Huffman code if
// that is shorter, and then sets the bit before the length.
func AppendCoded(dst []byte, first byte, bits int, s []byte) []byte {
	total := 0
	for _, c := range s {
		total += int(codeLengths[c])
	}
	size := (total + 7) / 8
	if size >= len(s) {
		return append(AppendNumber(dst, first, bits, len(s)), s...)
	}
	dst = AppendNumber(dst, first|1<<bits, bits, size)
	var pending uint64
	var n uint8 // So many low bits of pending have not been written.
	for _, c := range s {
		pending = pending<<codeLengths[c] | uint64(codes[c])
		for n += codeLengths[c]; n >= 8; n -= 8 {
			dst = append(dst, byte(pending>>(n-8)))
		}
	}
	if n > 0 {
		dst = append(dst, byte(pending<<(8-n))|0xff>>n)
	}
	return dst
}
