package keepalived

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// Since 2.0, keepalived splits a command line into words itself, and starts no shell. So a URL or a
// password may have any sign. A line with the operators of a shell cannot work there, and so was
// written for an older version.

// command returns the words that run the command line of n, with a remark if they differ from
// those of keepalived 2.
func (r *reader) command(n node) []string {
	words, forShell := split(n.word(1))
	switch {
	case forShell:
		r.note(n, draft.Changed, draft.ShellLine.Why, draft.ShellLine.Way)
		return []string{"/bin/sh", "-c", forTheShell(n.word(1))}
	case expanded().MatchString(quoted().ReplaceAllString(n.word(1), "")):
		r.note(n, draft.Changed, "as with keepalived 2, no shell expands `*`, `~` or a variable in this line, splits it at `;` or redirects its output",
			"if the file is for keepalived 1, write the command as [\"/bin/sh\", \"-c\", LINE]")
	}
	if len(words) == 0 || !strings.HasPrefix(words[0], "/") { // keepalived searches PATH.
		return append([]string{"/usr/bin/env"}, words...)
	}
	return words
}

// checkCommand is command for `script` and `misc_path`, which take no user.
func (r *reader) checkCommand(n node) []string {
	if len(n.words) > 2 {
		r.note(n, draft.Changed, "keepalived ignores the words behind the first, because they are not in quotes; they are left out", "")
	}
	if line, background := inForeground(n.word(1)); background { // The check would always pass.
		r.note(n, draft.Changed, draft.ShellLine.Why, draft.ShellLine.Way)
		n.words = []string{n.word(0), line}
	}
	return r.command(n)
}

// inForeground returns a line for the shell without its final &, and reports whether it had one.
func inForeground(line string) (_ string, background bool) {
	line = strings.TrimSpace(line)
	if _, forShell := split(line); !forShell || strings.HasSuffix(line, `\&`) {
		return line, false
	}
	return strings.TrimRight(line, "& \t"), strings.HasSuffix(line, "&")
}

var (
	// operator matches the unquoted part of a word that only a shell understands.
	operator = draft.Pattern("^([0-9&]?[<>]|&&?$)|;$|&&|[|`]|[$][(]")

	// expanded matches what the shell of keepalived 1 has treated specially within a word.
	expanded = draft.Pattern(`[>*;]|[$][{A-Za-z_]|(^|\s)~`)
	quoted   = draft.Pattern(`\\.|'[^']*'|"(\\.|[^"\\])*"`)
	// quotedOrJoining also matches the & before a parameter of a URL, and the operators with that sign.
	quotedOrJoining = draft.Pattern(`\\.|'[^']*'|"(\\.|[^"\\])*"|\s?&&|\s?&>>?\s*[^\s;&|]+|[<>\s]&|&[\w%]`)

	escapes = map[rune]rune{'n': '\n', 't': '\t', 'r': '\r'}
)

// split returns the words of a command line, and reports whether it has the operators of a shell.
func split(line string) (words []string, forShell bool) {
	var word, bare strings.Builder // bare has a letter for each quoted or escaped character.
	quote, escaped := rune(0), false
	for _, c := range line + " " {
		switch {
		case escaped:
			if special, is := escapes[c]; is {
				c = special
			}
			word.WriteRune(c)
			escaped = false
		case c == '\\':
			escaped = true
			bare.WriteByte('x')
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(c)
		case c == '"' || c == '\'':
			quote = c
			bare.WriteByte('x')
		case c != ' ' && c != '\t':
			word.WriteRune(c)
			bare.WriteRune(c)
		case bare.Len() > 0:
			words, forShell = append(words, word.String()), forShell || operator().MatchString(bare.String())
			word.Reset()
			bare.Reset()
		}
	}
	return words, forShell
}

// forTheShell escapes each & within a word. The shell would run what comes before it in the
// background, and so a check would always pass. Debian's shell does that for &> too.
func forTheShell(line string) string {
	return quotedOrJoining().ReplaceAllStringFunc(line, func(part string) string {
		if file, both := strings.CutPrefix(strings.TrimSpace(part), "&>"); both {
			return " >" + file + " 2>&1"
		}
		if part[0] != '&' || part == "&&" {
			return part
		}
		return `\` + part
	})
}

// withArguments returns a command that passes further words on to its program.
func withArguments(command []string, line string, more ...string) []string {
	if _, forShell := split(line); forShell {
		line, background := inForeground(line)
		line = forTheShell(strings.TrimRight(line, "; \t")) + ` "$@"`
		if background {
			line += " &"
		}
		command = []string{"/bin/sh", "-c", line, "sh"}
	}
	return slices.Concat(command, more)
}
