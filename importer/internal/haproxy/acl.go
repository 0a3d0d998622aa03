package haproxy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// predefined are the conditions that every haproxy has.
var predefined = map[string][]string{
	"TRUE": {"always_true"}, "FALSE": {"always_false"}, "HTTP": {"always_true"}, "HTTP_1.0": nil, "HTTP_1.1": nil, "HTTP_2.0": nil,
	"LOCALHOST": {"src", "127.0.0.1/8", "::1"}, "METH_CONNECT": {"method", "CONNECT"}, "METH_DELETE": {"method", "DELETE"}, "METH_GET": {"method", "GET", "HEAD"},
	"METH_HEAD": {"method", "HEAD"}, "METH_OPTIONS": {"method", "OPTIONS"}, "METH_POST": {"method", "POST"}, "METH_PUT": {"method", "PUT"}, "METH_TRACE": {"method", "TRACE"},
	"HTTP_URL_SLASH": {"path_beg", "/"}, "WAIT_END": {"always_true"}, "REQ_CONTENT": {"always_true"},
}

// impossible says why a condition cannot be carried over.
type impossible struct{ why, way string }

func (e *impossible) Error() string { return e.why }

// when reads what stands behind `if` or `unless` in words, from the place of that word on. Without either it is always true.
func (t *site) when(words []string) (draft.Cond, error) {
	i := slices.IndexFunc(words, func(w string) bool { return w == "if" || w == "unless" })
	if i < 0 {
		return draft.Always, nil
	}
	outer := t.decodes
	defer func() { t.decodes = outer }()
	t.decodes = slices.ContainsFunc(words[i+1:], func(w string) bool {
		return decodes(w) || slices.ContainsFunc(t.acls[strings.TrimLeft(w, "!")],
			func(l line) bool { return decodes(l.word(2)) })
	})
	c, err := t.condition(words[i+1:], admitting(words, words[i] == "unless"))
	if err == nil && words[i] == "unless" {
		c = draft.Not(c)
	}
	return c, err
}

// admitting returns whether a test of a rule lets clients in, by whether it has a "!". Such a test
// must not match more than in haproxy.
func admitting(rule []string, unless bool) func(turned bool) bool {
	action := rule[0]
	if len(rule) > 2 && action == "tcp-request" {
		action = rule[2]
	} else if len(rule) > 1 && action == "http-request" {
		action = rule[1]
	}
	return func(turned bool) bool {
		switch action {
		case "allow", "accept":
			return turned == unless
		case "deny", "block", "reject", "tarpit", "silent-drop", "auth", "return", "redirect":
			return turned != unless
		}
		return false
	}
}

func decodes(fetch string) bool { return strings.Contains(fetch, ",url_dec") }

// condition reads names and tests in braces: those beside one another are all needed, and of what `or` parts one is.
func (t *site) condition(words []string, admits func(turned bool) bool) (draft.Cond, error) {
	defer func(admits, refuses bool) { t.admits, t.refuses = admits, refuses }(t.admits, t.refuses)
	var any, all []draft.Cond
	turned := false
	for i := 0; i < len(words); i++ {
		w := words[i]
		if w == "||" || strings.EqualFold(w, "or") {
			any, all = append(any, draft.And(all...)), nil
			continue
		}
		for strings.HasPrefix(w, "!") {
			turned, w = !turned, w[1:]
		}
		t.admits, t.refuses = admits(turned), admits(!turned)
		var c draft.Cond
		var err error
		switch {
		case w == "":
			continue // the sign alone: it belongs to the next word
		case w == "{":
			end := i + 1
			for end < len(words) && words[end] != "}" {
				end++
			}
			c, err = t.compared(t.now, words[i+1:end])
			i = end
		default:
			c, err = t.named(w)
		}
		if err != nil && !t.tolerant {
			return draft.Never, err
		} else if err != nil {
			c = draft.Unknown(w)
		}
		if turned {
			c = draft.Not(c)
		}
		all, turned = append(all, c), false
	}
	return draft.Or(append(any, draft.And(all...))...), nil
}

