package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/verify"
)

// verifiedDoc is the comparison with one program, in `import --verify -o json`.
type verifiedDoc struct {
	Program     string          `json:"program"`
	Probes      int             `json:"probes"`
	Differences []differenceDoc `json:"differences"`
	Known       []differenceDoc `json:"known"` // The report names these, so they fail nothing.
	Allowed     []allowedDoc    `json:"allowed"`
	Omitted     []importNote    `json:"omitted"`

	Drills   int          `json:"drills"` // So many sequences of failing servers were compared.
	Failures []failureDoc `json:"failures"`
	Never    string       `json:"never_compared"`

	Inconclusive bool `json:"inconclusive"` // The original has refused every request.
}

// allowedDoc is a row of the manual's table of differences that has occurred.
type allowedDoc struct {
	Code    string `json:"code"`
	Request string `json:"request"`
}

// failureDoc is a difference in a backend whose servers fail.
type failureDoc struct {
	File     string `json:"file"`
	Line     int    `json:"line"`
	Backend  string `json:"backend"`
	After    string `json:"after,omitempty"`
	Subject  string `json:"subject"`
	Original string `json:"original"`
	Skein    string `json:"skein"`
}

// neverCompared is what no comparison with a program covers.
var neverCompared = map[importer.Program]string{
	importer.HAProxy: "the times and counts of checks, the commands of database checks, statistics, metrics, the socket, weights, TCP logs, times and sizes in logs, certificates, the addresses and DNS names of servers, the destination in a PROXY header, HTTP/2, and clients that wait for a greeting",
	importer.Nginx:   "weights and balancing methods, the exact times and counts of failures, certificates, the addresses and DNS names of servers, times and sizes in logs, brotli, zstd, your own `types`, and HTTP/2",

	importer.Keepalived: "addresses, priorities, the times of scripts and failovers, virtual servers and their checks",
}

// installedOriginal returns a program of the import that --verify could run on this host, or "".
func installedOriginal(res *importer.Result) importer.Program {
	for _, p := range slices.Sorted(maps.Values(res.Programs)) {
		if _, err := verify.Installed(p); err == nil && p != importer.Keepalived {
			return p
		}
	}
	return ""
}

func (doc verifiedDoc) passed() bool {
	return len(doc.Differences)+len(doc.Failures) == 0 && !doc.Inconclusive
}

type differenceDoc struct {
	Request  string `json:"request"`
	Original string `json:"original"`
	Skein    string `json:"skein"`
	Opened   bool   `json:"opened"` // The original refuses the request, and skein does not.

	kind string
}

func requestWithCause(d verify.Difference) string {
	switch {
	case d.ServersDown:
		return d.Probe.Line + " (while the servers are down)"
	case d.Cause != "":
		return d.Probe.Line + " (" + d.Cause + ")"
	}
	return d.Probe.Line
}

// verifyImport compares each program among the files with its import.
func (c *Commands) verifyImport(ctx context.Context, files []importer.File, opts importer.Options, res *importer.Result) (all []verifiedDoc, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	programs := slices.Compact(slices.Sorted(maps.Values(res.Programs)))
	var unread []draft.Note
	if _, err := verify.Installed(importer.Keepalived); err != nil && len(programs) > 1 {
		// The balancer is still worth a comparison.
		programs = slices.DeleteFunc(programs, func(p importer.Program) bool { return p == importer.Keepalived })
		for _, f := range files {
			if res.Programs[f.Name] == importer.Keepalived {
				unread = append(unread, draft.Note{Place: draft.Place{File: f.Name, Line: 1}, What: "the whole file, because keepalived is not installed"})
			}
		}
	}
	for _, p := range programs {
		if _, err := verify.Installed(p); err != nil {
			return all, advice.Errorf("install it, or run the command on a host that has it", "cannot verify: %v", err)
		}
		var r *verify.Report
		if p == importer.Keepalived {
			r, err = verify.Scripts(ctx, files, opts, res)
		} else {
			r, err = verify.Files(ctx, p, files, opts, self, func(step string) {
				if !c.Machine() {
					_, _ = fmt.Fprintf(c.ErrOut, "verify: %s\n", step)
				}
			})
		}
		switch {
		case err == nil:
		case errors.Is(ctx.Err(), context.DeadlineExceeded):
			err = advice.Errorf("--verify-timeout gives it more time", "cannot verify: the comparison timed out")
		case ctx.Err() != nil:
			err = advice.Errorf("", "cannot verify: the comparison was interrupted")
		default:
			err = advice.Errorf("the files were still converted", "cannot verify: %v", err)
		}
		if r == nil {
			return all, err
		}
		doc := verifiedDoc{Program: string(p), Probes: r.Probes, Differences: []differenceDoc{}, Known: []differenceDoc{}, Omitted: []importNote{},
			Drills: r.Drills, Failures: []failureDoc{}, Allowed: []allowedDoc{}, Never: neverCompared[p], Inconclusive: r.Inconclusive}
		for _, f := range r.Findings {
			doc.Failures = append(doc.Failures, failureDoc{f.File, f.Line, f.Backend, f.After, f.Subject, f.Original, f.Import})
		}
		r.Omitted, unread = append(r.Omitted, unread...), nil
		for _, k := range r.Allowed {
			doc.Allowed = append(doc.Allowed, allowedDoc{string(k.Code), k.Request})
		}
		for _, s := range r.Settings {
			subject := fmt.Sprintf("%s:%d: %s", s.File, s.Line, s.Subject)
			doc.Differences = append(doc.Differences, differenceDoc{Request: subject, Original: s.Original, Skein: s.Import, kind: subject})
		}
		for _, port := range r.Closed {
			request := fmt.Sprint("a connection to port ", port)
			doc.Differences = append(doc.Differences,
				differenceDoc{Request: request, Original: "accepted", Skein: "refused: its frontend was left out", kind: request})
		}
		for _, d := range r.Differences {
			doc.Differences = append(doc.Differences,
				differenceDoc{requestWithCause(d), d.Original, d.Import, d.Opened, d.Kind()})
		}
		for _, d := range r.Logs {
			const none = "no such line"
			request := "a line of the log " + d.Log
			doc.Differences = append(doc.Differences,
				differenceDoc{Request: request, Original: cmp.Or(d.Original, none), Skein: cmp.Or(d.Import, none), kind: request})
		}
		for _, d := range r.Known {
			doc.Known = append(doc.Known, differenceDoc{Request: requestWithCause(d), Original: d.Original, Skein: d.Import})
		}
		for _, n := range r.Omitted {
			doc.Omitted = append(doc.Omitted, importNote{Kind: "omitted", File: n.File, Line: n.Line,
				What: n.What, Why: "it is not part of the comparison"})
		}
		all = append(all, doc)
		if err != nil {
			return all, err
		}
	}
	return all, nil
}

