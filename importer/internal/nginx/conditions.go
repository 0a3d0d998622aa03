package nginx

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// test is what an `if` or an entry of a map asks of a value.
type test struct {
	how   testKind
	value string
}

type testKind uint8

const (
	isSet testKind = iota // The value is neither empty nor "0".
	equals
	equalsFolded
	matches
	inNetwork
)

var errNoCondition = errors.New("skein has no such condition")

func unsupported(expr string) error {
	return fmt.Errorf("skein's regular expressions (RE2) do not support %s", expr)
}

// bare returns the words of an `if` without its brackets, which may be parts of words.
func bare(words []string) []string {
	if words = slices.Clone(words); len(words) > 0 && words[0] == "(" {
		words = words[1:]
	} else if len(words) > 0 {
		words[0] = strings.TrimPrefix(words[0], "(")
	}
	if last := len(words) - 1; last >= 0 && words[last] == ")" {
		words = words[:last]
	} else if last >= 0 {
		words[last] = strings.TrimSuffix(words[last], ")")
	}
	return words
}

// comparison reads the words of an `if`. It is not ok for a test of files.
func comparison(words []string) (source string, t test, negated, ok bool) {
	if words = bare(words); len(words) == 0 {
		return "", t, false, false
	}
	if len(words) != 3 {
		return words[0], test{how: isSet}, false, len(words) == 1
	}
	op, negated := strings.CutPrefix(words[1], "!")
	t, ok = map[string]test{
		"=": {equals, words[2]}, "~": {matches, words[2]}, "~*": {matches, "(?i)" + words[2]},
	}[op]
	return words[0], t, negated, ok
}

// condition converts the words of an `if` in l.
func (r *reader) condition(l location, words []string) (draft.Cond, error) {
	source, t, negated, ok := comparison(words)
	if !ok {
		return draft.Never, errNoCondition
	}
	c, err := (&conditions{r: r, rewrite: l.cameBy}).of(source, t)
	if negated && err == nil {
		c = draft.Not(c)
	}
	return c, err
}

// conditions converts one condition, with those of the maps that it depends on.
type conditions struct {
	r            *reader
	depth, folds int
	rewrite      *directive                        // It has made the path. Without one, the path is the client's.
	more         func(name string) (string, error) // It is as in textWith.
}

// A condition of skein has at most 256 comparisons. maxFolds bounds the work for combined maps.
const maxComparisons, maxFolds = 200, 20_000

// of returns when a text with variables passes t.
func (x *conditions) of(source string, t test) (draft.Cond, error) {
	for _, use := range variableUse().FindAllString(source, -1) {
		name, _ := variable(use[1:])
		if m, err := x.r.valueMap(name); err != nil {
			return draft.Never, err
		} else if m != nil {
			return x.fold(m, func(result string) (draft.Cond, error) {
				return x.of(assignments{"$" + name: result}.expand(source), t)
			})
		}
	}
	fixed := variableUse().ReplaceAllString(source, "")
	if fixed == source || t.how == isSet && fixed != "" && fixed != "0" {
		return t.ofText(fixed)
	}
	if name, rest := variable(source[1:]); fixed+rest == "" && slices.Contains(onlyWithTLS, name) {
		return t.ofTLS()
	}
	left, err := textWith(x.more, source)
	if err != nil {
		return draft.Never, err
	}
	if len(left) != 1 {
		return draft.Never, errors.New("a condition can compare only one part of the request")
	}
	if left[0].Value == "path" && x.rewrite != nil {
		return t.after(*x.rewrite)
	}
	return t.ofRequest(left[0].Value)
}

// escaped is t for skein's path, which keeps the escapes that nginx decodes.
func (t test) escaped() test {
	if t.how == matches {
		return test{t.how, draft.EscapedExpression(t.value)}
	}
	return test{t.how, draft.EscapedPath(t.value)}
}

// after returns when the path that the `rewrite` w makes passes t.
func (t test) after(w directive) (draft.Cond, error) {
	to, _, _ := strings.Cut(w.arg(2), "?")
	begin, _, varies := strings.Cut(to, "$")
	if !varies {
		return t.ofText(to)
	}
	if t.how == equalsFolded {
		t = test{matches, "(?i)^" + regexp.QuoteMeta(t.value) + "$"}
	}
	if rest, anchored := strings.CutPrefix(t.value, "^"); t.how == matches && anchored && !strings.Contains(rest, "|") && !alike(rest, begin) {
		return draft.Never, nil
	}
	c, err := t.ofRequest("path")
	if swap, swaps := swapOf(w); swaps {
		if c, exact := swap.before(c); exact {
			return c, err
		}
	}
	return draft.Never, errNoCondition
}

