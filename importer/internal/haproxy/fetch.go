package haproxy

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// suffixes are endings of a fetch that say how it is compared: path_beg is path with -m beg.
var suffixes = []string{"beg", "end", "sub", "dir", "dom", "reg", "len"}

// Fetches of which skein's conditions have the same, by their names without an ending.
var fetches = map[string]string{
	"path": "path", "pathq": "uri", "url": "uri", "capture.req.uri": "uri", "query": "query", "base": "", "method": "method", "capture.req.method": "method",
	"ssl_fc_sni": "sni", "req_ssl_sni": "sni", "req.ssl_sni": "sni", "req_ssl_alpn": "alpn", "req.ssl_alpn": "alpn",
}

// keyed are fetches with the name of what they fetch in brackets.
var keyed = map[string]string{
	"hdr": "header", "req.hdr": "header", "req.fhdr": "header", "hdr_ip": "header", "capture.req.hdr": "", "cook": "cookie", "req.cook": "cookie",
	"url_param": "query", "urlp": "query", "hdr_cnt": "header", "req.hdr_cnt": "header", "hdr_val": "", "req.hdr_val": "",
}

// fetch turns a comparison into a condition.
func fetch(name string, p pattern) (draft.Cond, error) {
	name, converters, _ := strings.Cut(name, ",")
	base, arg, _ := strings.Cut(strings.TrimSuffix(name, ")"), "(")
	base = strings.ToLower(base)
	if converters != "" && (base == "ssl_fc" && converters != "not" || base == "dst_port") {
		return draft.Never, &impossible{"skein has no converter `" + converters + "`", ""}
	}
	switch base {
	case "always_true":
		return draft.Always, nil
	case "always_false":
		return draft.Never, nil
	case "http_auth":
		return draft.Equal(draft.Authenticated, arg), nil
	case "http_auth_group":
		if len(p.values) == 0 || p.how != "" {
			return draft.Never, &impossible{"a group of users needs its whole name", "write a `userlist` for each group"}
		}
		var groups []string
		for _, group := range p.values {
			groups = append(groups, arg+"/"+group)
		}
		return draft.Equal(draft.Authenticated, groups...), nil
	case "src":
		if converters != "" {
			return draft.Never, &impossible{"skein has no converter `" + converters + "`", "write the networks into a `list`, and `when = in_list(client, \"NAME\")`"}
		}
		return addresses(p, draft.In)
	case "dst":
		if converters == "" {
			return addresses(p, draft.At)
		}
	case "ssl_fc":
		if converters == "not" {
			return boolean(draft.Not(draft.Equal("scheme", "https")), p), nil
		}
		return boolean(draft.Equal("scheme", "https"), p), nil
	case "dst_port":
		if len(p.values) > 0 && p.values[0] == "eq" {
			p.values = p.values[1:]
		}
		for _, v := range p.values {
			if _, ok := number(v); !ok {
				return draft.Never, &impossible{"a condition cannot compare a range of ports", "write one_of(port, [\"8080\", \"8081\"])"}
			}
		}
		return draft.Equal("port", p.values...), nil
	case "req_ssl_hello_type", "req.ssl_hello_type":
		return boolean(draft.Equal("sni", "*"), p), nil
	case "res.hdr", "res.fhdr", "shdr", "res.hdr_cnt", "res.hdr_sub", "shdr_sub":
		if p.how != "found" && base != "res.hdr_cnt" { // Equal stands only for the presence.
			return draft.StartsWith(draft.Answered, strings.ToLower(orElse(arg, "*"))), nil
		}
		return draft.Equal(draft.Answered, strings.ToLower(arg)), nil
	case "nbsrv":
		return draft.Never, &impossible{"`nbsrv` is not converted in this rule", "write a route with `when = has_servers(\"NAME\", 2)`, or servers with `backup = true`"}
	case "srv_is_up", "be_conn", "connslots", "queue", "avg_queue":
		return draft.Never, &impossible{"a condition cannot use the state of servers", "servers with `backup = true` in the same backend take over when the others are down"}
	}
	if how := cmp.Or(p.how, strings.TrimPrefix(strings.TrimPrefix(base, "base"), "_"), "str"); (base == "base" || base == "base_beg") && (how == "str" || how == "beg") && converters == "" {
		p.how = how
		return hostAndPath(p)
	}
	p.admits = p.admits && (converters == "" || converters == "lower")
	operand, err := operandOf(base, arg, &p)
	if err != nil {
		return draft.Never, err
	}
	folded := p.fold
	if err := convert(&operand, converters, &p); err != nil {
		return draft.Never, err
	}
	if n := len(p.values); p.fold && !folded && p.how != "reg" && n > 0 {
		// The converter `lower` never gives a value with capitals.
		if p.values = slices.DeleteFunc(p.values, func(v string) bool { return v != strings.ToLower(v) }); len(p.values) == 0 {
			return draft.Never, nil
		}
	}
	if strings.EqualFold(operand, `header["host"]`) && anyPort(p.values) && !p.admits && (p.how == "" || p.how == "str") {
		return hostsAndPorts(p), nil
	}
	if operand == "host" && !strings.Contains(converters, "(1,") {
		c, err := compare(operand, p)
		p.fold = p.fold || p.how != "reg" || converters == "lower"
		return draft.Or(c, withPort(p)), err
	}
	p.first = strings.HasPrefix(converters, "1)") && base != "req.fhdr"
	p.whole = base == "req.fhdr" && !p.refuses // A guard sees several lines as a list.
	if operand == "path" {
		p.values = slices.Clone(p.values)
		for i, v := range p.values {
			if p.how == "reg" && strings.Contains(converters, "url_dec") {
				p.values[i] = draft.EscapedExpression(v)
			} else if p.how != "reg" && !strings.ContainsAny(v, "%?#") {
				p.values[i] = draft.EscapedPath(v)
			}
		}
		if strings.Contains(converters, "url_dec") {
			return compare(operand, p)
		}
	}
	if operand == "path" || operand == "uri" {
		return comparePath(operand, p)
	}
	if strings.HasPrefix(operand, "query[") && p.how != "found" {
		return compareParameter(operand, p)
	}
	return compare(operand, p)
}

