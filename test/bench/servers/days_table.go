package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
)

// rowsAtOnce is how many rows share the machine, unless one needs it alone. Three would saturate
// two cores, and delay the requests of all balancers.
const rowsAtOnce = 2

// playDays plays the rows behind this build, the previous release and the peers, in that order of
// all. It writes the table, and returns an error with the findings of the judge.
func playDays(w io.Writer, rows []scenario, all []balancer, seed uint64) error {
	lines, errs := make([]string, len(rows)), make([]error, len(rows))
	var running sync.WaitGroup
	places := make(chan struct{}, rowsAtOnce)
	for i, s := range rows {
		if s.alone || i > 0 && rows[i-1].alone {
			running.Wait()
		}
		places <- struct{}{}
		fmt.Fprintf(os.Stderr, "%d of %d: %s\n", i+1, len(rows), s.name)
		running.Go(func() {
			lines[i], errs[i] = playDay(s, all, seed)
			<-places
		})
	}
	running.Wait()
	fmt.Fprint(w, "# Real applications\n\nA request is slow if it takes 1 s longer than its work. Checks are in percent of what the interval asks for.\n\n|")
	for _, b := range all {
		fmt.Fprintf(w, " | %s", b.version)
	}
	fmt.Fprintf(w, " |\n|---|%s\n%s", strings.Repeat("---|", len(all)), strings.Join(lines, ""))
	return errors.Join(errs...)
}

func playDay(s scenario, all []balancer, seed uint64) (line string, err error) {
	results, errs := playAll(s, all, 1, seed)
	line = "| " + s.name + " |"
	var columns []counts
	for i, r := range results {
		switch {
		case errors.Is(errs[i], errors.ErrUnsupported):
			line += " |"
		case errs[i] != nil:
			return "", fmt.Errorf("%s: %s: %w", s.name, all[i].name, errs[i])
		default:
			columns = append(columns, r.counts(s))
			line += fmt.Sprintf(" %v |", r.counts(s))
		}
	}
	for _, finding := range judge(s.bounds, columns[0], columns[1], columns[2:]) {
		err = errors.Join(err, fmt.Errorf("%s: %s", s.name, finding))
	}
	return line + "\n", err
}
