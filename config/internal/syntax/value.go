package syntax

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/skeinlb/skein/internal/config"
)

// The functions of this file read literal values from the syntax tree. Nothing is ever evaluated: there are no variables, so an
// expression that is not a literal is a mistake, and a mistake is best explained by what was written.

// Text is a string with the place where it was written.
type Text struct {
	Value string
	Range hcl.Range
}

// Unwrap takes the parentheses off.
func Unwrap(e hclsyntax.Expression) hclsyntax.Expression {
	for {
		p, ok := e.(*hclsyntax.ParenthesesExpr)
		if !ok {
			return e
		}
		e = p.Expression
	}
}

// Describe says what an expression is, for "wants a string, not ...".
func Describe(e hclsyntax.Expression) string {
	switch e := Unwrap(e).(type) {
	case *hclsyntax.TemplateExpr, *hclsyntax.TemplateWrapExpr:
		return "a string"
	case *hclsyntax.LiteralValueExpr:
		switch {
		case e.Val.IsNull():
			return "null"
		case e.Val.Type() == cty.Number:
			return "a number"
		case e.Val.Type() == cty.Bool:
			return "true or false"
		}
	case *hclsyntax.UnaryOpExpr:
		if _, ok := Number(e); ok {
			return "a number"
		}
	case *hclsyntax.TupleConsExpr:
		return "a list"
	case *hclsyntax.ObjectConsExpr:
		return "a map"
	case *hclsyntax.ScopeTraversalExpr:
		if len(e.Traversal) == 1 {
			return fmt.Sprintf("the bare word %s", e.Traversal.RootName())
		}
		return "a reference"
	case *hclsyntax.FunctionCallExpr:
		return fmt.Sprintf("a call of %s()", e.Name)
	}
	return "an expression"
}

// templateHint explains what HCL makes of ${ and %{.
const templateHint = `"${" and "%{" start a template in HCL; for the characters themselves write "$${" and "%%{"`

// ValuesHint says where values of the request stand.
const ValuesHint = `values of the request work in headers, redirects, responses and rewrites; for the characters themselves write "$${" and "%%{"`

// Literal returns the string that e is. It reports templates; for anything that is no string it returns false in silence.
func (s *Source) Literal(e hclsyntax.Expression) (v string, isString, ok bool) {
	if call, is := EnvCall(e); is {
		v, ok = s.Env(call)
		return v, true, ok
	}
	switch e := Unwrap(e).(type) {
	case *hclsyntax.TemplateExpr:
		if v, long := s.Texts[e.Range().Start.Byte]; long {
			return v, true, true
		}
		var all strings.Builder
		for _, part := range e.Parts {
			if call, is := EnvCall(part); is {
				v, ok := s.Env(call)
				if !ok {
					return "", true, false
				}
				all.WriteString(v)
				continue
			}
			l, isLiteral := part.(*hclsyntax.LiteralValueExpr)
			if !isLiteral || l.Val.IsNull() || l.Val.Type() != cty.String {
				s.Errorf(part.Range(), ValuesHint, "a value of the request cannot be used here")
				return "", true, false
			}
			all.WriteString(l.Val.AsString())
		}
		return all.String(), true, true
	case *hclsyntax.TemplateWrapExpr:
		s.Errorf(e.Range(), ValuesHint, "a value of the request cannot be used here")
		return "", true, false
	case *hclsyntax.LiteralValueExpr:
		if !e.Val.IsNull() && e.Val.Type() == cty.String {
			return e.Val.AsString(), true, true
		}
	}
	return "", false, false
}

