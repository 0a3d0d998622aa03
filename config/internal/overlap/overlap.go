// Package overlap tells which requests two routes have in common, without a request to try. It
// compares their patterns, and evaluates their conditions for examples that it derives from them.
package overlap

import (
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/config"
)

// maxExamples bounds the example paths that are derived from one route or expression.
const maxExamples = 8

// SharedPath looks for a path for which both a and b can match, and none of the earlier routes must.
// It tries combinations of examples of both, so it can miss an overlap. It assumes that a client can
// satisfy any condition on something else than the path, the host and the method.
func SharedPath(a, b *config.Route, earlier []*config.Route) (path string, found bool) {
	hosts := slices.Concat(ExamplesOf(a, config.FieldHost, a.Hosts), ExamplesOf(b, config.FieldHost, b.Hosts), []string{"x"})
	methods := slices.Concat(ExamplesOf(a, config.FieldMethod, a.Methods), ExamplesOf(b, config.FieldMethod, b.Methods), []string{"GET", "POST"})
	shared := func(q Request) bool { return q.Matches(a) != Never && q.Matches(b) != Never }
	host := slices.IndexFunc(hosts, func(host string) bool { return shared(Request{Host: host}) })
	method := slices.IndexFunc(methods, func(method string) bool { return shared(Request{Method: method}) })
	if host < 0 || method < 0 {
		return "", false
	}
	pathsA, pathsB := ExamplesOf(a, config.FieldPath, a.Paths), ExamplesOf(b, config.FieldPath, b.Paths)
	// The example of one route comes first, because it reads better than two that are joined.
	for _, path := range slices.Concat(pathsA, pathsB, concatenations(pathsA, pathsB), concatenations(pathsB, pathsA), []string{"/"}) {
		q := Request{hosts[host], methods[method], "/" + strings.TrimPrefix(path, "/")}
		takenEarlier := func(r *config.Route) bool { return !config.NotesOfRoute(r).Passes && q.Matches(r) == Always }
		if shared(q) && !slices.ContainsFunc(earlier, takenEarlier) {
			return q.Path, true
		}
	}
	return "", false
}

// Certainty is a truth value for a request of which only a part is known. The order makes min the
// conjunction and max the disjunction.
type Certainty int

// The values of a Certainty.
const (
	Never Certainty = iota
	Perhaps
	Always
)

// Request is the known part of a request. An empty field is unknown.
type Request struct{ Host, Method, Path string }

// Matches tells whether r takes the request.
func (q Request) Matches(r *config.Route) Certainty {
	listed := func(value string, patterns []string, covers func(outer, inner string) bool) bool {
		return value == "" || Within(patterns, []string{value}, covers)
	}
	if !listed(q.Host, r.Hosts, config.HostCovers) || !listed(q.Path, r.Paths, PathCovers) || !listed(q.Method, r.Methods, strings.EqualFold) {
		return Never
	}
	if len(r.Headers)+len(r.Queries)+len(r.Cookies) > 0 {
		return min(Perhaps, q.satisfies(r.When))
	}
	return q.satisfies(r.When)
}

func (q Request) satisfies(c *config.Cond) Certainty { return Evaluate(c, q.Compare) }

// Evaluate combines what compare returns for each comparison of c.
func Evaluate(c *config.Cond, compare func(*config.Cond) Certainty) Certainty {
	if c == nil {
		return Always
	}
	if len(c.Args) == 0 {
		return compare(c)
	}
	result := Evaluate(c.Args[0], compare)
	if c.Op == config.Not {
		return Always - result
	}
	for _, arg := range c.Args[1:] {
		if c.Op == config.And {
			result = min(result, Evaluate(arg, compare))
		} else {
			result = max(result, Evaluate(arg, compare))
		}
	}
	return result
}

// Compare tells whether one comparison holds for the request.
func (q Request) Compare(c *config.Cond) Certainty {
	var value string
	switch exampleField(c) {
	case config.FieldHost:
		value = q.Host
	case config.FieldMethod:
		value = q.Method
	case config.FieldPath:
		value = q.Path
	}
	if value == "" {
		return Perhaps
	}
	return CompareText(c, value)
}

// CompareText tells whether a comparison holds if its left side is value.
func CompareText(c *config.Cond, value string) Certainty {
	if c.Left.Lower {
		value = strings.ToLower(value)
	}
	var holds bool
	switch c.Op {
	case config.Equal:
		holds = value == c.Value
	case config.OneOf:
		holds = slices.Contains(c.Set, value)
	case config.StartsWith:
		holds = strings.HasPrefix(value, c.Value)
	case config.Matches:
		holds = c.Regex.MatchString(value)
	default:
		return Perhaps
	}
	if holds {
		return Always
	}
	return Never
}

// exampleField returns the field that a comparison reads. An example has one form of its path.
func exampleField(c *config.Cond) config.Field {
	if c.Left.Field == config.FieldRawPath || c.Left.Field == config.FieldURI {
		return config.FieldPath
	}
	return c.Left.Field
}

// ExamplesOf returns values, or parts of values, that a route's patterns and condition name for a
// field.
func ExamplesOf(r *config.Route, field config.Field, patterns []string) (all []string) {
	for _, pattern := range firstExamples(patterns) {
		all = append(all, strings.ReplaceAll(pattern, "*", "x"))
	}
	prefixes := append(slices.Clone(all), "")
	for c := range r.When.Comparisons() {
		if exampleField(c) != field {
			continue
		}
		switch c.Op {
		case config.Equal, config.StartsWith:
			all = append(all, c.Value)
		case config.OneOf:
			all = append(all, firstExamples(c.Set)...)
		case config.Matches:
			if tree, err := syntax.Parse(c.Regex.String(), syntax.Perl); err == nil {
				all = append(all, concatenations(prefixes, regexpExamples(tree.Simplify()))...)
			}
		}
	}
	return firstExamples(all)
}

// regexpExamples returns short texts that a simplified expression matches.
func regexpExamples(re *syntax.Regexp) (all []string) {
	switch re.Op {
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase != 0 {
			return []string{strings.ToLower(string(re.Rune))}
		}
		return []string{string(re.Rune)}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return []string{"x"}
	case syntax.OpCharClass:
		// The ranges ascend, and the character that is closest to "x" reads well in a message.
		for bounds := range slices.Chunk(re.Rune, 2) {
			if all == nil || bounds[0] <= 'x' {
				all = []string{string(max(bounds[0], min(bounds[1], 'x')))}
			}
		}
	case syntax.OpAlternate, syntax.OpCapture, syntax.OpPlus:
		for _, sub := range re.Sub {
			all = append(all, regexpExamples(sub)...)
		}
	case syntax.OpConcat:
		all = []string{""}
		for _, sub := range re.Sub {
			all = firstExamples(concatenations(all, regexpExamples(sub)))
		}
	default:
		return []string{""}
	}
	return firstExamples(all)
}

func firstExamples(all []string) []string { return all[:min(len(all), maxExamples)] }

func concatenations(heads, tails []string) (all []string) {
	for _, head := range heads {
		for _, tail := range tails {
			all = append(all, head+tail)
		}
	}
	return all
}
