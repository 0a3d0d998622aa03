package importer

import (
	"regexp"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/internal/base/plaintext"
)

// These match a text in quotes, in which a backslash escapes the next character.
const (
	doubleQuoted = `"(?:[^"\\]|\\.)*"`
	quoted       = doubleQuoted + `|'(?:[^'\\]|\\.)*'`
)

// untilComment matches a line of a program up to the sign that begins its comment, which stands
// outside of quotes.
var untilComment = map[Program]*regexp.Regexp{
	HAProxy:    regexp.MustCompile(`^(?:[^"'\\#]|\\.|` + doubleQuoted + `|'[^']*')*#`),
	Keepalived: regexp.MustCompile(`^(?:(?:[^"']|` + quoted + `)*?[\s{}])??[#!]`),
	Nginx:      regexp.MustCompile(`^(?:(?:[^"']|` + quoted + `)*?[\s;{}])??#`),
}

// pemBlock matches the first line of a block of PEM, and not the same words within a directive.
var pemBlock = regexp.MustCompile(`(^|[\r\n])[ \t]*-----BEGIN `)

// decoding returns opts with a Read that decodes the files that a program's configuration names.
func decoding(opts Options, p Program) Options {
	read := opts.Read
	opts.Read = func(path string) ([]byte, error) {
		b, err := read(path)
		if err != nil {
			return nil, err
		}
		return decode(path, b, p)
	}
	return opts
}

// decode returns the text of a program's file in UTF-8, with line feeds.
func decode(name string, file []byte, p Program) (text []byte, err error) {
	file = clean(file)
	if pemBlock.Match(file) {
		// PEM may have any line ends, and everything outside its blocks is a comment.
		return []byte(plaintext.Comment(strings.ReplaceAll(string(file), "\r", "\n"))), nil
	}
	number := 0
	for line := range strings.Lines(string(file)) {
		number++
		if plaintext.CheckLine(line, -1) != nil {
			comment := -1
			if found := untilComment[p].FindStringIndex(line); found != nil {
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