// Str reads a string. A number, true or false is the text that stands there: min_version = 1.3, header = { x-canary = 1 }.
func (s *Source) Str(e hclsyntax.Expression, what string) (string, bool) {
	v, isString, ok := s.Literal(e)
	if !isString {
		if l, is := Unwrap(e).(*hclsyntax.LiteralValueExpr); is && !l.Val.IsNull() {
			return string(l.SrcRange.SliceBytes(s.Src)), true
		}
		hint := ""
		switch u := Unwrap(e).(type) {
		case *hclsyntax.FunctionCallExpr:
			if u.Name == "secret" {
				s.Errorf(e.Range(), SecretsHint, "%s() cannot be used here", u.Name)
				return "", false
			}
			hint = "functions work only in conditions: when = ..."
		case *hclsyntax.ScopeTraversalExpr:
			if len(u.Traversal) == 1 {
				hint = fmt.Sprintf("write it in quotes: %q", u.Traversal.RootName())
			}
		}
		s.Errorf(e.Range(), hint, "%s must be a string, not %s", what, Describe(e))
	}
	return v, ok
}

// Strs reads a string or a list of strings. An empty list is reported: it never says what it seems to say.
func (s *Source) Strs(e hclsyntax.Expression, what string) []Text {
	list, ok := Unwrap(e).(*hclsyntax.TupleConsExpr)
	if !ok {
		if _, isMap := Unwrap(e).(*hclsyntax.ObjectConsExpr); isMap {
			s.Errorf(e.Range(), "", "%s must be a string or a list of strings, not a map", what)
			return nil
		}
		if v, ok := s.Str(e, what); ok {
			return []Text{{v, e.Range()}}
		}
		return nil
	}
	if len(list.Exprs) == 0 {
		s.Errorf(e.Range(), "delete it, or write at least one", "%s is an empty list", what)
	}
	var all []Text
	seen := map[string]bool{}
	for _, x := range list.Exprs {
		v, ok := s.Str(x, what)
		if ok && seen[v] {
			s.Warnf(x.Range(), "delete one of them", "%s has %q twice", what, v)
			continue
		}
		if ok {
			all = append(all, Text{v, x.Range()})
			seen[v] = true
		}
	}
	return all
}

// Number returns the number that e is.
func Number(e hclsyntax.Expression) (*big.Float, bool) {
	switch e := Unwrap(e).(type) {
	case *hclsyntax.LiteralValueExpr:
		if !e.Val.IsNull() && e.Val.Type() == cty.Number {
			return e.Val.AsBigFloat(), true
		}
	case *hclsyntax.UnaryOpExpr:
		if l, ok := Unwrap(e.Val).(*hclsyntax.LiteralValueExpr); ok && e.Op == hclsyntax.OpNegate {
			if f, ok := Number(l); ok {
				return new(big.Float).Neg(f), true
			}
		}
	}
	return nil, false
}

// Integer reads a whole number from low to high, with or without quotes.
func (s *Source) Integer(e hclsyntax.Expression, what string, low, high int) (int, bool) {
	f, ok := Number(e)
	written := string(e.Range().SliceBytes(s.Src))
	v, isString, isText := s.Literal(e)
	if isString && !isText { // literal has reported it.
		return 0, false
	}
	if !ok && isText {
		written = config.Tidy(v)
		if n := withoutPoints(written); n != "" {
			s.Errorf(e.Range(), fmt.Sprintf("write %s", n), "%q is ambiguous", v)
			return 0, false
		}
		f, ok = numeral(v)
	} else if n := withoutPoints(written); ok && n != "" {
		s.Warnf(e.Range(), fmt.Sprintf("write %s for that many, or %s", n, f.Text('f', 0)), "%s is %s: the point is a decimal point", written, f.Text('f', 0))
	}
	if !ok {
		hint := ""
		if list := config.AsList(written); list != "" {
			hint = "write " + strings.ReplaceAll(list, `"`, "")
		}
		if n, isThousands := strings.CutSuffix(strings.ToLower(written), "k"); isThousands {
			if f, ok := numeral(n); ok {
				hint = "write " + f.Mul(f, big.NewFloat(1000)).Text('f', 0)
			}
		}
		s.Errorf(e.Range(), hint, "%s must be a number, not %s", what, s.Written(e))
		return 0, false
	}
	n, accuracy := f.Int64()
	if accuracy != big.Exact {
		if f.IsInt() || f.IsInf() {
			s.Errorf(e.Range(), "", "%s must be from %d to %d", what, low, high)
		} else {
			s.Errorf(e.Range(), "", "%s must be a whole number", what)
		}
		return 0, false
	}
	if n < int64(low) || n > int64(high) {
		s.Errorf(e.Range(), "", "%s must be from %d to %d, not %d", what, low, high, n)
		return 0, false
	}
	return int(n), true
}

