// Package reading lists the ways in which servers read one request.
//
// Servers differ in whether they decode a path before they split it, whether they resolve dot
// segments, and which of several values of a header, cookie or parameter they use. The package
// knows neither routes nor guards. It allocates nothing once its buffers have grown.
package reading

import (
	"bytes"
	"strings"
)

// Traits are the features of a path on which servers disagree. A path without any has one reading.
type Traits uint8

const (
	Spelling  Traits = 1 << iota // an escape, an empty segment or the segment "."
	Separator                    // an escaped slash or backslash, or a parameter after ";"
	Parent                       // the segment "..", in any spelling
)

// TraitsOf returns the traits of a path as it was sent.
func TraitsOf(path []byte) Traits {
	t, _ := Scan(path)
	return t
}

// These classes of bytes are all that Scan looks for in most paths. The order of slash and
// afterSlash lets a shift find a slash that one of the latter follows.
const (
	slash = 1 << iota
	afterSlash
	escapeOrParameter
	capital
)

var classes = func() (c [256]uint8) {
	c['/'], c['.'], c['%'], c[';'] = slash|afterSlash, afterSlash, escapeOrParameter|capital, escapeOrParameter
	for letter := 'A'; letter <= 'Z'; letter++ {
		c[letter] = capital
	}
	return c
}()

// Scan returns the traits of a path as it was sent, and whether a reading of it may have capitals.
func Scan(path []byte) (t Traits, capitals bool) {
	var seen, pairs, previous uint32
	for _, c := range path {
		class := uint32(classes[c])
		seen, pairs, previous = seen|class, pairs|previous&class, class<<1
	}
	if seen&escapeOrParameter != 0 || pairs&afterSlash != 0 {
		t = traitsOf(path)
	}
	return t, seen&capital != 0
}

func traitsOf(path []byte) (t Traits) {
	length, dots, parameter := 0, 0, false // These describe the current segment.
	for i := 0; i <= len(path); i++ {
		c, escaped := byte('/'), false
		if i < len(path) {
			if c, escaped = byteAt(path, i); escaped {
				i += 2
			}
			if escaped || c == '%' {
				t |= Spelling
			}
		}
		if c != '/' && c != '\\' && c != ';' {
			if length++; c == '.' {
				dots++
			}
			continue
		}
		switch {
		case parameter || length != dots:
		case dots == 2:
			t |= Parent
		case dots == 1, dots == 0 && i > 0 && i < len(path):
			t |= Spelling
		}
		if escaped || c != '/' {
			t |= Separator
		}
		length, dots, parameter = 0, 0, c == ';'
	}
	return t
}

// ScriptEnd returns where the first script name after from ends that is followed by more of the
// path, or -1. A server runs "/a.php" for "/a.php/x" (RFC 3875 3.3). endings are those of scripts
// besides the usual ones, each with its dot.
func ScriptEnd(path []byte, from int, endings []string) int {
	for {
		dot := bytes.IndexByte(path[from:], '.')
		if dot < 0 {
			return -1
		}
		slash := bytes.IndexByte(path[from+dot:], '/')
		if slash < 0 {
			return -1
		}
		from += dot + slash
		if isScript(path[bytes.LastIndexByte(path[:from], '.'):from], endings) {
			return from
		}
	}
}

// Misspellings is the number of ways in which AppendMisspelled changes the ending of a script.
const Misspellings = 3

// AppendMisspelled appends path with another ending of the script that ends at end: ".php" becomes
// ".pphp", ".phpp" or ".hpp". These have no other letters than the ending, so an expression that
// matches it only by a class of characters, or as a part of a longer word, matches one of them too.
func AppendMisspelled(dst, path []byte, end, how int) []byte {
	first := bytes.LastIndexByte(path[:end], '.') + 1
	switch {
	case how == 0:
		return append(append(dst, path[:first+1]...), path[first:]...)
	case how == 1 || end-first < 2:
		return append(append(dst, path[:end]...), path[end-1:]...)
	}
	dst = append(append(dst, path[:first]...), path[first+1], path[first])
	return append(dst, path[first+2:]...)
}

// scriptEndings are the endings that web servers usually hand to an interpreter.
var scriptEndings = [...]string{".php", ".phtml", ".phar", ".cgi", ".fcgi", ".pl", ".py", ".asp", ".aspx", ".ashx", ".jsp"}

func isScript(ending []byte, more []string) bool {
	for _, e := range more {
		if string(ending) == e {
			return true
		}
	}
	if n := len(ending); n == len(".php8") && '0' <= ending[n-1] && ending[n-1] <= '9' {
		ending = ending[:n-1]
	}
	for _, e := range scriptEndings {
		if len(e) == len(ending) && strings.EqualFold(e, string(ending)) {
			return true
		}
	}
	return false
}

// byteAt returns the byte that b[i:] begins with, and whether it is written as an escape.
func byteAt(b []byte, i int) (c byte, escaped bool) {
	if b[i] == '%' && i+2 < len(b) {
		if hi, lo := hexValue(b[i+1]), hexValue(b[i+2]); hi < 16 && lo < 16 {
			return hi<<4 | lo, true
		}
	}
	return b[i], false
}

// hexValue returns the value of a hexadecimal digit, and 16 for any other byte.
func hexValue(c byte) byte {
	switch {
	case '0' <= c && c <= '9':
		return c - '0'
	case 'a' <= c|0x20 && c|0x20 <= 'f':
		return c | 0x20 - 'a' + 10
	}
	return 16
}