// fold returns when a map has a result of which passes is true. The first entry that matches counts.
func (x *conditions) fold(m *valueMap, passes func(string) (draft.Cond, error)) (c draft.Cond, err error) {
	if x.folds++; x.depth >= maxNesting || x.folds > maxFolds {
		return draft.Never, errNoCondition
	}
	x.depth++
	defer func() { x.depth-- }()
	outcomes := map[string]draft.Cond{}
	for _, result := range m.results() {
		if outcomes[result], err = passes(result); err != nil {
			return draft.Never, err
		}
	}
	c = outcomes[m.otherwise]
	for rest := m.entries; len(rest) > 0; {
		var run []draft.Cond
		outcome := outcomes[rest[len(rest)-1].result]
		for ; len(rest) > 0 && outcomes[rest[len(rest)-1].result].String() == outcome.String(); rest = rest[:len(rest)-1] {
			when, err := x.of(m.source, rest[len(rest)-1].test)
			if err != nil {
				return draft.Never, err
			}
			run = append(run, when)
		}
		slices.Reverse(run)
		switch when := draft.Or(run...); {
		case outcome.IsAlways():
			c = draft.Or(when, c)
		case outcome.String() != c.String():
			c = draft.Or(draft.And(when, outcome), draft.And(draft.Not(when), c))
		}
		if text := c.String(); strings.Count(text, " && ")+strings.Count(text, " || ") > maxComparisons {
			return draft.Never, fmt.Errorf("the map needs more than %d comparisons", maxComparisons)
		}
	}
	return c, nil
}

// ofText decides t for a text without variables.
func (t test) ofText(text string) (draft.Cond, error) {
	holds := text != "" && text != "0"
	switch t.how {
	case equals:
		if strings.Contains(t.value, "$") {
			return draft.Never, errNoCondition
		}
		holds = text == t.value
	case equalsFolded, inNetwork:
		holds = strings.EqualFold(text, t.value)
	case matches:
		expr, ok := draft.Expression(t.value)
		if !ok {
			return draft.Never, unsupported(t.value)
		}
		holds = regexp.MustCompile(expr).MatchString(text)
	}
	if holds {
		return draft.Always, nil
	}
	return draft.Never, nil
}

// onlyWithTLS are the variables that are empty without TLS.
var onlyWithTLS = []string{"https", "ssl_protocol", "ssl_cipher"}

func (t test) ofTLS() (draft.Cond, error) {
	c := draft.Equal("scheme", "https")
	switch {
	case t.how == isSet, t.how != matches && t.value == "on":
		return c, nil
	case t.how != matches && t.value == "":
		return draft.Not(c), nil
	}
	return draft.Never, errNoCondition
}

// ofRequest returns when a part of the request passes t.
func (t test) ofRequest(operand string) (draft.Cond, error) {
	named := strings.HasSuffix(decoded(operand), "]")
	if operand == "path" {
		t = t.escaped()
	}
	if strings.HasPrefix(operand, "raw(") && t.how == equalsFolded && t.value != "" {
		return draft.Matches(operand, "(?i)^"+regexp.QuoteMeta(t.value)+"$"), nil
	}
	switch {
	case t.how == equals && strings.Contains(t.value, "$"), operand == "request_id":
		return draft.Never, errNoCondition
	case operand == "client":
		if _, err := network(t.value); err != nil || t.how == matches {
			return draft.Never, errNoCondition
		}
		return draft.In(t.value), nil
	case t.how == matches:
		expr, ok := draft.Expression(t.value)
		if !ok {
			return draft.Never, unsupported(t.value)
		}
		if rest, folds := strings.CutPrefix(expr, "(?i)"); operand == "query" {
			if rest = draft.InQuery(rest); regexp.MustCompile(expr).MatchString("") {
				rest += `|^[^?]*$`
			}
			return draft.Matches("uri", map[bool]string{true: "(?i)"}[folds]+rest), nil
		}
		return draft.Matches(operand, expr), nil
	case operand == "query" && t.how == isSet:
		return draft.Matches("uri", `\?.`), nil
	case operand == "query" && t.value == "":
		return draft.Not(draft.Matches("uri", `\?.`)), nil
	case operand == "query":
		return draft.Matches("uri", `^[^?]*\?`+regexp.QuoteMeta(t.value)+"$"), nil
	case t.how == isSet && named:
		return draft.Not(draft.Equal(operand, "", "0")), nil
	case t.how == isSet && slices.Contains([]string{"sni", "user", "server.address", "trace_id"}, operand):
		return draft.Not(draft.Equal(operand, "")), nil
	case t.how == isSet:
		return draft.Always, nil
	case t.how == equals || t.value == "":
		return draft.Equal(operand, t.value), nil
	case operand == "method":
		return draft.Equal(operand, strings.ToUpper(t.value)), nil
	case operand == "host" || operand == "scheme" || operand == "port" || operand == "status":
		return draft.Equal(operand, strings.ToLower(t.value)), nil
	}
	return draft.Equal("lower("+operand+")", strings.ToLower(t.value)), nil
}
