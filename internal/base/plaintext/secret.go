package plaintext

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/base/password"
)

// Secret returns the value in a secret's file, without the line end and the blank lines after it.
// Spaces in its last line stay, because a password may end with one. Errors never show the value.
//
// A value that is not UTF-8 is refused. A password file loses only its bad lines. To refuse it
// would keep the previous file in force, with the users that were removed.
func Secret(file []byte) (value []byte, dropped []DroppedLine, err error) {
	text := UTF8(file)
	end := len(bytes.TrimRight(text, " \t\r\n"))
	if spaces := bytes.IndexAny(text[end:], "\r\n"); spaces >= 0 {
		text = text[:end+spaces]
	}
	lines := strings.Split(string(text), "\n")
	if slices.ContainsFunc(strings.FieldsFunc(string(text), isLineEnd), isLogin) {
		return passwordFile(lines)
	}
	for i, line := range lines {
		// PEM may have carriage returns as its line ends.
		if err := CheckLine(line, -1); errors.Is(err, ErrNotUTF8) {
			return nil, nil, fmt.Errorf("line %d %w", i+1, err)
		}
	}
	return text, nil, nil
}

// DroppedLine is a line of a password file that Secret has left out.
type DroppedLine struct {
	Number int
	Cause  error
}

// Warning returns what has happened to the line, and what to do about it.
func (l DroppedLine) Warning() (summary, hint string) {
	cause, hint, _ := strings.Cut(l.Cause.Error(), "; ")
	return fmt.Sprintf("line %d %s, so its user cannot log in", l.Number, cause), hint
}

func isLineEnd(r rune) bool { return r == '\n' || r == '\r' }

// isLogin reports whether a line has a name and a hash, as htpasswd writes them.
func isLogin(line string) bool {
	line, _, _ = strings.Cut(line, "#")
	_, hash, _ := strings.Cut(strings.TrimSpace(line), ":")
	return password.Check(hash) == nil
}

func passwordFile(lines []string) (value []byte, dropped []DroppedLine, err error) {
	for i, line := range lines {
		switch err := CheckLine(line, strings.IndexByte(line, '#')); {
		case errors.Is(err, ErrBareReturn) && len(lines) == 1: // All its users are in this line.
			return nil, nil, fmt.Errorf("line %d %w", i+1, err)
		case err != nil:
			lines[i] = "# not UTF-8" // A file that loses its only user must not be empty.
			dropped = append(dropped, DroppedLine{i + 1, err})
		default:
			lines[i] = Comment(line)
		}
	}
	return []byte(strings.Join(lines, "\n")), dropped, nil
}
