package draft

import (
	"slices"
	"strings"
)

// Mapped passes a request to the backend that a map has for one value of it.
type Mapped struct{ *Map }

func (Mapped) action() {}

// Map is a block `map`, which is written where a route asks it.
type Map struct {
	Name    string
	Key     string // as conditions write it
	Folds   bool   // The key is compared in lower case.
	Entries []Entry
	Default string // the backend for what has no entry; "": the next rule counts

	File, Match string // HAProxy's socket changes it by this name, and compares keys in this way.

	has map[string]bool // keys
}

// Entry leads a value to a backend.
type Entry struct{ Key, Backend string }

// operand is the key as it is compared.
func (m *Map) operand() string {
	if m.Folds && m.Key != "host" && m.Key != "sni" {
		return "lower(" + m.Key + ")"
	}
	return m.Key
}

// Fits reports whether a map of Key can have such a key.
func (m *Map) Fits(key string) bool {
	switch m.Key {
	case "host", "sni":
		name := strings.TrimPrefix(key, "*.")
		return name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") == "" && strings.Trim(name, ".-") == name && !strings.Contains(name, "..")
	case "path":
		return strings.HasPrefix(key, "/") && !strings.ContainsAny(strings.TrimSuffix(key, "/*"), "*?#")
	case "client", "query":
		return false
	}
	return key != ""
}

// Add adds an entry, unless there is one for that key: the first counts.
func (m *Map) Add(key, backend string) {
	if m.has == nil {
		m.has = map[string]bool{}
	}
	if !m.has[key] {
		m.has[key] = true
		m.Entries = append(m.Entries, Entry{key, backend})
	}
}

// backends are those to which m leads, each once.
func (m *Map) backends() (all []string) {
	for _, e := range append(slices.Clone(m.Entries), Entry{Backend: m.Default}) {
		if e.Backend != "" && !slices.Contains(all, e.Backend) {
			all = append(all, e.Backend)
		}
	}
	return all
}

// Leads reports whether some requests are passed to a backend.
func (m *Map) Leads(backend string) bool { return slices.Contains(m.backends(), backend) }

// plain reports whether requests need nothing but a server when m has led them to a backend,
// and still have the key that the client has sent.
func (w *walker) plain(m *Map, done Change) bool {
	_, changed, _ := done.valueOf(m.Key)
	return !changed && !slices.ContainsFunc(m.backends(), func(name string) bool {
		b := w.backends[name]
		return b != nil && (len(b.Rules)+len(b.Choices) > 0 || len(b.Servers) == 0 && !b.Serverless)
	})
}

// apart writes the rule of a map as one for each backend, whose own rules can follow then.
func (m *Map) apart(r Rule) (rules []Rule) {
	add := func(name, backend string, when Cond) {
		one := r
		one.Name, one.When, one.Do = name, And(when, r.When), To{backend}
		if len(rules) > 0 {
			one.Above = nil
		}
		rules = append(rules, one)
	}
	var layers []map[string][]string // These have the keys of each backend, by their depth.
	for _, e := range m.Entries {
		n := m.depth(e.Key)
		for len(layers) <= n {
			layers = append(layers, map[string][]string{})
		}
		layers[n][e.Backend] = append(layers[n][e.Backend], e.Key)
	}
	for _, keys := range slices.Backward(layers) { // The longest key wins.
		for _, b := range m.backends() {
			if keys[b] != nil {
				add(b, b, m.matches(keys[b]))
			}
		}
	}
	if m.Default != "" {
		add(m.Default, m.Default, Always)
	}
	return rules
}

// depth counts the other keys that match all that key does.
func (m *Map) depth(key string) (n int) {
	for i := range key {
		wider := "*" + key[i:]
		if m.Key == "path" {
			wider = key[:i] + "*"
		}
		if wider != key && m.has[wider] {
			n++
		}
	}
	return n
}

// matches is true of the requests that one of the keys matches.
func (m *Map) matches(keys []string) Cond {
	var exact []string
	trees := Never
	for _, key := range keys {
		if tree, below := strings.CutSuffix(key, "/*"); below && m.Key == "path" {
			key, trees = tree, Or(trees, StartsWith(m.operand(), tree+"/"))
		}
		if key != "" {
			exact = append(exact, key)
		}
	}
	return Or(Equal(m.operand(), exact...), trees)
}

// block is m as it is written.
func (m *Map) block() *Block {
	b := &Block{Kind: "map", Name: m.Name, mapped: m}
	if m.Key != "host" {
		b.Set("key", m.operand())
	}
	if m.Default != "" {
		b.Set("default", Quote(m.Default))
	}
	var s strings.Builder
	s.WriteString("{\n")
	for _, e := range m.Entries {
		s.WriteString(Quote(e.Key) + " = " + Quote(e.Backend) + "\n")
	}
	if len(m.Entries) > 0 {
		b.Set("entries", s.String()+"}")
	}
	return b
}
