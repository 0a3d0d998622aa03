package haproxy

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// checkRequest is the request of an HTTP check.
type checkRequest struct {
	line
	method, path, body string
	headers            [][2]string
}

// httpCheck writes what a step asks and expects. The first one has the request of `option httpchk`.
func (t *site) httpCheck(b *draft.Block, s step, first bool) {
	q := checkRequest{method: "OPTIONS", path: "/"}
	if first {
		q = t.checkRequest(s)
	}
	if s.send.no > 0 {
		t.checkSend(&q, s.send)
	}
	if q.method != "GET" || q.body != "" {
		b.Set("method", draft.Quote(strings.ToUpper(q.method)))
	}
	if !strings.HasPrefix(q.path, "/") {
		t.r.note(q.line, draft.Changed, "a check needs a path", "")
		q.path = "/"
	}
	b.Set("path", draft.Quote(q.path))
	if q.body != "" {
		b.Set("send", draft.Quote(q.body))
	}
	var more []string
	for _, h := range q.headers {
		switch name := strings.ToLower(h[0]); {
		case name == "connection", name == "content-length", name == "host" && h[1] == "":
			t.r.note(hidden(q.line), draft.Dropped, "the check sets "+h[0]+" itself", "")
		case name == "host":
			b.Set("host", draft.Quote(h[1]))
		default:
			value := t.r.draft.Credential(place(q.line), q.word(0)+" "+q.word(1), t.name+"-check", draft.Field{Name: h[0], Value: draft.Plain(h[1])})
			more = append(more, draft.Quote(h[0])+" = "+value.String())
		}
	}
	if len(more) > 0 {
		b.Set("headers", "{ "+strings.Join(more, ", ")+" }")
	}
	t.expected(b, s.expects)
}

// checkRequest returns the request of `option httpchk`.
func (t *site) checkRequest(s step) checkRequest {
	q := checkRequest{line: t.asks, method: "OPTIONS", path: "/"}
	inherited := len(t.section.own(t.checkRules())) > 0 && len(t.section.own([]line{t.asks})) == 0
	if inherited && s.send.no == 0 {
		t.r.note(t.checkRules()[0], draft.Changed, "the check has the request of `option httpchk` in `defaults`. With this line, haproxy 2.6 sends no request, and finds every server down", "")
	}
	switch a := t.asks.from(2); {
	case inherited && s.send.no > 0: // The section's own steps replace those of `defaults`.
	case len(a) == 1:
		q.path = a[0]
	case len(a) > 1:
		if len(a) == 4 && !strings.Contains(a[2], "\n") {
			a = []string{a[0], a[1], a[2] + "\r\nHost: " + a[3]}
		}
		rest, body, _ := strings.Cut(strings.Join(a[2:], " "), "\r\n\r\n")
		q.method, q.path, q.body, q.headers = a[0], a[1], body, headLines(rest)
		version, _, _ := strings.Cut(rest, "\r\n")
		t.checkVersion(t.asks, version)
	}
	return q
}

func (t *site) checkVersion(l line, version string) {
	if version = strings.TrimSpace(version); version != "" && version != "HTTP/1.1" {
		kind := draft.Changed
		if version == "HTTP/1.0" {
			kind = draft.Dropped
		}
		t.r.note(hidden(l), kind, "the check uses HTTP/1.1", "")
	}
}

// checkSend reads `http-check send`.
func (t *site) checkSend(q *checkRequest, l line) {
	var headers [][2]string
	for i := 2; i < len(l.words); i += 2 {
		switch w, next := l.words[i], l.word(i+1); w {
		case "meth":
			q.method = next
		case "uri":
			q.path = next
		case "uri-lf":
			q.path = t.constant(l, next)
		case "body":
			q.body = next
		case "body-lf":
			q.body = t.constant(l, next)
		case "hdr":
			headers = append(headers, [2]string{next, t.constant(l, l.word(i+2))})
			i++
		case "ver":
			t.checkVersion(l, next)
		case "comment":
			t.r.note(hidden(l), draft.Dropped, whyCheckLog, "")
		default:
			t.r.note(hidden(l), draft.Decide, "the request of a check cannot have `"+w+"`", "")
		}
	}
	if q.line = l; headers != nil {
		q.headers = headers
	}
}

// headLines are the header fields that old files put behind the version: "HTTP/1.1\r\nHost: www".
func headLines(s string) (all [][2]string) {
	for l := range strings.SplitSeq(s, "\r\n") {
		if name, value, ok := strings.Cut(l, ":"); ok && !strings.Contains(name, "/") {
			all = append(all, [2]string{strings.TrimSpace(name), strings.TrimSpace(value)})
		}
	}
	return all
}

// expected writes what a good response is. A rule about the body alone accepts every status.
func (t *site) expected(b *draft.Block, rules []expectation) {
	var good []string
	var body []expectation
	for _, e := range rules {
		switch own := statuses(e.how, e.what, e.turned); {
		case own != nil && good == nil:
			good = own
		case own != nil:
			bad := slices.Concat(statuses("status", strings.Join(good, ","), true), statuses(e.how, e.what, !e.turned))
			good = statuses("status", strings.Join(bad, ","), true)
		default:
			body = append(body, e)
		}
	}
	if good == nil && body != nil {
		good = []string{"200-599"}
	}
	if good != nil && t.disableOn404.no > 0 { // Such a server gets no new clients, whatever is expected.
		bad := append(statuses("status", strings.Join(good, ","), true), "404")
		good = statuses("status", strings.Join(bad, ","), true)
	}
	inner := &draft.Block{Kind: "expect"}
	if len(good) == 1 && len(good[0]) == 3 {
		inner.Number("status", good[0])
	} else if good != nil {
		inner.Set("status", draft.OneOrList(good))
	}
	t.expectBytes(inner, body)
	b.Add(inner)
}

// statuses are those that `status 200,204-299` or `rstatus ^2` takes, or all others: each a number,
// or a range. None: it asks for something else.
func statuses(how, what string, turned bool) (good []string) {
	var matches func(int) bool
	switch how {
	case "status":
		matches = func(n int) bool {
			return slices.ContainsFunc(strings.Split(what, ","), func(s string) bool {
				from, to, ranged := strings.Cut(s, "-")
				low, _ := number(from)
				high := low
				if ranged {
					high, _ = number(to)
				}
				return low <= n && n <= high
			})
		}
	case "rstatus":
		expr, err := regexp.Compile(what)
		if err != nil {
			return nil
		}
		matches = func(n int) bool { return expr.MatchString(strconv.Itoa(n)) }
	default:
		return nil
	}
	for n := 100; n <= 599; n++ {
		if matches(n) == turned {
			continue
		}
		last := n
		for last < 599 && matches(last+1) != turned {
			last++
		}
		if good = append(good, strconv.Itoa(n)); last > n {
			good[len(good)-1] += "-" + strconv.Itoa(last)
		}
		n = last
	}
	return good
}
