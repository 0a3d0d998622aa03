package haproxy

import (
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// shorthands are the letters that log formats have for values.
var shorthands = map[string]string{
	"ci": "client", "cp": "client_port", "fi": "destination", "f": "frontend", "H": "node", "HV": "protocol", "fp": "port", "HM": "method", "HP": "path", "HPO": "path", "HU": "uri", "HQ": "", "ID": "request_id", "sslv": "tls.version", "sslc": "",
}

// values are the fetches of which texts have the same.
var values = map[string]string{
	"src": "client", "dst_port": "port", "path": "path", "url": "uri", "pathq": "uri", "capture.req.uri": "uri", "query": "query", "method": "method", "capture.req.method": "method",
	"unique-id": "request_id", "uuid": "request_id", "uuid()": "request_id", "ssl_fc_sni": "sni", "ssl_c_s_dn(cn)": "client_certificate.common_name", "ssl_c_s_dn(CN)": "client_certificate.common_name", "ssl_c_s_dn": "client_certificate.subject",
	"ssl_c_i_dn": "client_certificate.issuer", "src_port": "client_port", "dst": "destination", "fe_name": "frontend", "hostname": "node", "ssl_fc_protocol": "tls.version",
}

// text reads a log format: characters, and values between %[ and ] or behind a %.
func text(s string) (draft.Text, error) {
	var t draft.Text
	plain := ""
	flush := func() {
		if plain != "" {
			t, plain = append(t, draft.Piece{Plain: plain}), ""
		}
	}
	for s != "" {
		head, tail, found := strings.Cut(s, "%")
		plain += head
		if s = tail; !found {
			break
		}
		if strings.HasPrefix(s, "%") {
			plain, s = plain+"%", s[1:]
			continue
		}
		if strings.HasPrefix(s, "{") { // flags; haproxy does not add the quotes of +Q to headers
			flags, rest, _ := strings.Cut(s[1:], "}")
			if s = rest; flags != "+Q" {
				return nil, &impossible{"skein has no flags for values: {" + flags + "}", ""}
			}
		}
		var value string
		if inner, is := strings.CutPrefix(s, "["); is {
			end := strings.IndexByte(inner, ']')
			if end < 0 {
				return nil, &impossible{"a value is not closed: " + s, ""}
			}
			v, err := fetched(inner[:end])
			if err == nil {
				v, err = occurrence(inner[:end], v)
			}
			if err != nil {
				return nil, err
			}
			value, s = v, inner[end+1:]
		} else {
			n := 0
			for n < len(s) && (s[n] >= 'a' && s[n] <= 'z' || s[n] >= 'A' && s[n] <= 'Z') {
				n++
			}
			if n == 0 {
				plain += "%" // of an address that is escaped already
				continue
			}
			if value = shorthands[s[:n]]; value == "" {
				return nil, &impossible{"skein has no value for %" + s[:n], ""}
			}
			s = s[n:]
		}
		flush()
		t = append(t, draft.Piece{Value: value})
	}
	flush()
	return t, nil
}

var numberedHeader = draft.Pattern(`^(?:req\.)?hdr(?:_ip)?\(([^,)]+), *(-?[0-9]+)\)`)

// occurrence narrows the header in value to the element of its list that the fetch names.
func occurrence(fetch, value string) (string, error) {
	m := numberedHeader().FindStringSubmatch(fetch)
	if m == nil {
		return value, nil
	}
	others := map[string]string{"1": " *,.*", "-1": "^.*, *"}[m[2]]
	if others == "" {
		return "", &impossible{"only the first and the last value of a header are converted", "write it with `replace(...)`"}
	}
	header := "header[" + draft.Quote(m[1]) + "]"
	return strings.Replace(value, header, "replace("+header+", "+draft.Quote(others)+`, "")`, 1), nil
}

// fetched is a fetch with its converters as a value of a text.
func fetched(s string) (string, error) {
	if search, with, ok := substituted("%[" + s + "]"); ok {
		value := map[bool]string{true: "path", false: "uri"}[strings.HasPrefix(s, "path,")]
		return "replace(" + value + ", " + draft.Quote(search) + ", " + draft.Quote(groups(with)) + ")", nil
	}
	if of, rest, is := strings.Cut(s, ",regsub("); is {
		if search, with, ok := substituted("%[path,regsub(" + rest + "]"); ok && !strings.Contains(rest, "),regsub(") {
			value, err := fetched(of)
			return "replace(" + value + ", " + draft.Quote(search) + ", " + draft.Quote(groups(with)) + ")", err
		}
	}
	if s == "ssl_fc,iif(https,http)" {
		return "scheme", nil
	}
	name, converters, _ := strings.Cut(strings.TrimSpace(s), ",")
	if strings.Contains(name, "(") && !strings.HasSuffix(name, ")") { // the comma stood between the brackets
		rest, more, _ := strings.Cut(converters, ")")
		name, converters = name+","+rest+")", strings.TrimPrefix(more, ",")
	}
	base, arg, _ := strings.Cut(strings.TrimSuffix(name, ")"), "(")
	v := values[name]
	if constant, is := strings.CutPrefix(name, "str("); is {
		return "", &impossible{"write " + strconv.Quote(strings.TrimSuffix(constant, ")")) + " as it is", ""}
	}
	if kind := keyed[base]; v == "" && kind != "" && arg != "" && !strings.HasSuffix(base, "_cnt") {
		arg, _, _ = strings.Cut(arg, ",")
		v = kind + "[" + draft.Quote(arg) + "]"
	}
	if v == "" {
		return "", &impossible{"skein has no value for `" + name + "`", ""}
	}
	for c := range strings.SplitSeq(converters, ",") {
		switch {
		case c == "":
		case c == "lower":
			v = "lower(" + v + ")"
		case strings.HasPrefix(c, "url_enc"):
			v = "urlencode(" + v + ")"
		case strings.HasPrefix(c, "field(1") && strings.EqualFold(arg, "host"):
			v = "host"
		case c == ":)":
		default:
			return "", &impossible{"skein has no converter `" + c + "`", ""}
		}
	}
	return v, nil
}