// Written is what stands there, for "wants a number, not ...": a string itself, and of everything else what it is.
func (s *Source) Written(e hclsyntax.Expression) string {
	if v, _, ok := s.Literal(e); ok && len(v) <= maxNumeral {
		return strconv.Quote(v)
	}
	return Describe(e)
}

// Boolean reads true or false, with or without quotes, or another word for it.
func (s *Source) Boolean(e hclsyntax.Expression, what string) (v, ok bool) {
	if l, ok := Unwrap(e).(*hclsyntax.LiteralValueExpr); ok && !l.Val.IsNull() && l.Val.Type() == cty.Bool {
		return l.Val.True(), true
	}
	word := hcl.ExprAsKeyword(Unwrap(e))
	if word == "" {
		word, _, _ = s.Literal(e)
	}
	if v, ok := truths[strings.ToLower(config.Tidy(word))]; ok {
		return v, true
	}
	s.Errorf(e.Range(), "write true or false", "%s must be true or false, not %s", what, s.Written(e))
	return false, false
}

// Duration reads a time such as "500ms", "2s" or "1h30m", from low to high.
func (s *Source) Duration(e hclsyntax.Expression, what string, low, high time.Duration) (time.Duration, bool) {
	v, isString, ok := s.Literal(e)
	if !isString {
		hint := DurationHint("")
		if _, ok := Number(e); ok {
			n := string(e.Range().SliceBytes(s.Src))
			hint = fmt.Sprintf("write the unit too: %q, or %q", n+"s", n+"ms")
		}
		s.Errorf(e.Range(), hint, "%s must be a duration, not %s", what, Describe(e))
		return 0, false
	}
	if !ok {
		return 0, false
	}
	d, ok := DurationOf(v)
	if !ok {
		s.Errorf(e.Range(), DurationHint(v), "%q is not a duration", v)
		return 0, false
	}
	if d < low || d > high {
		s.Errorf(e.Range(), "", "%s must be from %s to %s, not %s", what, ShortDuration(low), ShortDuration(high), config.Tidy(v))
		return 0, false
	}
	return d, true
}

// ShortDuration writes a duration without the zeros that String adds: "1m", not "1m0s".
func ShortDuration(d time.Duration) string {
	v := d.String()
	if d >= time.Minute && strings.HasSuffix(v, "m0s") {
		v = strings.TrimSuffix(v, "0s")
		if d >= time.Hour && strings.HasSuffix(v, "h0m") {
			v = strings.TrimSuffix(v, "0m")
		}
	}
	return v
}

// Entry is one element of a map.
type Entry struct{ Key, Value Text }

// StrMap reads a map of strings, in written order.
func (s *Source) StrMap(e hclsyntax.Expression, what string) []Entry {
	var all []Entry
	s.EachOf(e, what, func(key Text, value hclsyntax.Expression, what string) {
		if v, ok := s.Str(value, what); ok {
			all = append(all, Entry{key, Text{v, value.Range()}})
		}
	})
	return all
}

// EachOf calls f for the elements of a map, in written order, with what to call each in a finding.
func (s *Source) EachOf(e hclsyntax.Expression, what string, f func(key Text, value hclsyntax.Expression, what string)) {
	m, ok := Unwrap(e).(*hclsyntax.ObjectConsExpr)
	if !ok {
		s.Errorf(e.Range(), `write { "x-name" = "value" }`, "%s must be a map, not %s", what, Describe(e))
		return
	}
	if len(m.Items) == 0 {
		s.Errorf(e.Range(), "delete it, or write at least one", "%s is an empty map", what)
	}
	for _, item := range m.Items {
		if key, ok := s.key(item.KeyExpr); ok {
			f(Text{key, item.KeyExpr.Range()}, item.ValueExpr, fmt.Sprintf("%q of %s", key, what))
		}
	}
}

