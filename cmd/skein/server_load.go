package main

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// classColumns chooses the classes of status that a table shows: all with -o wide, and otherwise 5xx
// if there is any such response.
type classColumns []int

func newClassColumns(wide, any5xx bool) classColumns {
	switch {
	case wide:
		return classColumns{2, 3, 4, 5}
	case any5xx:
		return classColumns{5}
	}
	return nil
}

func (cc classColumns) heads(suffix string) []string {
	return term.Names(cc, func(class int) string { return fmt.Sprintf("%dXX%s", class, suffix) })
}

func (cc classColumns) cells(c document.StatusClasses, format func(float64) string) (cells []any) {
	for _, class := range cc {
		n := []float64{c.Status2xx, c.Status3xx, c.Status4xx, c.Status5xx}[class-2]
		one := term.Cell{Text: format(n)}
		if class == 5 && n > 0 {
			one.Tone = term.Warn
		}
		cells = append(cells, one)
	}
	return cells
}

func total(n float64) string { return strconv.FormatFloat(n, 'f', 0, 64) }

func anyWaiting(servers []document.ServerStatus) bool {
	return slices.ContainsFunc(servers, func(s document.ServerStatus) bool { return s.Waiting > 0 })
}

// limitCells are a server's max_connections, and the clients that wait for its backend.
func limitCells(limit int, waiting int64) []any {
	queue := term.Cell{Text: strconv.FormatInt(waiting, 10)}
	if waiting > 0 {
		queue.Tone = term.Warn
	}
	if limit == 0 {
		return []any{"", queue}
	}
	return []any{strconv.Itoa(limit), queue}
}
