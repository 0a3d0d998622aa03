package importer

import (
	"bytes"
	"regexp"
	"strings"

	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/internal/importer/draft"
)

// untilComment matches a line up to the sign that begins its comment: a `#` after a blank or a
// semicolon and outside of quotes, or keepalived's `!` at the start.
var untilComment = regexp.MustCompile(`^(?:\s*[#!]|(?:[^"']|"[^"]*"|'[^']*')*?[\s;]#)`)

// decode returns the text of a file in UTF-8, with line feeds.
func decode(name string, file []byte) (text []byte, err error) {
	file = clean(file)
	if bytes.Contains(file, []byte("-----BEGIN ")) {
		// PEM may have any line ends, and everything outside its blocks is a comment.
		return []byte(plaintext.Comment(strings.ReplaceAll(string(file), "\r", "\n"))), nil
	}
	number := 0
	for line := range strings.Lines(string(file)) {
		number++
		if plaintext.CheckLine(line, -1) != nil {
			comment := -1
			if found := untilComment.FindStringIndex(line); found != nil {
				comment = found[1]
			}
			if cause := plaintext.CheckLine(line, comment); cause != nil {
				return nil, &draft.NotText{File: name, Line: number, Cause: cause}
			}
			line = plaintext.Comment(line)
		}
		text = append(text, line...)
	}
	return text, nil
}

// clean is decode without the checks, which is enough to detect the program.
func clean(file []byte) []byte { return plaintext.Lines(plaintext.UTF8(file)) }
