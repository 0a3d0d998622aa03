package syntax

import "bytes"

// CountTokens estimates the tokens of a text without making them, which takes most of the parser's
// memory. A comment is one token, and so is a line of a heredoc, whatever punctuation it has.
func CountTokens(src []byte) int {
	c := tokenCounter{src: src, open: []scope{{}}}
	for c.at < len(src) {
		if len(c.open) > 2*MaxNesting { // The text will be refused, but only after it was lexed.
			return c.tokens + len(src) - c.at
		}
		if inner := &c.open[len(c.open)-1]; inner.quoted || inner.marker != nil {
			c.inText(inner)
		} else {
			c.inCode(inner)
		}
	}
	return c.tokens
}

type tokenCounter struct {
	src    []byte
	at     int
	tokens int
	open   []scope
}

// scope is a quoted string, a heredoc, or code: the file itself or a template in a text.
type scope struct {
	quoted bool
	marker []byte // A line with this word ends the heredoc.
	braces int    // So many are open in the code.
}

func (c *tokenCounter) has(prefix string) bool {
	return bytes.HasPrefix(c.src[c.at:], []byte(prefix))
}

// take counts tokens that have so many bytes together.
func (c *tokenCounter) take(tokens, size int) {
	c.tokens += tokens
	c.at += size
}

func (c *tokenCounter) leave(size int) {
	c.open = c.open[:len(c.open)-1]
	c.take(1, size)
}

// line returns the rest of the line, with its end.
func (c *tokenCounter) line() []byte {
	rest := c.src[c.at:]
	if end := bytes.IndexByte(rest, '\n'); end >= 0 {
		return rest[:end+1]
	}
	return rest
}

func (c *tokenCounter) inCode(inner *scope) {
	rest := c.src[c.at:]
	switch b := rest[0]; {
	case b == ' ' || b == '\t' || b == '\r':
		c.take(0, 1)
	case b == '#' || c.has("//"):
		c.take(1, len(c.line()))
	case c.has("/*"):
		if end := bytes.Index(rest[2:], []byte("*/")); end >= 0 {
			c.take(1, end+len("/**/"))
		} else { // Without an end it is no comment.
			c.take(len(rest), len(rest))
		}
	case b == '"':
		c.open = append(c.open, scope{quoted: true})
		c.take(2, 1) // The second token is its text.
	case c.has("<<"):
		opening := bytes.TrimPrefix(rest[2:], []byte("-"))
		marker := opening[:wordLength(opening)]
		after := bytes.TrimPrefix(opening[len(marker):], []byte("\r"))
		if len(marker) == 0 || !bytes.HasPrefix(after, []byte("\n")) {
			c.take(1, 1)
			return
		}
		c.open = append(c.open, scope{marker: marker})
		c.take(1, len(c.line()))
	case b == '{':
		inner.braces++
		c.take(1, 1)
	case b == '}' && inner.braces == 0 && len(c.open) > 1:
		c.leave(1)
	case b == '}':
		inner.braces--
		c.take(1, 1)
	default:
		c.take(1, max(1, wordLength(rest)))
	}
}

func (c *tokenCounter) inText(inner *scope) {
	beginsLine := c.src[c.at-1] == '\n'
	switch b := c.src[c.at]; {
	case !inner.quoted && beginsLine && bytes.Equal(bytes.TrimSpace(c.line()), inner.marker):
		c.leave(len(c.line()))
	case inner.quoted && b == '"':
		c.leave(1)
	case inner.quoted && b == '\\':
		c.take(0, 2)
	case b == '\n':
		c.take(1, 1)
	case b != '$' && b != '%':
		c.take(0, 1)
	case c.has("$${") || c.has("%%{"):
		c.take(2, 3)
	case c.has("${") || c.has("%{"):
		c.open = append(c.open, scope{})
		c.take(2, 2)
	default: // The lexer cuts a text before and after each $ and %.
		c.take(2, 1)
	}
}

// wordLength returns the length of the name or number at the start of src.
func wordLength(src []byte) (n int) {
	isNumber := len(src) > 0 && '0' <= src[0] && src[0] <= '9'
	for n < len(src) && WordByte(src[n]) && (src[n] != '-' || n > 0 && !isNumber) {
		n++
	}
	return n
}
