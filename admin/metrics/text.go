package metrics

import (
	"bufio"
	"math"
	"slices"
	"strconv"
	"strings"
)

// sink writes the samples of one family in Prometheus's text format, and ignores all others. Its
// methods take a family's name, a value, and the labels in the family's order.
//
// The format wants the samples of a family together, and 10,000 backends have two million samples.
// So the sources are walked once for each family, and no sample is kept.
type sink struct {
	out    *bufio.Writer
	family family
	order  []int // of the labels, by name
	begun  bool  // HELP and TYPE are written
	labels []byte
}

var (
	helpEscapes  = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
	labelEscapes = strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`)
)

func newSink(out *bufio.Writer, f family) *sink {
	s := &sink{out: out, family: f}
	for _, name := range slices.Sorted(slices.Values(f.labels)) {
		s.order = append(s.order, slices.Index(f.labels, name))
	}
	return s
}

// within reports whether the family's name has that prefix.
func (s *sink) within(prefix string) bool { return strings.HasPrefix(s.family.name, prefix) }

func (s *sink) counter(name string, v uint64, labels ...string) { s.gauge(name, float64(v), labels...) }

func (s *sink) gauge(name string, v float64, labels ...string) {
	if name == s.family.name {
		s.begin(labels)
		s.sample("", "", v)
	}
}

// begin starts the samples that have these label values.
func (s *sink) begin(values []string) {
	if f := &s.family; !s.begun {
		s.begun = true
		s.out.WriteString("# HELP " + f.name + " " + helpEscapes.Replace(f.help) + "\n# TYPE " + f.name + " " + string(f.kind) + "\n")
	}
	b := s.labels[:0]
	for _, i := range s.order {
		b = append(append(b, s.family.labels[i]...), `="`...)
		at := len(b)
		if b = append(b, values[i]...); strings.ContainsAny(values[i], "\\\n\"") {
			b = append(b[:at], labelEscapes.Replace(string(b[at:]))...)
		}
		b = append(b, `",`...)
	}
	s.labels = b
}

// sample writes one line. le is the bound of a histogram's bucket, or "".
func (s *sink) sample(suffix, le string, v float64) {
	b := append(append(s.out.AvailableBuffer(), s.family.name...), suffix...)
	switch {
	case le != "":
		b = append(append(append(append(append(b, '{'), s.labels...), `le="`...), le...), `"}`...)
	case len(s.labels) > 0:
		b = append(append(append(b, '{'), s.labels[:len(s.labels)-1]...), '}')
	}
	if b = append(b, ' '); v == math.Trunc(v) && math.Abs(v) < 1e6 { // the same text, faster
		b = strconv.AppendInt(b, int64(v), 10)
	} else {
		b = strconv.AppendFloat(b, v, 'g', -1, 64)
	}
	s.out.Write(append(b, '\n'))
}
