// Package growth grows each construct of skein's language, and of those that it imports. Each text
// must end in a result or a refusal, at a cost that grows no faster than the text.
package growth

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/internal/testkit/need"
)

var (
	seed  = flag.Uint64("seed", 1, "draws the constructs, and the words that differ between their copies")
	drawn = flag.Int("constructs", 20, "how many constructs are grown; 0: all")
)

const (
	small     = 100
	mostRatio = 15 // Ten times the input may allocate so many times as much.

	mostHeap = 1 << 30
	mostTime = 2 * time.Minute // It only ends a run that has exploded.
)

// input is a text in one of the languages, with the files that it names.
type input struct {
	language, text string
	beside         map[string]string
}

func (in input) imported() (*importer.Result, error) {
	names := func(matches func(name string) bool) (all []string) {
		for name := range in.beside {
			if matches(name) {
				all = append(all, name)
			}
		}
		slices.Sort(all)
		return all
	}
	return importer.Import([]importer.File{{Name: in.language + ".conf", Data: []byte(in.text)}}, importer.Options{
		Env:  func(string) (string, bool) { return "", false },
		List: func(string) []string { return nil },
		Glob: func(pattern string) []string {
			return names(func(name string) bool { is, _ := path.Match(pattern, name); return is })
		},
		Read: func(name string) ([]byte, error) {
			if text, exists := in.beside[name]; exists {
				return []byte(text), nil
			}
			return nil, os.ErrNotExist
		},
	})
}

// read does what `skein plan` or `skein import` does with the input, and returns the refusal.
func (in input) read() error {
	if in.language != "skein" {
		_, err := in.imported()
		return err
	}
	conf, found := config.ParseFile("cluster.hcl", []byte(in.text))
	if conf == nil {
		return found
	}
	_, err := plan.Compile(conf, nil)
	return err
}

// cost reads the input, and returns the bytes that this has allocated. A goroutine cannot be
// stopped, so exceeding a cap ends the process.
func (in input) cost(t *testing.T) (bytes uint64, refusal error) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	done := make(chan error)
	go func() { done <- in.read() }()
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for start := time.Now(); ; {
		select {
		case refusal = <-done:
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc, refusal
		case <-tick.C:
			if metrics.Read(live); live[0].Value.Uint64() > mostHeap || time.Since(start) > mostTime {
				debug.SetTraceback("all")
				panic(fmt.Sprintf("%s holds %d MiB after %v", t.Name(), live[0].Value.Uint64()>>20, time.Since(start)))
			}
		}
	}
}

func testLinear(t *testing.T, n int, of func(n int) input) {
	t.Helper()
	few, _ := of(n).cost(t)
	if many, _ := of(10 * n).cost(t); many > mostRatio*few {
		t.Errorf("-seed %d: %d take %d KiB, and %d take %.1f times as much, in this form:\n%.1500s",
			*seed, n, few>>10, 10*n, float64(many)/float64(few), of(2).text)
	}
}

// drawnConstructs returns those of this run.
func drawnConstructs(t testing.TB) []construct {
	all := constructs(t)
	rand.New(rand.NewPCG(*seed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	if *drawn > 0 {
		return all[:min(*drawn, len(all))]
	}
	return all
}

func TestTenTimesOfAConstructAllocateAtMostFifteenTimesAsMuch(t *testing.T) {
	need.FullRun(t)
	for _, c := range drawnConstructs(t) {
		t.Run(c.name+"/repeated", func(t *testing.T) {
			testLinear(t, small, func(n int) input { return input{c.language, c.repeated(*seed, n), c.beside} })
		})
		t.Run(c.name+"/listed", func(t *testing.T) {
			testLinear(t, small, func(n int) input { return input{c.language, c.listed(*seed, n), c.beside} })
		})
	}
}

func TestShapesFromPracticeGrowLinearly(t *testing.T) {
	need.FullRun(t)
	for _, s := range linearShapes {
		t.Run(s.name, func(t *testing.T) { testLinear(t, s.n, s.of) })
	}
}

func TestShapesThatExplodeAreRefused(t *testing.T) {
	need.FullRun(t)
	for _, s := range explosiveShapes {
		t.Run(s.name, func(t *testing.T) {
			if _, refusal := s.of(s.n).cost(t); refusal == nil || !strings.Contains(refusal.Error(), s.refusal) {
				t.Errorf("want a refusal with %q, got %.300v", s.refusal, refusal)
			}
		})
	}
}

// An original may have any text in a word between quotes, or in a file that it names.
func TestTheOriginalsTextStaysText(t *testing.T) {
	const block = "list \"planted\" {}"
	texts := []string{"a\"\n}\n" + block + "\n#", "a\nEOT\n}\n}\n" + block + "\n#", "a${planted()}%{planted}"}
	withFiles := slices.DeleteFunc(constructs(t), func(c construct) bool { return len(c.beside) == 0 })
	for _, c := range append(drawnConstructs(t), withFiles...) {
		if c.language == "skein" {
			continue
		}
		for _, text := range texts {
			quoted := strings.NewReplacer(`"`, `\"`, "\n", `\n`, "$", `\$`).Replace(text)
			in := input{c.language, c.changed(*seed, func(string) string { return `"` + quoted + `"` }), map[string]string{}}
			for name, content := range c.beside {
				in.beside[name] = content + "\n" + text + "\n"
			}
			res, err := in.imported()
			if err != nil {
				continue
			}
			conf, found := config.ParseFile("cluster.hcl", res.Text)
			if conf == nil || slices.ContainsFunc(conf.Lists, func(l *config.List) bool { return l.Name == "planted" }) {
				t.Errorf("-seed %d: %s with %q became configuration: %.300v\n%.2000s", *seed, c.name, text, found, res.Text)
			}
		}
	}
}

// BenchmarkShapes shows the time for one unit of each shape, at two sizes.
func BenchmarkShapes(b *testing.B) {
	for _, s := range linearShapes {
		for _, n := range []int{s.n, 10 * s.n} {
			b.Run(fmt.Sprint(s.name, "/", n), func(b *testing.B) {
				in := s.of(n)
				for b.Loop() {
					_ = in.read() // A refusal is a result too.
				}
				b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*n), "µs/unit")
			})
		}
	}
}