// named is the condition of an `acl`: of several lines with one name, one is enough.
func (t *site) named(name string) (draft.Cond, error) {
	lines := t.acls[name]
	if len(lines) == 0 {
		words, known := predefined[name]
		if !known {
			return draft.Never, &impossible{fmt.Sprintf("there is no acl %q", name), "give the file that has it too"}
		}
		if tcp := map[string][]string{"HTTP": {"req.proto_http"}, "REQ_CONTENT": {"req.len", "gt", "0"}}[name]; t.tcp && tcp != nil && (t.sniffs || name == "HTTP") {
			words = tcp
		}
		if words == nil {
			return draft.Never, &impossible{"a condition cannot use the version of HTTP", ""}
		}
		return t.test(words)
	}
	var any []draft.Cond
	for _, l := range lines {
		c, err := t.compared(l, l.from(2))
		if err != nil {
			return draft.Never, err
		}
		any = append(any, c)
	}
	return draft.Or(any...), nil
}

// compared is test, which never fails for a tolerant site. The words stand in l.
func (t *site) compared(l line, words []string) (draft.Cond, error) {
	if t.hasForgotten(l, words) {
		t.r.note(t.now, draft.Changed, "haproxy no longer knows `"+words[0]+"` when the response comes, so this test is never true", "write a `rule` if it should be")
		return draft.Never, nil
	}
	c, err := t.test(words)
	if err != nil && t.tolerant {
		return draft.Unknown(strings.Join(words, " ")), nil
	}
	return c, err
}

// pattern is how haproxy compares what it has fetched.
type pattern struct {
	how    string // "str", "beg", "end", "sub", "dir", "dom", "reg", "found", "ip", "int", "bool"
	fold   bool
	values []string

	// Beside a comparison of the decoded path, the others are about the path as it was sent.
	asSent bool

	// The test lets clients in. Host then counts with its port and its final dot.
	admits bool

	// The test keeps clients out. A parameter then also matches with needless escapes.
	refuses bool

	// Of a header with a list, only the first element counts, or the list as one text.
	first, whole bool
}

