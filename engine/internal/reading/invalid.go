package reading

// Invalid reports whether a path has a "%" that begins no escape, an escaped NUL, or ".." segments
// that climb above the root once it is decoded. nginx answers these with 400.
func Invalid(path []byte) bool {
	depth, length, dots := 0, 0, 0
	for i := 0; i <= len(path); i++ {
		c, escaped := byte('/'), false
		if i < len(path) {
			c, escaped = byteAt(path, i)
		}
		if escaped {
			i += 2
		}
		if c == 0 || c == '%' && !escaped {
			return true
		}
		if c != '/' {
			if length++; c == '.' {
				dots++
			}
			continue
		}
		if length == 2 && dots == 2 {
			depth--
		} else if length > 1 || length > dots {
			depth++
		}
		if length, dots = 0, 0; depth < 0 {
			return true
		}
	}
	return false
}
