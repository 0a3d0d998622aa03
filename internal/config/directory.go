package config

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/skeinlb/skein/internal/base/limits"
)

// A directory of files is stored as one text, in which a comment with its name precedes each file.
const FileMark = "# skein:file "

// File is one file of a directory.
type File struct {
	Name string // It is relative to the directory, with slashes.
	Text []byte
}

// IsDirectory reports whether text has the files of a directory.
func IsDirectory(text []byte) bool { return bytes.HasPrefix(text, []byte(FileMark)) }

// SplitFiles returns the files of a directory's text, and nil for any other text.
func SplitFiles(text []byte) []File {
	var files []File
	for _, p := range PartsOf(text) {
		files = append(files, p.File)
	}
	return files
}

// Part is a file within the text of a directory.
type Part struct {
	File
	Shown string // Positions have this name.
	Mark  int    // It is the line of its mark in the whole text.
}

func PartsOf(text []byte) (parts []Part) {
	if !IsDirectory(text) {
		return nil
	}
	at, from, number := 0, 0, 0
	for line := range bytes.Lines(text) {
		at, number = at+len(line), number+1
		if name, is := bytes.CutPrefix(line, []byte(FileMark)); is {
			name := strings.TrimRight(string(name), "\r\n")
			parts, from = append(parts, Part{File{Name: name}, name, number}), at
		}
		parts[len(parts)-1].Text = text[from:at:at]
	}
	return parts
}

// Where names the line of p for a message: "line 12", or in a directory "line 12 of shop.hcl".
func (c *Config) Where(p Pos) string { return LineWords(p, IsDirectory(c.Text)) }

func LineWords(p Pos, directory bool) string {
	if directory {
		return fmt.Sprintf("line %d of %s", p.Line, p.File)
	}
	return fmt.Sprintf("line %d", p.Line)
}

// SourceLine returns the line of c's text in which p is, or "".
func (c *Config) SourceLine(p Pos) string {
	text, longest := c.Text, 0
	for _, f := range PartsOf(c.Text) {
		if len(f.Name) > longest && strings.HasSuffix("/"+p.File, "/"+f.Name) {
			text, longest = f.Text, len(f.Name)
		}
	}
	number := 0
	for line := range bytes.Lines(text) {
		if number++; number == p.Line {
			return strings.TrimRight(string(line), "\r\n")
		}
	}
	return ""
}

const (
	// MaxSize bounds a configuration's text, and the files that operators name. Ten thousand servers take less than one megabyte, a list of
	// 100,000 networks three; a token takes a hundred times the memory of its text.
	MaxSize = limits.FileBytes

	// MaxSigns bounds the line ends and punctuation marks of a text, each of which is a token. A list that fills the file has fewer.
	MaxSigns = 2 << 20
)