// test reads a fetch, its flags, and the values of which one has to match.
func (t *site) test(words []string) (draft.Cond, error) {
	if len(words) == 0 {
		return draft.Never, &impossible{"the condition is empty", ""}
	}
	if c, is, err := t.hasKey(words); is {
		return c, err
	}
	if c, is := protocolTest(words); is && t.sniffs {
		return c, nil
	} else if is && t.tcp && t.decrypts() {
		return draft.Never, &impossible{"skein tells protocols apart only before it terminates TLS", "pass the decrypted connections to a second frontend on the loopback address, with `protocol` routes"}
	} else if is && t.tcp {
		return draft.Never, &impossible{"the protocol is converted only after `tcp-request inspect-delay` and `content`, and without other conditions than TLS names",
			"write routes with `protocol`"}
	}
	if t.tcp && words[0] == "dst" && !t.counting {
		return draft.Never, &impossible{"this rule for tcp cannot compare the address that the client connected to", "write a frontend for each address"}
	}
	p := pattern{asSent: t.decodes && !decodes(words[0]), admits: t.admits, refuses: t.refuses}
	rest, listed := words[1:], draft.Never
	for len(rest) > 0 && strings.HasPrefix(rest[0], "-") && len(rest[0]) == 2 {
		flag := rest[0]
		rest = rest[1:]
		switch flag {
		case "-i":
			if p.values != nil && !p.fold {
				return t.partlyFolded(words[:len(words)-len(rest)-1], p.how, rest)
			}
			p.fold = true
		case "-M":
			return draft.Never, &impossible{"a file of patterns cannot have values beside them", "write the patterns alone into a file, and import again without -M"}
		case "-m", "-f", "-u":
			if len(rest) == 0 {
				return draft.Never, &impossible{flag + " has no value", ""}
			}
			if flag == "-m" {
				p.how = rest[0]
			} else if flag == "-f" {
				more, err := t.patterns(rest[0])
				if err != nil {
					return draft.Never, err
				}
				if t.r.tools.sockets != nil && words[0] == "src" {
					c := draft.Never
					if more != nil {
						c, err = fetch("src", pattern{values: more})
					}
					if err != nil {
						return draft.Never, err
					}
					listed, more = draft.Or(listed, t.r.changeable(t.now, rest[0], c)), nil
				} else if t.r.tools.sockets != nil {
					t.r.note(t.now, draft.Changed, "the socket cannot change the entries of "+rest[0], "")
				}
				p.values = append(p.values, more...)
			}
			rest = rest[1:]
		case "--":
			p.values, rest = append(p.values, rest...), nil
		}
	}
	// HAProxy takes a repeated -i as one more value, which no request is meant to have.
	p.values = append(p.values, slices.DeleteFunc(slices.Clone(rest), func(v string) bool { return v == "-i" && !strings.Contains(words[0]+p.how, "sub") })...)
	if !listed.IsNever() && p.values == nil {
		return listed, nil
	} else if !listed.IsNever() {
		c, err := fetch(words[0], p)
		return draft.Or(listed, c), err
	}
	if c, is, err := responseTest(words[0], p); is && t.responding {
		return c, err
	}
	if how, is := strings.CutPrefix(words[0], "ssl_fc_sni"); is && t.tcp && t.counting && t.getsDecrypted() {
		p.how = orElse(p.how, strings.TrimPrefix(how, "_"))
		return compare(draft.TerminatedSNI, p)
	}
	if name, is := strings.CutPrefix(words[0], "nbsrv("); is && (t.monitoring || t.counting) {
		return t.serverCount(strings.TrimSuffix(name, ")"), p.values)
	}
	if v := strings.Join(p.values, " "); strings.Contains(words[0], "hdr_cnt(") && (v == "eq 1" || v == "1") {
		// HAProxy counts the elements of a list, and a guard sees several lines as a list.
		p.values = nil
		present, err := fetch(words[0], p)
		list, _ := fetch(strings.Replace(words[0], "hdr_cnt(", "hdr_sub(", 1), pattern{values: []string{","}})
		return draft.And(present, draft.Not(list)), err
	}
	if strings.Contains(strings.ToLower(words[0]), "(x-forwarded-") && len(t.proxies) == 0 {
		t.r.note(t.now, draft.Changed, "servers get X-Forwarded-For and X-Forwarded-Proto only from trusted proxies, else skein writes its own",
			"write the proxies in front of skein into `trusted`")
	}
	if c, is, err := t.exceeded(words[0], p); is {
		return c, err
	}
	if base, _, _ := strings.Cut(words[0], ","); t.tcp && (strings.HasPrefix(base, "req_ssl_sni") || strings.HasPrefix(base, "req.ssl_sni")) {
		var same bool
		if p, same = named(p); !same && t.now.file != "" { // A rule that uses it has the place.
			t.r.note(t.now, draft.Changed, "skein compares whole labels at the end of a name: example.com matches a.example.com, but not myexample.com or example.com.au", "add such names to `sni`")
		}
	}
	return fetch(words[0], p)
}

// partlyFolded converts a test with -i behind a file. The flag applies only to the rest.
func (t *site) partlyFolded(before []string, how string, rest []string) (draft.Cond, error) {
	exact, err := t.test(before)
	if len(rest) == 0 {
		return exact, err
	}
	folded, failed := t.test(append([]string{before[0], "-i", "-m", how}, rest...))
	return draft.Or(exact, folded), cmp.Or(err, failed)
}

// patterns reads a file with a value in each line.
func (t *site) patterns(path string) (values []string, err error) {
	text, err := t.r.file(t.section.line, path)
	if err != nil {
		return nil, &impossible{draft.Unreadable(path, err), draft.WayToRead(err)}
	}
	for _, l := range strings.Split(text, "\n") {
		if l = strings.TrimSpace(l); l != "" && l[0] != '#' {
			values = append(values, l)
		}
	}
	return values, nil
}
