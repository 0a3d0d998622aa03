package h1

// PlainPath returns a path as servers read it: escapes of letters, dots and slashes resolved, "\" as "/", no empty segments, no "." and "..". What
// has to be escaped stays so, with capitals. "/x/..//%61dmin%2F" is "/admin/". A path that is plain already is returned itself, any other is written to
// scratch[:0].
func PlainPath(path, scratch []byte) []byte {
	if plain(path) {
		return path
	}
	out := scratch[:0]
	for i := 0; i < len(path); {
		c := path[i]
		i++
		if c == '%' && i+1 < len(path) && class[path[i]]&class[path[i+1]]&isHex != 0 {
			c = unhex(path[i])<<4 | unhex(path[i+1])
			i += 2
			if c <= ' ' || c > '~' || c == '%' || c == '?' || c == '#' {
				out = append(out, '%', hexDigits[c>>4], hexDigits[c&15])
				continue
			}
		}
		if c != '/' && c != '\\' {
			if n := len(out); n > 1 && out[n-2] == '%' && class[out[n-1]]&class[c]&isHex != 0 { // a stray "%" must not become an escape: "%%361"
				out = append(out[:n-1], '2', '5', out[n-1])
			}
			out = append(out, c)
			continue
		}
		out = endSegment(out, true)
	}
	return endSegment(out, false)
}

const hexDigits = "0123456789ABCDEF"

// plain reports whether there is nothing in a path that could be written otherwise.
func plain(path []byte) bool {
	for i, c := range path {
		switch c {
		case '%', '\\':
			return false
		case '/':
			if i+1 < len(path) && (path[i+1] == '/' || path[i+1] == '.') {
				return false
			}
		}
	}
	return true
}

// endSegment settles the last segment of out: what follows the last slash. With slash, another one begins.
func endSegment(out []byte, slash bool) []byte {
	at := len(out)
	for at > 0 && out[at-1] != '/' {
		at--
	}
	switch segment := out[at:]; {
	case at > 0 && len(segment) == 0 && slash, at > 0 && len(segment) == 1 && segment[0] == '.':
		return out[:at]
	case at > 0 && len(segment) == 2 && segment[0] == '.' && segment[1] == '.':
		for at--; at > 0 && out[at-1] != '/'; at-- {
		}
		if at == 0 {
			at = 1 // above the root is the root
		}
		return out[:at]
	}
	if slash {
		out = append(out, '/')
	}
	return out
}
