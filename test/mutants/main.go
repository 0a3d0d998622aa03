// Command mutants measures whether tests catch bugs. It puts one-line bugs into the lines that have
// changed since a commit, one at a time, and runs the tests of that package and its parents. The
// bugs reach the compiler through `go test -overlay`, so the working tree never changes.
//
// Gremlins tries every mutant, which takes hours in a module of this size. This command tries a
// sample, and the same seed gives the same sample.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"syscall"
)

type options struct {
	base  string
	paths []string // If there are any, only files below them are mutated.
	count int
	seed  uint64
}

func main() {
	var o options
	flag.StringVar(&o.base, "base", "HEAD", "mutate the lines that differ from this `commit`; with \"none\", all lines")
	flag.IntVar(&o.count, "n", 20, "size of the sample")
	flag.Uint64Var(&o.seed, "seed", 1, "selects the sample")
	flag.Parse()
	o.paths = flag.Args()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

// run prints the result of each mutant. A survivor is no error, because some mutants behave exactly
// as the original does.
func run(ctx context.Context, o options, out io.Writer) error {
	if o.count < 1 {
		return errors.New("the size of the sample must be at least 1")
	}
	all, err := candidates(o.base, o.paths)
	if err != nil {
		return err
	}
	if len(all) == 0 {
		return fmt.Errorf("no line that can be mutated has changed since %s; name an older commit, as in `make mutants BASE=HEAD~5`", o.base)
	}
	rand.New(rand.NewPCG(o.seed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	r, err := newRunner()
	if err != nil {
		return err
	}
	defer r.close()
	counts := map[result]int{}
	for _, m := range all {
		got, by, err := r.try(ctx, m)
		if err != nil {
			return err
		}
		if got == invalid {
			continue
		}
		counts[got]++
		fmt.Fprintf(out, "%-8s  %v\n", got, m)
		if got == caught {
			_, _ = fmt.Fprintf(out, "          by %s\n", by)
		}
		if counts[caught]+counts[survived] == o.count {
			break
		}
	}
	fmt.Fprintf(out, "%d caught, %d survived (seed %d, %d candidates)\n", counts[caught], counts[survived], o.seed, len(all))
	return nil
}
