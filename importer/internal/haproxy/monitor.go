package haproxy

import (
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

func failsMonitor(l line) bool { return strings.EqualFold(l.word(0), "monitor") && l.word(1) == "fail" }

// isMonitorURI is true for the requests that `monitor-uri` takes. HAProxy compares the query too.
func isMonitorURI(uri string) draft.Cond {
	path, _, hasQuery := strings.Cut(uri, "?")
	if hasQuery {
		return draft.And(draft.Equal("path", path), draft.Equal("uri", uri))
	}
	return draft.And(draft.Equal("path", path), draft.Not(draft.Matches("uri", `\?`)))
}

// monitor responds to the URI of `monitor-uri`: with 503 if the condition of any `monitor fail` is
// true, wherever that line stands.
func (t *site) monitor(uri string) []draft.Rule {
	t.monitoring = true
	defer func() { t.monitoring = false }()
	fails := draft.Never
	for _, r := range t.rules {
		if !failsMonitor(r.line) {
			continue
		}
		when, err := t.when(r.words)
		if err != nil {
			t.r.note(r.line, draft.Decide, err.Error(), "write a route that responds with 503, with `when = !has_servers(\"NAME\", 1)`")
			continue
		}
		fails = draft.Or(fails, when)
	}
	asked := isMonitorURI(uri)
	good := t.monitorResponse("monitor", asked, 200, "<html><body><h1>200 OK</h1>\nService ready.\n</body></html>\n")
	if fails.IsNever() {
		return good
	}
	const unavailable = "<html><body><h1>503 Service Unavailable</h1>\nNo server is available to handle this request.\n</body></html>\n"
	return append(t.monitorResponse("monitor-fail", draft.And(asked, fails), 503, unavailable), good...)
}

// monitorResponse returns the rule that sends HAProxy's page for a status: the built-in one with
// that body, or the section's own. External monitors search it for a text.
func (t *site) monitorResponse(name string, when draft.Cond, status int, body string) []draft.Rule {
	rules := one(name, when, draft.Respond{Status: status, Body: draft.Plain(body), ContentType: "text/html"})
	rules[0].With.Response.Set = []draft.Field{{Name: "Cache-Control", Value: draft.Plain("no-cache")}}
	for _, l := range slices.Backward(t.pages) {
		if l.word(0) != "errorfile" || l.word(1) != strconv.Itoa(status) || t.r.stock(l, t.pages) {
			continue
		}
		if status >= 400 { // A response without a text shows the frontend's `page`.
			rules[0].Do = draft.Respond{Status: status}
			break
		}
		own, err := t.answer(l, []string{"errorfile", l.word(2)}, when)
		if err != nil {
			t.r.note(l, draft.Decide, err.Error(), "write its text into the route `monitor`")
			break
		}
		rules[0].Do, rules[0].With.Response.Set = own[0].Do, own[0].With.Response.Add
		break
	}
	return rules
}

// serverCount converts a comparison such as `nbsrv(app) lt 2`.
func (t *site) serverCount(name string, words []string) (draft.Cond, error) {
	backend, err := t.r.backend(name)
	if err != nil {
		return draft.Never, err
	}
	has := func(n int) draft.Cond {
		if b := t.r.sites[name]; n > 0 && b != nil && len(b.servers) == 0 { // such a backend is not written
			return draft.Never
		}
		return draft.HasServers(backend, n)
	}
	if len(words) == 1 {
		words = []string{"eq", words[0]}
	}
	if len(words) == 2 {
		n, ok := number(words[1])
		least, more := has(n), has(n+1)
		c, known := map[string]draft.Cond{"ge": least, "gt": more, "lt": draft.Not(least), "le": draft.Not(more), "eq": draft.And(least, draft.Not(more))}[words[0]]
		if ok && known {
			return c, nil
		}
	}
	return draft.Never, &impossible{"`nbsrv` has to be compared with one number", ""}
}