// draw prints the shortest request of each kind.
func (doc verifiedDoc) draw(w io.Writer, p term.Painter) {
	const maxShown = 20
	fmt.Fprintln(w)
	for _, n := range doc.Omitted {
		fmt.Fprintf(w, "%s %s:%d: %s\n", p.Paint(term.Dim, n.Kind), term.Clean(n.File), n.Line, term.Clean(draw.Shorten(n.What)))
	}
	for _, d := range doc.Known {
		d.draw(w, p.Paint(term.Dim, "known  "), doc.Program)
	}
	opened, shown := 0, map[string]bool{}
	for _, d := range doc.Differences {
		word := p.Paint(term.Warn, "differs")
		if d.Opened {
			word, opened = p.Paint(term.Bad, "opened "), opened+1
		}
		if !shown[d.kind] && len(shown) < maxShown {
			shown[d.kind] = true
			d.draw(w, word, doc.Program)
		}
	}
	if more := len(doc.Differences) - len(shown); more > 0 {
		fmt.Fprintf(w, "and %d more: -o json lists all\n", more)
	}
	for _, f := range doc.Failures {
		after := ""
		if f.After != "" {
			after = "after " + f.After + ": "
		}
		fmt.Fprintf(w, "%s %s:%d: %s: %s\n        %-8s %s\n        skein:   %s\n", p.Paint(term.Warn, "differs"),
			term.Clean(f.File), f.Line, term.Clean(f.Backend), term.Clean(after+f.Subject), doc.Program+":", term.Clean(f.Original), term.Clean(f.Skein))
	}
	fmt.Fprintf(w, "not compared: %s\n", doc.Never)
	if len(doc.Allowed) > 0 {
		fmt.Fprintf(w, "allowed: %s from the table in docs/reference/importing.md (-o json lists them)\n", term.Count(len(doc.Allowed), "difference"))
	}
	if doc.Program == string(importer.Keepalived) {
		fmt.Fprintf(w, "%s of keepalived and skein: %s\n", term.Count(doc.Probes, "program run"), term.Count(len(doc.Differences), "difference"))
		return
	}
	if doc.Drills > 0 {
		fmt.Fprintf(w, "%s of failing servers: %s\n", term.Count(doc.Drills, "sequence"), term.Count(len(doc.Failures), "difference"))
	}
	fmt.Fprintf(w, "%d requests to %s and skein: %d opened, %d with other differences\n",
		doc.Probes, doc.Program, opened, len(doc.Differences)-opened)
	if doc.Inconclusive {
		fmt.Fprintf(w, "%s: %s has refused all of them, so compare requests of your own clients\n",
			p.Paint(term.Warn, "not verified"), doc.Program)
	}
}

// draw leaves out the headers that both answers have.
func (d differenceDoc) draw(w io.Writer, label, program string) {
	own := func(answer, other string) string {
		others := headersApart(other)
		return term.Clean(strings.Join(slices.DeleteFunc(headersApart(answer), func(part string) bool {
			return headerStart.MatchString(part) && !strings.HasPrefix(part, " X-Server=") && slices.Contains(others, part)
		}), ""))
	}
	fmt.Fprintf(w, "%s %s\n        %-8s %s\n        skein:   %s\n",
		label, term.Clean(d.Request), program+":", own(d.Original, d.Skein), own(d.Skein, d.Original))
}

var headerStart = regexp.MustCompile(` [A-Z][\w-]*=`)

// headersApart splits an answer before each header.
func headersApart(answer string) []string {
	return strings.Split(headerStart.ReplaceAllString(answer, "\x00$0"), "\x00")
}
