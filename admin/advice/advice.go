// Package advice has the error that comes with the operator's next step. Packages that work for a
// command return it, and the command prints the step as a hint.
//
// It is not meant for other programs.
package advice

import (
	"errors"
	"fmt"
	"io/fs"
)

// Error is a failure with the next step.
type Error struct {
	What string
	Hint string // It may be empty.
}

func (e *Error) Error() string { return e.What }

// Errorf returns an Error with a formatted message.
func Errorf(hint, format string, args ...any) error {
	return &Error{What: fmt.Sprintf(format, args...), Hint: hint}
}

// Explain returns a failure on this host as an Error, with a hint if a permission was missing.
func Explain(err error) error {
	hint := ""
	if errors.Is(err, fs.ErrPermission) {
		hint = "run it as root: sudo skein ..."
	}
	return Errorf(hint, "%v", err)
}
