package h2

import "strconv"

// These functions refer to the static table only. They do not use the Huffman code, which would save
// some bytes and cost as much time as all the rest.

// AppendNumber writes an integer whose first byte has so many bits for it; the others are in first.
func AppendNumber(dst []byte, first byte, bits, n int) []byte {
	most := 1<<bits - 1
	if n < most {
		return append(dst, first|byte(n))
	}
	dst = append(dst, first|byte(most))
	for n -= most; n >= 0x80; n >>= 7 {
		dst = append(dst, byte(n)|0x80)
	}
	return append(dst, byte(n))
}

func appendString[T string | []byte](dst []byte, s T) []byte {
	return append(AppendNumber(dst, 0, 7, len(s)), s...)
}

// AppendField writes a field whose name is in lower case.
func AppendField[T string | []byte](dst []byte, name, value T) []byte {
	if i := staticName(name); i != 0 {
		dst = AppendNumber(dst, 0, 4, i)
	} else {
		dst = appendString(append(dst, 0), name)
	}
	return appendString(dst, value)
}

// AppendNeverIndexed is AppendField for a field that no later hop may index either.
func AppendNeverIndexed(dst, name, value []byte) []byte {
	at := len(dst)
	dst = AppendField(dst, name, value)
	dst[at] |= neverIndexed
	return dst
}

// AppendStatus writes the pseudo-header field of a response.
func AppendStatus(dst []byte, status int) []byte {
	switch status {
	case 200:
		return append(dst, 0x80|8)
	case 204:
		return append(dst, 0x80|9)
	case 206:
		return append(dst, 0x80|10)
	case 304:
		return append(dst, 0x80|11)
	case 400:
		return append(dst, 0x80|12)
	case 404:
		return append(dst, 0x80|13)
	case 500:
		return append(dst, 0x80|14)
	}
	dst = append(dst, 8, 3) // the name of entry 8, and a value of three bytes
	return strconv.AppendInt(dst, int64(status), 10)
}

// staticName finds the first entry of a name, 0 if there is none. Names are told apart by length and two of their bytes first.
func staticName[T string | []byte](name T) int {
	n := len(name)
	if n < 3 || n > 27 {
		return 0
	}
	for i := byLength[n]; i != 0; i = nextOfLength[i] {
		if s := static[i].name; s[0] == name[0] && s[n-1] == name[n-1] && s == string(name) {
			return int(i)
		}
	}
	return 0
}

// byLength leads to the first name of a length, nextOfLength from there to the others.
var byLength, nextOfLength = func() (first [28]uint8, next [len(static)]uint8) {
	for i := len(static) - 1; i > 0; i-- {
		name := static[i].name
		if i > 1 && static[i-1].name == name {
			continue
		}
		next[i], first[len(name)] = first[len(name)], uint8(i)
	}
	return first, next
}()
