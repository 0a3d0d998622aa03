package draw

import (
	"fmt"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/fact"
)

const (
	// maxProblems bounds the list, unless the output is wide.
	maxProblems = 20
	// maxSubjectWidth bounds the first column. A longer subject gets a line of its own.
	maxSubjectWidth = 24
)

// DrawProblems writes the health status with its headline, and the list of problems.
func (c *Drawer) DrawProblems(s *document.Status, p term.Painter, wide bool) {
	all := s.Problems
	word, tone, headline := "OK:", term.Good, problems.Headline(all)
	switch {
	case s.Verdict == document.Degraded:
		word, tone = "DEGRADED:", term.Warn
	case s.Verdict == document.Down:
		word, tone = "DOWN:", term.Bad
	case s.NoFileRuns():
		headline = "clients are served, but no host's file has the running configuration"
	case len(all) > 0:
		headline = "clients are served; " + term.Count(len(all), "warning")
	default:
		headline = "everything runs as configured"
	}
	c.drawHanging(p.Paint(tone, word)+" ", len(word)+1, headline)
	if len(all) == 0 {
		return
	}
	fmt.Fprintln(c.Out)
	c.DrawProblemList(all, p, wide)
}

// DrawProblemList writes problems with their next steps.
func (c *Drawer) DrawProblemList(all []document.Problem, p term.Painter, wide bool) {
	shown, width := all, 0
	if !wide {
		shown = all[:min(len(all), maxProblems)]
	}
	for _, one := range shown {
		if subject := problems.DisplaySubject(&one); len(subject) <= maxSubjectWidth {
			width = max(width, len(subject))
		}
	}
	for i := range shown {
		c.drawProblem(&shown[i], p, width)
	}
	if more := len(all) - len(shown); more > 0 {
		fmt.Fprintf(c.Out, "and %d more: `skein status -o wide` lists all\n", more)
	}
}

func (c *Drawer) drawProblem(one *document.Problem, p term.Painter, width int) {
	tone := term.Warn
	if problems.Impact(one) > fact.NoReserve {
		tone = term.Bad
	}
	subject, indent := term.Clean(problems.DisplaySubject(one)), strings.Repeat(" ", width+2)
	lead := indent
	if len(subject) <= width {
		lead = p.Paint(tone, subject) + indent[len(subject):]
	} else {
		for _, line := range term.Wrap(subject, c.OutWidth()) {
			fmt.Fprintln(c.Out, p.Paint(tone, line))
		}
	}
	c.drawHanging(lead, len(indent), one.Text())
	if one.Hint != "" {
		c.drawHanging(indent+"-> ", len(indent)+3, one.Hint)
	}
}

// drawHanging writes a text after a lead of the given width, and indents its further lines.
func (c *Drawer) drawHanging(lead string, width int, text string) {
	room := 0
	if w := c.OutWidth(); w > 0 {
		room = max(w-width, 20)
	}
	for _, line := range term.Wrap(term.Clean(c.Display(text)), room) {
		fmt.Fprintln(c.Out, lead+line)
		lead = strings.Repeat(" ", width)
	}
}
