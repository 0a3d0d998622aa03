package host

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/config"
)

// Ready returns why a program could not run now, or nil.
func Ready(p config.Program) error {
	if parent := privsep.Parent(); parent != nil {
		_, err := parent.Ask(privsep.Request{Op: privsep.OpReady, Name: Digest(p)})
		return err
	}
	as, err := identityOf(p)
	if err != nil {
		return err
	}
	if err := Trusted(p.Command[0], as.uid); err != nil {
		return err
	}
	return checkInterpreter(p.Command[0])
}

// UnreadyProgram is a block of node.hcl whose program could not run.
type UnreadyProgram struct {
	Block, Name string // Block is "hook", "check" or "script".
	Pos         config.Pos
	Err         error
}

// Unready returns the programs of n that could not run now.
func Unready(n *config.Node) (all []UnreadyProgram) {
	check := func(block, name string, pos config.Pos, p config.Program) {
		if err := Ready(p); err != nil {
			all = append(all, UnreadyProgram{block, name, pos, err})
		}
	}
	for _, h := range n.Hooks {
		for _, p := range h.Programs() {
			check("hook", h.Name, h.Pos, p)
		}
	}
	for _, c := range n.Checks {
		if len(c.Command) > 0 {
			check("check", c.Name, c.Pos, c.Program)
		}
	}
	for _, s := range n.Scripts {
		check("script", s.Name, s.Pos, s.Program)
	}
	return all
}

// shebangBytes is how much of a file Linux reads to find its interpreter (BINPRM_BUF_SIZE).
const shebangBytes = 256

// checkInterpreter returns an error if the first line of a script names no interpreter that can
// start. The kernel reports that as if the script itself were missing. A file that cannot be read
// passes, because it may still be run.
func checkInterpreter(path string) error {
	line, readable := firstLine(path)
	if strings.HasPrefix(line, "\uFEFF#!") {
		return fmt.Errorf("%s begins with a byte-order mark: save it without one", path)
	}
	words := shebang(line)
	if len(words) == 0 {
		// A shell runs such a text by itself, so it works when the operator tries it.
		if isBinary := strings.HasPrefix(line, "\x7fELF") || strings.ContainsRune(line, 0); readable && !isBinary {
			return errNoProgram(path)
		}
		return nil
	}
	// A carriage return after an option does no harm to some interpreters, such as Perl.
	name := words[0]
	if filepath.Base(name) == "env" && len(words) == 2 {
		name = words[1]
	}
	if strings.HasSuffix(name, "\r") {
		return fmt.Errorf("%s has Windows line endings: convert them to Unix", path)
	}
	// Programs run in the root directory, so a relative name begins there.
	if _, err := os.Stat("/" + words[0]); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s needs the interpreter %q, which is not installed", path, words[0])
	}
	return nil
}

// Interpreter returns the interpreter that a script names, or "".
func Interpreter(path string) string {
	line, _ := firstLine(path)
	if words := shebang(line); len(words) > 0 {
		return words[0]
	}
	return ""
}

func errNoProgram(path string) error {
	return fmt.Errorf("%s is not a program for this host: a script must begin with a line such as #!/bin/sh", path)
}

func firstLine(path string) (line string, readable bool) {
	f, err := os.Open(path)
	if err != nil {
		return "", false
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, shebangBytes))
	line, _, _ = strings.Cut(string(head), "\n")
	return line, err == nil
}

// shebang returns the words after "#!".
func shebang(line string) []string {
	line, isScript := strings.CutPrefix(line, "#!")
	if !isScript {
		return nil
	}
	return strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' || r == 0 })
}
