// Package term is how commands talk to people and to scripts: tables, output formats, questions,
// errors and exit codes. It sends no request, and decides nothing about the cluster.
package term

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/skeinlb/skein/admin/advice"
)

// Terminal has the streams of one command. All output passes through it, so a test sees what a
// person would.
type Terminal struct {
	In          io.Reader
	Out, ErrOut io.Writer
	Env         func(string) string

	InTTY          bool // A person can be asked.
	OutTTY, ErrTTY bool
	OutWidth       func() int // in columns; 0: unlimited

	Output string // the value of -o

	// Relabel replaces the names in a text by what people call those things. It may be nil.
	Relabel func(text string) string
}

// Display returns a text of the agent as it is printed for people.
func (c *Terminal) Display(text string) string {
	if c.Relabel == nil {
		return text
	}
	return c.Relabel(text)
}

// Notef prints a line to standard error, which leaves standard output to the result.
func (c *Terminal) Notef(format string, args ...any) { fmt.Fprintf(c.ErrOut, format+"\n", args...) }

// Color says whether output may be coloured. Colour never says what a word does not say too.
func (c *Terminal) Color(tty bool) bool {
	return tty && c.Env("NO_COLOR") == "" && c.Env("TERM") != "dumb"
}

// Confirm asks whether to go on, after the caller has shown the effect.
func (c *Terminal) Confirm(ctx context.Context, question string) error {
	answer, err := c.Ask(ctx, question+" [y/N] ")
	if err != nil {
		return err
	}
	if a := strings.ToLower(answer); a == "y" || a == "yes" {
		return nil
	}
	return advice.Errorf("", "nothing was changed")
}

// Ask prints a question and returns the line that is typed. Where nobody can be asked it refuses.
func (c *Terminal) Ask(ctx context.Context, question string) (string, error) {
	if !c.InTTY {
		return "", advice.Errorf("add --yes to confirm", "this needs a confirmation, and there is no terminal to ask for it")
	}
	fmt.Fprint(c.ErrOut, question)
	answer := make(chan string, 1)
	go func() { // ends with the line, or with the process: a read from a terminal cannot be interrupted
		line, _ := bufio.NewReader(c.In).ReadString('\n')
		answer <- strings.TrimSpace(line)
	}()
	select {
	case line := <-answer:
		return line, nil
	case <-ctx.Done():
		fmt.Fprintln(c.ErrOut)
		return "", advice.Errorf("", "interrupted; nothing was changed")
	}
}
