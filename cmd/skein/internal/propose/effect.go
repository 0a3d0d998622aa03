package propose

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// mostEffects bounds the groups that are drawn. JSON has them all.
const mostEffects = 12

// DrawEffect draws what a change would do to requests.
func DrawEffect(w io.Writer, p term.Painter, e *document.Effect) {
	if e != nil {
		drawSample(w, p, e)
		drawFindings(w, p, e)
	}
}

// withoutHarmlessFindings returns what the log of a script gets of e, which may be nil.
func withoutHarmlessFindings(e *document.Effect) *document.Effect {
	if e != nil {
		e = new(*e)
		e.Findings = slices.DeleteFunc(slices.Clone(e.Findings), func(f document.EffectFinding) bool { return !f.Kind.Harmful() })
	}
	return e
}

// drawFindings draws the findings that the sample has not shown already.
func drawFindings(w io.Writer, p term.Painter, e *document.Effect) {
	all := slices.DeleteFunc(slices.Clone(e.Findings), func(f document.EffectFinding) bool {
		return slices.ContainsFunc(e.Groups, func(g document.EffectGroup) bool {
			closes := f.Kind == document.EffectClosed && (g.Kind == document.EffectRefused || g.Kind == document.EffectBlocked)
			return g.Cause == f.Cause && (closes || g.What == f.What)
		})
	})
	if len(all) > 0 {
		fmt.Fprintln(w, "Of the requests that clients could send:")
	}
	for _, f := range all[:min(len(all), mostEffects)] {
		tone, name := term.Warn, f.Name
		if f.Kind.Harmful() {
			tone, name = term.Bad, name+" (harmful)"
		}
		fmt.Fprintf(w, "  %s  %s\n", term.Clean(name), p.Paint(tone, term.Clean(f.What)))
		if f.Example != nil {
			fmt.Fprintf(w, "      %s\n", term.Clean(f.Example.String()))
		}
		fmt.Fprintf(w, "      %s\n", term.Clean(f.Cause))
	}
	if more := len(all) - mostEffects; more > 0 {
		fmt.Fprintf(w, "  and %d more findings, which -o json lists\n", more)
	}
}

// drawSample draws what a change would do to recent traffic. It draws nothing if none was seen.
func drawSample(w io.Writer, p term.Painter, e *document.Effect) {
	if e.Sampled == 0 && e.Missing == nil {
		return
	}
	var seen []string
	if e.Requests > 0 || e.Connections == 0 {
		seen = append(seen, counted(e.Requests, "request"))
	}
	if e.Connections > 0 {
		seen = append(seen, counted(e.Connections, "connection"))
	}
	fmt.Fprintf(w, "Of %s in the last %s (%s sampled)", strings.Join(seen, " and "), roughly(e.Seconds), Thousands(int64(e.Sampled)))
	if len(e.Groups) == 0 {
		fmt.Fprintln(w, ", none would be routed differently")
	} else {
		fmt.Fprintln(w, ":")
	}
	for _, g := range e.Groups[:min(len(e.Groups), mostEffects)] {
		total, tone := e.Requests, term.Warn
		if g.Connections {
			total = e.Connections
		}
		if g.Kind.Harmful() {
			tone = term.Bad
		}
		if g.Unless != "" {
			g.What += ", unless " + g.Unless
		}
		if g.Name != "" {
			g.Name += " (harmful)"
		}
		share := ""
		if percent := 100 * g.Count / max(total, 1); percent > 0 {
			share = fmt.Sprintf("(%d %%)", percent)
		}
		fmt.Fprintf(w, "  %9s %-7s  %s\n", Thousands(g.Count), share, p.Paint(tone, term.Clean(g.What)))
		for _, line := range []string{strings.Join(g.Examples, ", "), g.Cause, g.Name} {
			if line != "" {
				fmt.Fprintf(w, "%21s%s\n", "", term.Clean(line))
			}
		}
	}
	if more := len(e.Groups) - mostEffects; more > 0 {
		fmt.Fprintf(w, "  and %d more groups, which -o json lists\n", more)
	}
	if e.Missing != nil {
		fmt.Fprintf(w, "  unknown: the traffic of %s, which sent no sample\n", term.List(e.Missing))
	}
}

// Thousands returns n with a comma before each three digits.
func Thousands(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// roughly returns a time in whole seconds, or from two minutes on in whole minutes.
func roughly(s float64) string {
	if d := draw.Seconds(s); d >= 2*time.Minute {
		return term.Count(int(d.Round(time.Minute).Minutes()), "minute")
	}
	return term.Count(int(s)+1, "second")
}

// counted is term.Count with separators of thousands.
func counted(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return Thousands(n) + " " + noun
}
