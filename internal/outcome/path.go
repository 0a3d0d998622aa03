package outcome

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

const (
	// MaxPath is how many bytes of a path are looked at.
	MaxPath = 80

	maxSegments = 4
	maxSegment  = 32
	maxWord     = 15

	maxAbbreviation = 4
)

var longWord = regexp.MustCompile(`[a-z]{7}`)

// secretParents are segments below which even a plain word may be a credential or a person.
var secretParents = []string{
	"activate", "confirm", "hook", "hooks", "invite", "key", "keys", "reset", "s", "secret", "share",
	"token", "tokens", "unsubscribe", "verify", "webhook", "webhooks",
}

// CleanPath returns a path without its identifiers and tokens: a segment that does not consist of
// words becomes "*". So does the rest of a long path. The result is printable ASCII.
func CleanPath(path []byte) string {
	if len(path) == 0 {
		return ""
	}
	truncated := len(path) >= MaxPath
	rest := bytes.TrimPrefix(path[:min(len(path), MaxPath)], []byte{'/'})
	clean := make([]byte, 0, MaxPath+8)
	for n, more, secret := 0, true, false; more; n++ {
		var segment []byte
		segment, rest, more = bytes.Cut(rest, []byte{'/'})
		if n == maxSegments || secret || truncated && !more {
			return string(append(clean, "/*"...))
		}
		if isWords(segment) {
			clean = append(append(clean, '/'), segment...)
		} else {
			clean = append(clean, "/*"...)
		}
		secret = more && slices.Contains(secretParents, strings.ToLower(string(segment)))
	}
	return string(clean)
}

// isWords reports whether a segment looks like "wp-login.php", "v2", "GetUser" or "store.KV".
func isWords(segment []byte) bool {
	if len(segment) > maxSegment {
		return false
	}
	if isPlainWords(segment) {
		return true
	}
	// Alone, an abbreviation may be the code of a booking. Random text has no long word beside it.
	before, after, found := cutAbbreviation(segment)
	return found && isPlainWords(before) && isPlainWords(after) && longWord.Match(segment)
}

// cutAbbreviation cuts a segment around its first run of capitals, as in "java.io.IOException".
func cutAbbreviation(segment []byte) (before, after []byte, found bool) {
	for start := range segment {
		end := start
		for end < len(segment) && 'A' <= segment[end] && segment[end] <= 'Z' {
			end++
		}
		if end < len(segment) && 'a' <= segment[end] && segment[end] <= 'z' {
			end-- // That capital begins the next word.
		}
		if end-start >= 2 {
			return segment[:start], segment[end:], end-start <= maxAbbreviation
		}
	}
	return nil, nil, false
}

func isPlainWords(segment []byte) bool {
	start := 0
	for i, c := range segment {
		separates, capital := c == '-' || c == '_' || c == '.', 'A' <= c && c <= 'Z'
		if !separates && !capital {
			continue
		}
		// Random text changes its case after one or two letters.
		if !isWord(segment[start:i]) || capital && i > start && i-start < 3 {
			return false
		}
		start = i
		if separates {
			start++
		}
	}
	return isWord(segment[start:])
}

// isWord reports whether w is pronounceable letters, with at most one digit at its end.
func isWord(w []byte) bool {
	if n := len(w); n > 1 && '0' <= w[n-1] && w[n-1] <= '9' {
		w = w[:n-1]
	}
	consonants := 0
	for _, c := range w {
		switch c |= 0x20; {
		case c < 'a' || c > 'z':
			return false
		case c == 'a' || c == 'e' || c == 'i' || c == 'o' || c == 'u' || c == 'y':
			consonants = 0
		case consonants == 5:
			return false
		default:
			consonants++
		}
	}
	return len(w) <= maxWord
}
