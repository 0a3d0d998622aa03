package nginx

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// variables are those of which skein has the same.
var variables = map[string]string{
	"host": "host", "http_host": `header["host"]`, "request_uri": "uri", "uri": "path", "document_uri": "path", "args": "query", "query_string": "query", "scheme": "scheme", "remote_addr": "client",
	"server_port": "port", "request_method": "method", "request_id": "request_id", "ssl_server_name": "sni", "binary_remote_addr": "client", "realip_remote_addr": "client", "proxy_protocol_addr": "client",
	"proxy_add_x_forwarded_for": "client", // skein does not pass on what a client says there
}

// text turns a value of the site into ours.
func (s *site) text(v string) (draft.Text, error) {
	name := "$host"
	if len(s.names) > 0 && s.names[0] != "_" && !strings.ContainsAny(s.names[0], "*~^") && !strings.HasPrefix(s.names[0], ".") {
		name = s.names[0]
	}
	return textWith(onlyInTexts, strings.NewReplacer("${server_name}", name, "$server_name", name, "$uri$is_args$args", "$request_uri", "$request_uri$is_args$args", "$request_uri").Replace(v))
}

// onlyInTexts are the variables that skein can write, but cannot compare.
var onlyInTexts = map[string]string{"remote_user": "user"}

// text turns a value with variables into ours.
func text(s string) (draft.Text, error) { return textWith(nil, s) }

func textWith(more map[string]string, s string) (draft.Text, error) {
	var t draft.Text
	for s != "" {
		head, tail, found := strings.Cut(s, "$")
		if head != "" {
			t = append(t, draft.Piece{Plain: head})
		}
		if !found {
			break
		}
		name, rest := variable(tail)
		v := orElse(variables[name], more[name])
		if after, is := strings.CutPrefix(rest, "$args"); is && name == "is_args" {
			v, rest = queryAfter("").Value, after
		}
		for prefix, kind := range map[string]string{"http_": "header", "cookie_": "cookie", "arg_": "query"} {
			if key, is := strings.CutPrefix(name, prefix); is && v == "" {
				if kind == "header" {
					key = strings.ReplaceAll(key, "_", "-")
				}
				v = kind + "[" + draft.Quote(key) + "]"
			}
		}
		if v == "" {
			return nil, fmt.Errorf("skein has no value for $%s", name)
		}
		t = append(t, draft.Piece{Value: v})
		s = rest
	}
	return t, nil
}

func variable(s string) (name, rest string) {
	if strings.HasPrefix(s, "{") {
		name, rest, _ = strings.Cut(s[1:], "}")
		return name, rest
	}
	n := 0
	for n < len(s) && (s[n] == '_' || s[n] >= 'a' && s[n] <= 'z' || s[n] >= 'A' && s[n] <= 'Z' || s[n] >= '0' && s[n] <= '9') {
		n++
	}
	return s[:n], s[n:]
}

// condition reads what stands in the brackets of `if`: one variable, compared with a text or an expression.
func (r *reader) condition(words []string) (draft.Cond, error) {
	all := strings.Join(words, " ")
	all = strings.TrimSpace(strings.TrimSuffix(strings.TrimPrefix(all, "("), ")"))
	f := strings.Fields(all)
	if len(f) == 0 || !strings.HasPrefix(f[0], "$") {
		return draft.Never, fmt.Errorf("skein has no such condition")
	}
	if name, _ := variable(f[0][1:]); r.maps["$"+name].inner != nil {
		return r.valueOf(name, all, f)
	}
	if c, ok := secured(all, f); ok {
		return c, nil
	}
	left, err := text(f[0])
	if err != nil {
		return draft.Never, err
	}
	if len(left) != 1 || left[0].Value == "" {
		return draft.Never, fmt.Errorf("a condition can compare only one part of the request")
	}
	operand := left[0].Value
	switch {
	case len(f) == 1 && operand == "query":
		return draft.Matches("uri", `\?.`), nil
	case len(f) == 1:
		return draft.Not(draft.Equal(operand, "")), nil
	}
	value := compared(all, f)
	var c draft.Cond
	switch op := strings.TrimPrefix(f[1], "!"); op {
	case "=":
		if c = draft.Equal(operand, value); operand == "query" && value == "" {
			c = draft.Not(draft.Matches("uri", `\?.`))
		} else if operand == "query" {
			c = draft.Matches("uri", `\?`+regexp.QuoteMeta(value)+"$")
		}
	case "~", "~*":
		expr, ok := draft.Expression(value)
		if !ok {
			return draft.Never, fmt.Errorf("skein's regular expressions (RE2) do not support %s", value)
		}
		if operand == "query" {
			operand, expr = "uri", draft.InQuery(expr)
		}
		if op == "~*" {
			expr = "(?i)" + expr
		}
		c = draft.Matches(operand, expr)
	default:
		return draft.Never, fmt.Errorf("skein has no such condition")
	}
	if strings.HasPrefix(f[1], "!") {
		c = draft.Not(c)
	}
	return c, nil
}

// secured reads a condition about what there is with TLS alone.
func secured(all string, f []string) (c draft.Cond, ok bool) {
	if name, _ := variable(f[0][1:]); name != "https" && name != "ssl_protocol" && name != "ssl_cipher" {
		return c, false
	}
	c = draft.Equal("scheme", "https")
	if len(f) == 1 {
		return c, true
	}
	value := compared(all, f)
	if value != "" && value != "on" || f[1] != "=" && f[1] != "!=" {
		return c, false
	}
	if (value == "") == (f[1] == "=") {
		c = draft.Not(c)
	}
	return c, true
}

// compared is what stands behind the sign of a comparison.
func compared(all string, f []string) string {
	return strings.Trim(strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(all[len(f[0]):]), f[1])), `"'`)
}

// valueOf reads a condition about the variable of a `map` or `geo`.
func (r *reader) valueOf(name, all string, f []string) (draft.Cond, error) {
	matches := func(v string) bool { return v != "" && v != "0" }
	if len(f) > 1 {
		value := compared(all, f)
		switch f[1] {
		case "=":
			matches = func(v string) bool { return v == value }
		case "!=":
			matches = func(v string) bool { return v != value }
		default:
			return draft.Never, fmt.Errorf("skein has no such condition")
		}
	}
	c, ok := r.mapped(name, matches)
	if !ok || slices.ContainsFunc(valuesOf(r.maps["$"+name]), variableUse.MatchString) {
		return c, fmt.Errorf("skein has no condition for $%s", name)
	}
	return c, nil
}
