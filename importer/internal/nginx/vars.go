package nginx

import (
	"fmt"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// variables are those of which skein has the same.
var variables = map[string]string{
	"host": "host", "http_host": `header["host"]`, "request_uri": "uri", "uri": "path", "document_uri": "path", "args": "query", "query_string": "query", "scheme": "scheme", "remote_addr": "client",
	"server_port": "port", "request_method": "method", "request_id": "request_id", "ssl_server_name": "sni", "binary_remote_addr": "client", "proxy_protocol_addr": "client",
	"proxy_add_x_forwarded_for": "client", // skein does not pass on what a client says there
}

// text turns a value of the site into ours.
func (s *site) text(v string) (draft.Text, error) {
	name := "$host"
	if len(s.names) > 0 && s.names[0] != "_" && !strings.ContainsAny(s.names[0], "*~^") && !strings.HasPrefix(s.names[0], ".") {
		name = s.names[0]
	} else if (assignments{"$server_name": ""}).expand(v) != v {
		s.r.note(s.directive, draft.Changed, "its first name is no host, so $server_name becomes the host of the request", "")
	}
	return textWith(s.r.inTexts, wholeTarget().ReplaceAllLiteralString(assignments{"$server_name": name}.expand(v), "$request_uri"))
}

var wholeTarget = draft.Pattern(`\$(?:request_)?uri\$is_args\$args\b`)

// text turns a value with variables into ours.
func text(s string) (draft.Text, error) { return textWith(nil, s) }

// textWith is text with a function for the variables that are no parts of the request.
func textWith(more func(name string) (string, error), s string) (draft.Text, error) {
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
		v := variables[name]
		if query := queryUse().FindString(rest); name == "is_args" && query != "" && strings.HasPrefix(rest, query) {
			v, rest = queryAfter("").Value, rest[len(query):]
		}
		for prefix, kind := range map[string]string{"http_": "header", "cookie_": "cookie", "arg_": "query"} {
			if key, is := strings.CutPrefix(name, prefix); is && v == "" {
				if kind == "header" {
					key = strings.ReplaceAll(key, "_", "-")
				}
				if v = kind + "[" + draft.Quote(key) + "]"; kind != "header" {
					v = "raw(" + v + ")"
				}
			}
		}
		if v == "" && more != nil {
			var err error
			if v, err = more(name); err != nil {
				return nil, err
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

// decoded returns a value without its raw(), for the settings that do not have it.
func decoded(value string) string {
	if inner, is := strings.CutPrefix(value, "raw("); is {
		return strings.TrimSuffix(inner, ")")
	}
	return value
}

func variable(s string) (name, rest string) {
	if strings.HasPrefix(s, "{") {
		name, rest, _ = strings.Cut(s[1:], "}")
		return name, rest
	}
	if s != "" && s[0] >= '1' && s[0] <= '9' {
		return s[:1], s[1:]
	}
	n := 0
	for n < len(s) && (s[n] == '_' || s[n] >= 'a' && s[n] <= 'z' || s[n] >= 'A' && s[n] <= 'Z' || s[n] >= '0' && s[n] <= '9') {
		n++
	}
	return s[:n], s[n:]
}
