package nginx

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// valueMap is a `map` or a `geo`, with its entries in the order in which nginx tries them.
type valueMap struct {
	directive
	source    string
	entries   []mapEntry
	otherwise string
}

type mapEntry struct {
	test
	result string
}

// maxNesting bounds the maps that one value depends on in a row. It also ends a circle of maps.
const maxNesting = 16

// valueMap returns the map that sets a variable. It is nil if there is none.
func (r *reader) valueMap(name string) (*valueMap, error) {
	d, known := r.maps["$"+name]
	if !known {
		return nil, nil
	}
	m := &valueMap{directive: d, source: "$remote_addr", otherwise: d.last("default").arg(1)}
	if d.name() == "map" {
		m.source = d.arg(1)
	}
	hostnames := len(d.all("hostnames")) > 0
	var wildcards, patterns []mapEntry
	networks := map[string]int{}
	for _, e := range d.inner {
		key := e.name()
		expr, isPattern := strings.CutPrefix(key, "~")
		_, notNetwork := network(key)
		switch {
		case key == "default" || key == "hostnames" || key == "volatile":
		case len(e.words) != 2 || e.missing() || d.name() == "geo" && notNetwork != nil:
			return nil, fmt.Errorf("skein cannot use `%s` in the map of $%s", strings.Join(e.words, " "), name)
		case isPattern:
			if rest, folds := strings.CutPrefix(expr, "*"); folds {
				expr = "(?i)" + rest
			}
			// nginx tries no expression for an empty value. The entries made of an `if` have no line.
			if e.no > 0 && !neverEmpty().MatchString(m.source) && len(d.all("")) == 0 {
				if c, _ := (test{matches, expr}).ofText(""); c.IsAlways() {
					m.entries = append(m.entries, mapEntry{test{equalsFolded, ""}, m.otherwise})
				}
			}
			patterns = append(patterns, mapEntry{test{matches, expr}, e.arg(1)})
		case d.name() == "map" && m.source == "$remote_addr" && strings.Contains(key, "/"):
			r.note(d, draft.Changed, "nginx compares the address as a text, so networks never match and are left out", "write them into a `geo`, and import again")
		case m.source == "$remote_addr" && notNetwork == nil:
			if i, again := networks[key]; again { // The last one counts.
				m.entries[i].result = e.arg(1)
				continue
			}
			networks[key] = len(m.entries)
			m.entries = append(m.entries, mapEntry{test{inNetwork, key}, e.arg(1)})
		case hostnames && (strings.HasPrefix(key, ".") || strings.Contains(key, "*")):
			wildcards = append(wildcards, mapEntry{test{matches, key}, e.arg(1)})
		default:
			m.entries = append(m.entries, mapEntry{test{equalsFolded, strings.TrimPrefix(key, `\`)}, e.arg(1)})
		}
	}
	// The smallest network counts, and the longest name, with a star at its beginning first.
	slices.SortStableFunc(m.entries, func(a, b mapEntry) int { return b.bits() - a.bits() })
	slices.SortStableFunc(wildcards, func(a, b mapEntry) int { return b.rank() - a.rank() })
	for _, e := range wildcards {
		expr := strings.ReplaceAll(regexp.QuoteMeta(e.value), `\*`, ".+")
		if rest, alsoBare := strings.CutPrefix(expr, `\.`); alsoBare {
			expr = `(?:.+\.)?` + rest
		}
		m.entries = append(m.entries, mapEntry{test{matches, "(?i)^" + expr + "$"}, e.result})
	}
	m.entries = append(m.entries, patterns...)
	return m, nil
}

var neverEmpty = draft.Pattern(`[^\w${}]|\$(?:uri|request_uri|request_method|remote_addr|host|scheme|status)\b`)

func network(s string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(s); err == nil {
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	return netip.ParsePrefix(s)
}

func (e mapEntry) bits() int {
	if p, _ := network(e.value); e.how == inNetwork {
		return p.Bits()
	}
	return 0
}

func (e mapEntry) rank() int {
	if strings.HasSuffix(e.value, "*") {
		return len(e.value) - 256
	}
	return len(e.value)
}

// results returns the different values of m, with its default last.
func (m *valueMap) results() (all []string) {
	seen := map[string]bool{m.otherwise: true}
	for _, e := range m.entries {
		if !seen[e.result] {
			all, seen[e.result] = append(all, e.result), true
		}
	}
	return append(all, m.otherwise)
}

// textMap returns the value that stands for the variable of a map in texts and keys, and writes its
// block. It is empty if no map sets the variable.
func (r *reader) textMap(name string) (string, error) {
	if value, done := r.textMaps[name]; done && value == "" {
		return "", fmt.Errorf("skein cannot use the map of $%s", name)
	} else if done {
		return value, nil
	}
	m, err := r.valueMap(name)
	if m == nil {
		return "", err
	}
	r.textMaps[name] = ""
	b, err := r.textMapBlock(m)
	if err != nil {
		return "", fmt.Errorf("%w, in the map of $%s", err, name)
	}
	b.Name = draft.Unique(draft.Name(name), r.tabled)
	r.draft.Parts = append(r.draft.Parts, b)
	r.textMaps[name] = "map(" + draft.Quote(b.Name) + ")"
	return r.textMaps[name], nil
}

func (r *reader) textMapBlock(m *valueMap) (*draft.Block, error) {
	key, err := textWith(r.inTexts, m.source)
	if _, fixed := key.Constant(); err != nil {
		return nil, err
	} else if fixed {
		return nil, fmt.Errorf("the key has no value of the request")
	}
	b := &draft.Block{Kind: "map", Above: m.above}
	if len(key) == 1 {
		b.Set("key", key[0].Value)
	} else {
		b.Set("key", key.String())
	}
	var values, patterns string
	folds, seen := false, map[string]bool{}
	for _, e := range m.entries {
		if len(key) == 1 && key[0].Value == "path" {
			e.test = e.escaped()
		}
		expr, fits := draft.Expression(e.value)
		if e.how == matches && !fits {
			return nil, unsupported(e.value)
		}
		t, err := r.resultText(e.result, key, expr)
		if err != nil {
			return nil, err
		}
		switch lower := strings.ToLower(e.value); {
		case e.how == matches:
			patterns += draft.Quote(expr) + " = " + t.String() + "\n"
		case !seen[lower]:
			values += draft.Quote(e.value) + " = " + t.String() + "\n"
			folds, seen[lower] = folds || e.how == equalsFolded && lower != strings.ToUpper(lower), true
		}
	}
	if folds {
		b.Set("ignore_case", "true")
	}
	t, err := textWith(r.inTexts, m.otherwise)
	if values == "" && patterns == "" { // A map needs an entry.
		patterns = `"^" = ` + t.String() + "\n"
	}
	if values != "" {
		b.Set("values", "{\n"+values+"}")
	}
	if patterns != "" {
		b.Set("patterns", "{\n"+patterns+"}")
	}
	if len(t) > 0 {
		b.Set("default", t.String())
	}
	return b, err
}

// resultText converts the value of an entry, which may have groups of the expression of its key.
func (r *reader) resultText(result string, key draft.Text, expr string) (draft.Text, error) {
	re, err := regexp.Compile(expr)
	return textWith(func(name string) (string, error) {
		if err != nil || len(key) != 1 || strings.HasPrefix(key[0].Value, "map(") {
			return r.inTexts(name)
		}
		n := re.SubexpIndex(name)
		if len(name) == 1 && name[0] >= '1' && name[0] <= '9' {
			n = int(name[0] - '0')
		}
		if n < 0 || n > min(9, re.NumSubexp()) {
			return r.inTexts(name)
		}
		return fmt.Sprintf(`replace(%s, %s, "$%d")`, key[0].Value, draft.Quote(draft.Whole(expr)), n), nil
	}, result)
}

// inTexts returns the value of a variable that skein can write, but cannot compare.
func (r *reader) inTexts(name string) (string, error) {
	if name == "remote_user" {
		return "user", nil
	}
	return r.textMap(name)
}