// needsNoPort matches the parts of an expression whose colon a host need not have.
var needsNoPort = draft.Pattern(`\((\?:)?:[^()]*\)\?|\(\?\w*:|\[\^:|\[:\w+:\]`)

// withPort compares the header Host with those values that are about a port, which `host` lacks.
func withPort(p pattern) draft.Cond {
	p.values = slices.DeleteFunc(slices.Clone(p.values), func(v string) bool {
		return !strings.Contains(needsNoPort().ReplaceAllString(v, ""), ":")
	})
	if len(p.values) == 0 {
		return draft.Never
	}
	c, _ := compare(`header["host"]`, p) // The comparison of `host` has the same error.
	return c
}

// compareParameter compares a parameter, which HAProxy does not decode. raw() alone would also find
// the name in another letter case.
func compareParameter(operand string, p pattern) (draft.Cond, error) {
	decoded, err := compare(operand, p)
	raw, _ := compare("raw("+operand+")", p)
	values := strings.Join(p.values, "")
	switch escaped := strings.Contains(values, "%") || p.how != "reg" && strings.Contains(values, "+"); {
	case escaped && p.refuses:
		return raw, err
	case escaped:
		return draft.And(draft.Present(operand), raw), err
	case p.refuses:
		return decoded, err
	}
	return draft.And(decoded, raw), err
}

