// Package plaintext turns the bytes of a file into UTF-8. A byte-order mark selects the encoding,
// and nothing is guessed. It replaces no byte of a value, because that would change a key or a rule
// silently. The reader of a file refuses such a line.
package plaintext

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// UTF8 decodes a file that has a byte-order mark, and leaves any other unchanged.
func UTF8(b []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), b) // These decoders do not fail.
	return text
}

// Reader is UTF8 for a stream.
func Reader(r io.Reader) io.Reader { return transform.NewReader(r, unicode.BOMOverride(transform.Nop)) }

// unmarked matches four characters of ASCII in UTF-16 of either byte order.
var unmarked = regexp.MustCompile(`^(?:(?:[^\x00]\x00){4}|(?:\x00[^\x00]){4})`)

// CheckMark refuses UTF-16 without a byte-order mark. It is for files that may have any other
// bytes, such as a random key, so that CheckLine does not apply. Its error completes a sentence
// that begins with the file's name.
func CheckMark(file []byte) error {
	if unmarked.Match(file) {
		return errors.New("is UTF-16 without a byte-order mark; save it as UTF-8")
	}
	return nil
}

// Lines replaces CRLF with LF.
func Lines(b []byte) []byte { return bytes.ReplaceAll(b, []byte("\r\n"), []byte("\n")) }

// These errors complete a sentence that begins with the number of a line.
var (
	ErrNotUTF8    = errors.New("is not UTF-8; save the file as UTF-8")
	ErrBareReturn = errors.New("has a carriage return without a line feed; save the file with LF or CRLF line ends")
)

// CheckLine reports why a line is no text. Its comment, which may have any encoding, begins at that
// index, or is absent if the index is negative. Zero bytes are what UTF-16 without a mark has, and
// a carriage return would hide the following lines in a comment.
func CheckLine(line string, comment int) error {
	if comment < 0 {
		comment = len(line)
	}
	switch {
	case strings.Contains(line, "\x00"), !utf8.ValidString(line[:comment]):
		return ErrNotUTF8
	case strings.Contains(strings.TrimRight(line, "\r\n"), "\r"):
		return ErrBareReturn
	}
	return nil
}

// Comment returns a comment as valid UTF-8, which JSON needs. An invalid byte becomes its letter in
// Windows-1252 rather than U+FFFD, so that an unchanged file equals the text that a cluster has
// stored of it.
func Comment(text string) string {
	var valid strings.Builder
	for i, r := range text {
		if r == utf8.RuneError && !strings.HasPrefix(text[i:], "\uFFFD") {
			r = charmap.Windows1252.DecodeByte(text[i])
		}
		valid.WriteRune(r)
	}
	return valid.String()
}
