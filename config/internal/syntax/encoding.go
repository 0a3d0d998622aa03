package syntax

import (
	"bytes"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/internal/config"
)

// FromFile returns the text of a file. Its line ends become line feeds if it has a heredoc, whose
// value would otherwise depend on them. A file that needs no change stays as it is, byte for byte,
// because a host compares it with the stored text.
func FromFile(src []byte) []byte {
	decoded := plaintext.UTF8(src)
	text := openings(withValidComments(decoded))
	if bytes.Contains(text, []byte("\r\r\n")) {
		return text // Lines would hide the first carriage return from hasLineFeeds.
	}
	if bytes.Contains(text, []byte("<<")) && bytes.Contains(text, []byte("\r\n")) {
		return plaintext.Lines(text)
	}
	if bytes.HasPrefix(src, []byte("\uFEFF")) && bytes.Equal(text, decoded) {
		return src // The parser skips the mark.
	}
	return text
}

// withValidComments lets comments have any encoding. IsText reports the invalid bytes that remain.
func withValidComments(text []byte) []byte {
	if utf8.Valid(text) || len(text) > config.MaxSize || bytes.IndexByte(text, 0) >= 0 {
		return text
	}
	tokens, _ := hclsyntax.LexConfig(text, "", hcl.InitialPos)
	var valid []byte
	at := 0
	for _, t := range tokens {
		if t.Type == hclsyntax.TokenComment {
			valid = append(valid, text[at:t.Range.Start.Byte]...)
			valid = append(valid, plaintext.Comment(string(t.Bytes))...)
			at = t.Range.End.Byte
		}
	}
	return append(valid, text[at:]...)
}

// hasLineFeeds refuses a carriage return that has no line feed. An editor shows a new line there,
// but a comment would go on, and could swallow the whole file.
func (s *Source) hasLineFeeds() bool {
	for i, line := range s.lines {
		if at := bytes.IndexByte(line, '\r'); at >= 0 {
			p := hcl.Pos{Line: i + 1, Column: utf8.RuneCount(line[:at]) + 1}
			s.Errorf(hcl.Range{Filename: s.File, Start: p, End: p}, "save the file with LF or CRLF line ends", "there is a carriage return without a line feed")
			return false
		}
	}
	return true
}
