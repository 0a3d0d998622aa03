package record

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/testkit/golden"
)

// Versions 0.5.0 and 0.6.0 have each stored 15 requests of one client, of 20 ms each, and an
// incident. The files have dimensions, classes and buckets by number, so a new order of those would
// falsify them.
func TestTheRecordOfAReleasedVersionIsReadWhole(t *testing.T) {
	for _, commit := range []string{"a8e5970d", "6dd50803"} {
		golden.File(t, "testdata/"+commit+".txt", describeRecord(t, "testdata/"+commit))
	}
}

func describeRecord(t *testing.T, stored string) string {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(stored)))
	s := New(dir)
	var got strings.Builder
	for by := range outcome.NumDimensions {
		_, answer := ask(t, s, by, 0, day)
		for _, key := range answer.Table.Ranked((*outcome.Row).Attempts) {
			row := answer.Table[key]
			fmt.Fprintf(&got, "%v %q:", by, key)
			for class, n := range row.Counts {
				fmt.Fprintf(&got, " %d %v,", n, outcome.Class(class))
			}
			median := row.Times.Quantile(0.5).Milliseconds()
			fmt.Fprintf(&got, " %d client, %d ms\n", row.Clients.Count(), median)
		}
	}
	incidents, err := s.Incidents()
	must(t, err)
	for _, in := range incidents {
		fmt.Fprintln(&got, in.ID(), in.Where(), in.Began, in.Last, in.Affected, in.Attempts)
		var notes []string
		for _, n := range in.Notes {
			notes = append(notes, fmt.Sprintf("{%v %s %s%s}", n.At, n.Kind, n.What, n.About))
		}
		fmt.Fprintln(&got, in.Causes, in.Servers, in.Paths, in.Surges, notes)
		fmt.Fprintln(&got, in.Errors, in.Statuses, in.Methods, in.Addresses)
	}
	for _, gap := range s.Gaps() {
		fmt.Fprintln(&got, gap)
	}
	return got.String()
}
