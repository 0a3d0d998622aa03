package healthcheck

import (
	"iter"
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// Verdicts has the verdicts on servers, by backend. It is immutable, and the zero value has none.
// A publication shares each backend without news with the one before, so neither the Checker nor
// a reader with a Memo spends time on those.
type Verdicts struct {
	backends *names
	parts    []*backendVerdicts // by position in backends
}

type backendVerdicts struct {
	servers  *names
	verdicts []Verdict // by position in servers
}

// names gives distinct names their positions. It never changes once it is shared.
type names struct {
	list      []string
	positions map[string]int
}

func newNames(room int) *names {
	return &names{make([]string, 0, room), make(map[string]int, room)}
}

// add returns the position of a name, which is the last one if the name is new.
func (n *names) add(name string) int {
	i, known := n.positions[name]
	if !known {
		i = len(n.list)
		n.list, n.positions[name] = append(n.list, name), i
	}
	return i
}

// find returns the position of a name, or -1. n may be nil.
func (n *names) find(name string) int {
	if n != nil {
		if i, known := n.positions[name]; known {
			return i
		}
	}
	return -1
}

// VerdictsOf returns verdicts that no Checker has made, as for a simulation.
func VerdictsOf(all map[Key]Verdict) Verdicts {
	vs := Verdicts{backends: newNames(0)}
	for k, v := range all {
		i := vs.backends.add(k.Backend)
		if i == len(vs.parts) {
			vs.parts = append(vs.parts, &backendVerdicts{servers: newNames(0)})
		}
		vs.parts[i].servers.add(k.Server)
		vs.parts[i].verdicts = append(vs.parts[i].verdicts, v)
	}
	return vs
}

// Lookup returns the verdict on a server, and whether there is one.
func (vs Verdicts) Lookup(k Key) (Verdict, bool) {
	if i := vs.backends.find(k.Backend); i >= 0 {
		if s := vs.parts[i].servers.find(k.Server); s >= 0 {
			return vs.parts[i].verdicts[s], true
		}
	}
	return Verdict{}, false
}

// Of returns the verdict on a server, or the zero Verdict.
func (vs Verdicts) Of(k Key) Verdict {
	v, _ := vs.Lookup(k)
	return v
}

// All yields every verdict. Those of one backend follow each other.
func (vs Verdicts) All() iter.Seq2[Key, Verdict] { return vs.between(0, len(vs.parts)) }

// In yields the verdicts on the servers of one backend.
func (vs Verdicts) In(backend string) iter.Seq2[Key, Verdict] {
	i := vs.backends.find(backend)
	return vs.between(max(i, 0), i+1)
}

func (vs Verdicts) between(first, end int) iter.Seq2[Key, Verdict] {
	return func(yield func(Key, Verdict) bool) {
		for i := first; i < end; i++ {
			for s, server := range vs.parts[i].servers.list {
				if !yield(Key{vs.backends.list[i], server}, vs.parts[i].verdicts[s]) {
					return
				}
			}
		}
	}
}

// With returns vs with some verdicts replaced. It ignores the servers that vs lacks.
func (vs Verdicts) With(others map[Key]Verdict) Verdicts {
	if len(others) == 0 {
		return vs
	}
	next := Verdicts{vs.backends, slices.Clone(vs.parts)}
	for k, v := range others {
		if _, known := vs.Lookup(k); !known {
			continue
		}
		i := vs.backends.find(k.Backend)
		if part := vs.parts[i]; next.parts[i] == part {
			next.parts[i] = &backendVerdicts{part.servers, slices.Clone(part.verdicts)}
		}
		next.parts[i].verdicts[next.parts[i].servers.find(k.Server)] = v
	}
	return next
}

// Memo keeps one result for each backend of a configuration. A result must depend only on its
// backend and on the verdicts on that backend's servers. The zero value is empty. It is not safe
// for concurrent use.
type Memo[T any] struct {
	backends *names // The positions in inputs refer to these.
	inputs   []memoInput
	results  []T
}

type memoInput struct {
	backend  *config.Backend
	position int // of part, or -1
	part     *backendVerdicts
}

// Update calls f for each backend that is new or has new verdicts since the last call, and returns
// the results for all backends. They are valid until the next call.
func (m *Memo[T]) Update(backends []*config.Backend, vs Verdicts, f func(*config.Backend) T) []T {
	if len(backends) != len(m.inputs) || vs.backends != m.backends {
		*m = Memo[T]{vs.backends, make([]memoInput, len(backends)), make([]T, len(backends))}
	}
	for i, b := range backends {
		now := m.inputs[i]
		if now.backend != b {
			now = memoInput{backend: b, position: vs.backends.find(b.Name)}
		}
		if now.position >= 0 {
			now.part = vs.parts[now.position]
		}
		if now != m.inputs[i] {
			m.inputs[i], m.results[i] = now, f(b)
		}
	}
	return m.results
}
