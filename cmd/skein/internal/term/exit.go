package term

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/redact"
)

// Exit codes, the same for every verb.
const (
	ExitOK          = 0
	ExitFailed      = 1
	ExitDifference  = 2 // a difference was found, or something is degraded
	ExitUsage       = 3
	ExitUnreachable = 4 // no agent, or access denied
	ExitNoQuorum    = 5 // no quorum, or somebody else was faster
)

// Error is like advice.Error, with an exit code of its own.
type Error struct {
	Code int
	What string
	Hint string

	Diagnostics []document.Diagnostic // for `-o json`; otherwise they have been printed
}

func (r *Error) Error() string { return r.What }

// Usagef returns the error for a wrong command line.
func Usagef(hint, format string, args ...any) error {
	return &Error{Code: ExitUsage, Hint: hint, What: fmt.Sprintf(format, args...)}
}

// Silent ends the command with a code when all has been said already.
type Silent int

func (s Silent) Error() string { return fmt.Sprintf("exit code %d", int(s)) }

// failure is an error as `-o json` prints it: the API's form, with the exit code.
type failure struct {
	document.Error
	ExitCode int `json:"exit_code"`
}

// codes are those of errors that the command has found itself, by exit code.
var codes = map[int]document.Code{
	ExitFailed: "failed", ExitDifference: "incomplete", ExitUsage: "usage", ExitUnreachable: "unreachable", ExitNoQuorum: document.CodeStaleRevision,
}

// Finish prints err, once, and returns the exit code that belongs to it. It is the only place where
// one is chosen from an error.
func (c *Terminal) Finish(err error, unreachableHint func(*client.Unreachable) string) int {
	var (
		said   Silent
		ref    *Error
		answer *document.Error
		gone   *client.Unreachable
	)
	if err == nil {
		return ExitOK
	}
	f := failure{document.Error{Message: err.Error()}, ExitFailed}
	if advised, ok := errors.AsType[*advice.Error](err); ok {
		ref = &Error{Code: ExitFailed, What: advised.What, Hint: advised.Hint}
	}
	switch {
	case errors.As(err, &said):
		return int(said)
	case ref != nil || errors.As(err, &ref):
		if errors.As(err, &gone) { // The client could not be made.
			f.Message = ref.What
		}
		f.Hint, f.Diagnostics, f.ExitCode = ref.Hint, ref.Diagnostics, ref.Code
	case errors.As(err, &answer):
		f.Error = *answer
		f.Message = c.Display(err.Error())
		switch answer.Code {
		case document.CodeBadRequest:
			f.ExitCode = ExitUsage
		case document.CodeDenied:
			f.ExitCode = ExitUnreachable
		case document.CodeNoQuorum, document.CodeStaleRevision, document.CodeUnknownOutcome:
			f.ExitCode = ExitNoQuorum
		}
	case errors.Is(err, context.Canceled):
		f.Message = "interrupted"
	case errors.As(err, &gone):
		f.Hint, f.ExitCode = unreachableHint(gone), ExitUnreachable
	}
	c.printFailure(f)
	return f.ExitCode
}

// Complain prints an error of a command that goes on, or ends with exitDifference.
func (c *Terminal) Complain(what, hint string) {
	c.printFailure(failure{document.Error{Message: what, Hint: hint}, ExitDifference})
}

// printFailure prints one error and what to do about it. With `-o json` it is one line of JSON.
func (c *Terminal) printFailure(f failure) {
	f.Message, f.Hint = redact.Text(f.Message), redact.Text(f.Hint)
	if c.Output == "json" {
		f.Code = cmp.Or(f.Code, codes[f.ExitCode])
		enc := json.NewEncoder(c.ErrOut)
		enc.SetEscapeHTML(false)
		_ = enc.Encode(f) // There is nowhere else to report an error.
		return
	}
	c.PrintDiagnostics(f.Diagnostics)
	p := Painter(c.Color(c.ErrTTY))
	fmt.Fprintf(c.ErrOut, "%s %s\n", p.Paint(Bad, "error:"), f.Message)
	if f.Hint != "" {
		fmt.Fprintf(c.ErrOut, " %s %s\n", p.Paint(Dim, "hint:"), f.Hint)
	}
}