// key reads the key of a map's element: a string, or a bare word.
func (s *Source) key(e hclsyntax.Expression) (string, bool) {
	if k, ok := e.(*hclsyntax.ObjectConsKeyExpr); ok {
		if word := hcl.ExprAsKeyword(k.Wrapped); word != "" && !k.ForceNonLiteral {
			return word, true
		}
		e = k.Wrapped
	}
	return s.Str(e, "the key of a map")
}

// OneOf reads a string that is one of the given words.
func (s *Source) OneOf(e hclsyntax.Expression, what string, words ...string) (string, bool) {
	v, ok := s.Str(e, what)
	if !ok {
		return "", false
	}
	for _, w := range words {
		if v == w {
			return v, true
		}
	}
	s.Errorf(e.Range(), DidYouMean(v, words, what+" is one of"), "%q is not a value of %s", v, what)
	return "", false
}

// Decimal reads a number from low to high, which need not be whole, with or without quotes. "20%" is 0.2.
func (s *Source) Decimal(e hclsyntax.Expression, what string, low, high float64) (float64, bool) {
	f, ok := Number(e)
	if v, _, isText := s.Literal(e); !ok && isText {
		part, percent := strings.CutSuffix(config.Tidy(v), "%")
		if f, ok = numeral(part); ok && percent {
			f.Quo(f, big.NewFloat(100))
		}
	}
	if !ok {
		s.Errorf(e.Range(), "", "%s must be a number, not %s", what, s.Written(e))
		return 0, false
	}
	v, _ := f.Float64()
	if v < low || v > high {
		hint := ""
		if p := v / 100; high == 1 && p >= low && p <= high {
			hint = fmt.Sprintf("%s %% is %s", Short(v), Short(p))
		}
		s.Errorf(e.Range(), hint, "%s must be from %s to %s, not %s", what, Short(low), Short(high), e.Range().SliceBytes(s.Src))
		return 0, false
	}
	return v, true
}

func Short(v float64) string { return fmt.Sprintf("%g", v) }

// MaxRate bounds a minimum rate. Who wants more than this of every client means something else.
const MaxRate = 1 << 20

// BytesPerSecond reads a minimum rate: a number, or a size with or without "/s" behind it.
func (s *Source) BytesPerSecond(e hclsyntax.Expression, what string) (int, bool) {
	v, isString, ok := s.Literal(e)
	if !isString {
		return s.Integer(e, what, 0, MaxRate)
	}
	if !ok {
		return 0, false
	}
	n := SizeOf(strings.TrimSuffix(strings.ToLower(config.Tidy(v)), "/s"))
	switch {
	case n < 0:
		s.Errorf(e.Range(), "write the number of bytes per second: 500", "%s must be a number, not %q", what, v)
	case n > MaxRate:
		s.Errorf(e.Range(), "", "%s must be from 0 to %d, not %d", what, MaxRate, n)
	default:
		return int(n), true
	}
	return 0, false
}

// Size reads a number of bytes: a number, or one with its unit such as "64KiB".
func (s *Source) Size(e hclsyntax.Expression, what string, low, high int64) (int64, bool) {
	n := int64(-1)
	v, isString, ok := s.Literal(e)
	if f, is := Number(e); is && f.IsInt() && f.Sign() >= 0 {
		n, _ = f.Int64()
	} else if isString && !ok {
		return 0, false
	} else if isString {
		n = SizeOf(v)
	}
	if n < 0 {
		s.Errorf(e.Range(), SizeHint(v), "%s must be a size, not %s", what, e.Range().SliceBytes(s.Src))
		return 0, false
	}
	if n < low || n > high {
		s.Errorf(e.Range(), "", "%s must be from %s to %s", what, config.SizeText(low), config.SizeText(high))
		return 0, false
	}
	return n, true
}

// IsText reports whether e is a literal string.
func IsText(e hclsyntax.Expression) bool {
	l, ok := e.(*hclsyntax.LiteralValueExpr)
	return ok && !l.Val.IsNull() && l.Val.Type() == cty.String
}