// comparePath compares the values that are about a spelling with the path as it was sent. The
// resolved path would match more, and a rule may require such a value as well as refuse it.
func comparePath(operand string, p pattern) (draft.Cond, error) {
	if p.asSent && operand == "path" {
		return compare("raw_path", p)
	}
	odd := spellings(p)
	if len(odd) == 0 {
		return compare(operand, p)
	}
	var all []draft.Cond
	var errs []error
	part := func(operand, how string, values ...string) draft.Cond {
		c, err := compare(operand, pattern{how: how, fold: p.fold, values: values})
		errs = append(errs, err)
		return c
	}
	if plain := slices.DeleteFunc(slices.Clone(p.values), func(v string) bool { return slices.Contains(odd, v) }); len(plain) > 0 {
		all = append(all, part(operand, p.how, plain...))
	}
	switch exact := p.how == "" || p.how == "str"; {
	case operand == "path":
		all = append(all, part("raw_path", p.how, odd...))
	case !exact && p.how != "beg": // The value may be in the query.
		all = append(all, part("uri", p.how, odd...), part("raw_path", p.how, odd...))
	default:
		for _, v := range odd {
			path, query, asks := strings.Cut(v, "?")
			switch {
			case asks:
				all = append(all, draft.And(part("raw_path", "str", path), part("query", p.how, query)))
			case exact:
				all = append(all, draft.And(part("raw_path", "str", path), draft.Not(draft.Matches("uri", `\?`))))
			default:
				all = append(all, part("raw_path", "beg", path))
			}
		}
	}
	return draft.Or(all...), cmp.Or(errs...)
}

// hostsAndPorts compares Host with names, of which some have a port.
func hostsAndPorts(p pattern) draft.Cond {
	var bare, ported []string
	for _, v := range p.values {
		if v = strings.ToLower(v); anyPort([]string{v}) {
			ported = append(ported, v)
		} else {
			bare = append(bare, v)
		}
	}
	ported = slices.DeleteFunc(ported, func(v string) bool {
		return slices.Contains(bare, v[:strings.LastIndexByte(v, ':')])
	})
	return draft.Or(draft.Equal("host", bare...), draft.Equal(`lower(header["host"])`, ported...))
}

// spelling matches what the path no longer has when skein has resolved it.
var spelling = draft.Pattern(`\.\.|//|/\./|%($|[0-7])|;|\\`)

