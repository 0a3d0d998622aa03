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
// A value that is not UTF-8 is refused. A password file loses only those lines, whose numbers are
// in dropped. To refuse it would keep the previous file in force, with the users that were removed.
func Secret(file []byte) (value []byte, dropped []int, err error) {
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

// DroppedLine is the warning for a line that Secret has dropped.
func DroppedLine(number int) string {
	return fmt.Sprintf("line %d is not UTF-8, so its user cannot log in", number)
}

func isLineEnd(r rune) bool { return r == '\n' || r == '\r' }

// isLogin reports whether a line has a name and a hash, as htpasswd writes them.
func isLogin(line string) bool {
	line, _, _ = strings.Cut(line, "#")
	_, hash, _ := strings.Cut(strings.TrimSpace(line), ":")
	return password.Check(hash) == nil
}

func passwordFile(lines []string) (value []byte, dropped []int, err error) {
	for i, line := range lines {
		switch err := CheckLine(line, strings.IndexByte(line, '#')); {
		case errors.Is(err, ErrNotUTF8):
			lines[i] = "# not UTF-8" // A file that loses its only user must not be empty.
			dropped = append(dropped, i+1)
		case err != nil:
			return nil, nil, fmt.Errorf("line %d %w", i+1, err)
		default:
			lines[i] = Comment(line)
		}
	}
	return []byte(strings.Join(lines, "\n")), dropped, nil
}