// spellings returns the values of p that are about the way in which a client writes a path.
func spellings(p pattern) []string {
	return slices.DeleteFunc(slices.Clone(p.values), func(v string) bool {
		if p.how == "reg" {
			v = strings.NewReplacer(`\\`, `\`, `\.`, ".", `[.]`, ".", ".", "x", `\`, "").Replace(v)
		}
		return !spelling().MatchString(v)
	})
}

// hostAndPath converts a comparison of `base`, which is the host followed by the path.
func hostAndPath(p pattern) (draft.Cond, error) {
	all := draft.Never
	for _, v := range p.values {
		host, rest, found := strings.Cut(v, "/")
		if !found || host == "" || anyPort([]string{host}) {
			return all, &impossible{"a condition compares host and path separately", "write `host` and `path` in a route"}
		}
		path, err := comparePath("path", pattern{how: p.how, fold: p.fold, values: []string{"/" + rest}})
		if err != nil {
			return all, err
		}
		left := "host"
		if p.admits {
			left = `lower(header["host"])`
		}
		all = draft.Or(all, draft.And(draft.Equal(left, strings.ToLower(host)), path))
	}
	return all, nil
}

// operandOf finds what a fetch is called in skein, and how it is compared by its name.
func operandOf(base, arg string, p *pattern) (string, error) {
	for _, s := range suffixes {
		if head, ok := strings.CutSuffix(base, "_"+s); ok && (fetches[head] != "" || keyed[head] != "" || head == "base") {
			base = head
			if p.how == "" {
				p.how = s
			}
			break
		}
	}
	if o := fetches[base]; o != "" {
		return o, nil
	}
	kind := keyed[base]
	switch {
	case kind == "" || arg == "":
		return "", &impossible{"skein has no condition for `" + base + "`", ""}
	case strings.HasSuffix(base, "_cnt"):
		p.how = "cnt"
	case kind == "header" && strings.EqualFold(arg, "host") && p.admits && slices.Contains([]string{"", "str", "end", "reg"}, p.how):
		arg = "host"
	case kind == "header" && strings.EqualFold(arg, "host") && !anyPort(p.values):
		p.fold = p.fold && p.how == "reg" // it is in lower case already, and an expression may not be
		for i, v := range p.values {
			if p.how != "reg" {
				p.values[i] = strings.ToLower(v)
			}
		}
		return "host", nil
	}
	if strings.HasSuffix(base, "_ip") && slices.ContainsFunc(p.values, func(v string) bool { return strings.Contains(v, "/") }) {
		return "", &impossible{"a condition cannot compare a header with a network", "write the proxies in front of skein into `trusted`, and use in_cidr(client, [...])"}
	}
	name, _, _ := strings.Cut(arg, ",")
	return kind + "[" + draft.Quote(name) + "]", nil
}

// lists are headers that have several values in one line, as a rule. haproxy compares each of them.
var lists = []string{"accept", "accept-encoding", "accept-language", "cache-control", "connection", "pragma", "te", "via", "x-forwarded-for", "x-forwarded-proto"}

// listed reports whether left is a header with several values.
func listed(left string) bool {
	name, is := strings.CutPrefix(strings.TrimPrefix(strings.ToLower(left), "response_"), `header["`)
	return is && slices.Contains(lists, strings.TrimSuffix(name, `"]`))
}

// anyPort reports whether a host with its port is among the values.
func anyPort(values []string) bool {
	for _, v := range values {
		if i := strings.LastIndexByte(v, ':'); i >= 0 {
			if _, err := strconv.Atoi(v[i+1:]); err == nil {
				return true
			}
		}
	}
	return false
}

// convert follows the converters behind a fetch. host has no port and is in lower case already.
func convert(operand *string, converters string, p *pattern) error {
	if *operand == "host" && strings.Contains(converters, "(1,") && !strings.Contains(converters, "(1,:)") {
		return &impossible{"skein can take only the port off a host", "write `starts_with(host, \"NAME.\")`"}
	}
	for c := range strings.SplitSeq(converters, ",") {
		switch c = strings.TrimSpace(c); {
		case c == "", c == "lower" && *operand == "host", (strings.HasPrefix(c, "field(1") || strings.HasPrefix(c, "word(1")) && *operand == "host", c == ":)" || c == "1)":
		case (c == "url_dec" || c == "url_dec()") && *operand == "path" && len(spellings(*p)) == 0: // skein compares the decoded path.
		case c == "lower":
			p.fold = true
		default:
			return &impossible{"skein has no converter `" + c + "`", ""}
		}
	}
	return nil
}

func boolean(c draft.Cond, p pattern) draft.Cond {
	if len(p.values) > 0 && (p.values[0] == "0" || strings.EqualFold(p.values[0], "false")) {
		return draft.Not(c)
	}
	return c
}

func addresses(p pattern, in func(...string) draft.Cond) (draft.Cond, error) {
	for _, v := range p.values {
		if _, err := netip.ParseAddr(v); err == nil {
			continue
		}
		if _, err := netip.ParsePrefix(v); err != nil && !strings.Contains(v, "/") {
			return draft.Never, &impossible{v + " is not an address", "write the network itself"}
		}
	}
	return in(p.values...), nil
}

// compare writes a comparison. skein compares exactly; lower() on one side and small letters on the other leave the case out.
func compare(left string, p pattern) (draft.Cond, error) {
	if p.how == "found" && left == "query" {
		return draft.Matches("uri", `\?.`), nil
	}
	if p.how == "found" {
		return draft.Present(left), nil
	}
	if p.how == "cnt" {
		switch strings.Join(p.values, " ") {
		case "", "gt 0", "ge 1", "ne 0":
			return draft.Present(left), nil
		case "0", "eq 0", "lt 1", "le 0":
			return draft.Not(draft.Present(left)), nil
		}
		return draft.Never, &impossible{"a condition cannot count headers", ""}
	}
	if len(p.values) == 0 {
		return draft.Never, &impossible{"the condition has no value to compare with", ""}
	}
	values := make([]string, len(p.values))
	for i, v := range p.values {
		values[i] = v
		if p.fold && p.how != "reg" {
			values[i] = strings.ToLower(v)
			if left == "method" {
				values[i] = strings.ToUpper(v)
			}
		}
	}
	switch {
	case left == "query":
		return asked(values, p)
	case left == "uri" && p.how == "beg" && !strings.Contains(strings.Join(values, ""), "?"):
		left = "path"
	case (left == "raw_path" || p.fold && strings.HasPrefix(left, "raw(")) && (p.how == "" || p.how == "str" || p.how == "beg"):
		for i, v := range values {
			if values[i] = "^" + regexp.QuoteMeta(v); p.how != "beg" {
				values[i] += "$"
			}
		}
		return expressions(left, values, p.fold)
	case listed(left) && !p.whole && (p.how == "" || p.how == "str" || p.how == "beg"):
		end := map[bool]string{true: "", false: `[ \t]*(,|$)`}[p.how == "beg"]
		for i, v := range values {
			values[i] = map[bool]string{true: "^", false: "(^|,)"}[p.first] + `[ \t]*` + regexp.QuoteMeta(v) + end
		}
		return expressions(left, values, p.fold)
	}
	switch p.how {
	case "reg":
		return expressions(left, values, p.fold)
	case "", "str", "beg":
		if p.fold && left != "method" && left != "host" && left != "sni" && left != draft.TerminatedSNI {
			left = "lower(" + left + ")"
		}
		if p.how == "beg" {
			return draft.StartsWith(left, values...), nil
		}
		return draft.Equal(left, values...), nil
	}
	around := map[string][2]string{"end": {"", "$"}, "sub": {"", ""}, "dir": {"(^|/)", "(/|$)"}, "dom": {`(^|[./?:])`, `([./?:]|$)`}}
	if left == "uri" {
		around["dir"] = [2]string{"(^|[/?])", "([/?]|$)"}
	}
	edges, known := around[p.how]
	if !known {
		return draft.Never, &impossible{"skein does not support `-m " + p.how + "`", ""}
	}
	for i, v := range values {
		v = strings.Trim(v, map[string]string{"dir": "/?", "dom": "./?:"}[p.how])
		values[i] = edges[0] + regexp.QuoteMeta(v) + edges[1]
	}
	return expressions(left, values, p.fold)
}

// asked compares what stands behind the "?", of which conditions know that it follows the path.
func asked(values []string, p pattern) (draft.Cond, error) {
	for i, v := range values {
		whole := regexp.QuoteMeta(v)
		switch p.how {
		case "", "str":
			v = `^[^?]*\?` + whole + "$"
		case "beg":
			v = `^[^?]*\?` + whole
		case "end":
			v = `\?(.*)` + whole + "$"
		case "sub":
			v = `\?.*` + whole
		case "reg":
			v = draft.InQuery(v)
		default:
			return draft.Never, &impossible{"skein does not support, for a query, `-m " + p.how + "`", ""}
		}
		values[i] = v
	}
	return expressions("uri", values, p.fold)
}

func expressions(left string, values []string, fold bool) (draft.Cond, error) {
	for i, v := range values {
		v, ok := draft.Expression(v)
		if fold {
			v = "(?i)" + v
		}
		if !ok {
			return draft.Never, &impossible{"skein's regular expressions (RE2) do not support " + v, "write it without look-around and back references"}
		}
		values[i] = v
	}
	return draft.Matches(left, values...), nil
}
