package haproxy

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"html"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/admin/web"
)

// This file writes the statistics page. It uses no template package, because their reflection
// makes the linker keep every method of the binary.

const refreshSeconds = 10

// pageStyle returns the style sheet, and the policy that permits nothing else. The page has it
// inline, because a route may lead only one URL here.
var pageStyle = sync.OnceValues(func() (sheet, policy string) {
	sheet = web.StyleSheet() + `
main { max-width: 1440px; margin: auto; padding: 16px 24px; }
.top { padding-bottom: 8px; }
nav { margin-left: auto; display: flex; gap: 20px; }
nav a { color: var(--accent); padding: 4px 0; }
.card { overflow-x: auto; }
table { table-layout: fixed; min-width: 1100px; }
thead th:first-child { width: 16%; }
thead th:last-child { width: 22%; }
th:last-child, td:last-child { padding-left: 12px; }
[data-state] strong { color: var(--warn); }
[data-state=up] strong { color: var(--good); }
[data-state=down] strong { color: var(--bad); }
[data-state=down] { background: var(--bad-ground); }
`
	sum := sha256.Sum256([]byte(sheet))
	return sheet, "default-src 'none'; img-src data:; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
})

// pageColumns are the figures of the page. Each is the sum of some columns of the CSV.
var pageColumns = []struct {
	title  string
	of     []string
	format func(int64) string
}{
	{"Since", []string{"lastchg"}, formatSeconds},
	{"Weight", []string{"weight"}, formatCount},
	{"Sessions", []string{"scur"}, formatCount},
	{"Queued", []string{"qcur"}, formatCount},
	{"Total", []string{"stot"}, formatCount},
	{"Errors", []string{"ereq", "econ", "eresp"}, formatCount},
	{"5xx", []string{"hrsp_5xx"}, formatCount},
	{"Downtime", []string{"downtime"}, formatSeconds},
}

func formatCount(n int64) string { return strconv.FormatInt(n, 10) }

func formatSeconds(n int64) string {
	const minute, hour, day = 60, 3600, 86400
	switch {
	case n >= day:
		return fmt.Sprintf("%dd %dh", n/day, n%day/hour)
	case n >= hour:
		return fmt.Sprintf("%dh %dm", n/hour, n%hour/minute)
	case n >= minute:
		return fmt.Sprintf("%dm %ds", n/minute, n%minute)
	}
	return fmt.Sprintf("%ds", n)
}

// page is what stands around the rows.
type page struct {
	node, dashboard string
	query           string // The links keep it, because the route may depend on it.
	since           time.Time
	refreshes       bool
}

func (a *Adapter) newPage(r *http.Request, options []string) page {
	p := page{node: a.from.Node, query: r.URL.RawQuery, since: a.started, refreshes: !slices.Contains(options, "norefresh")}
	if a.from.Dashboard != nil {
		p.dashboard = a.from.Dashboard()
	}
	return p
}

// link returns this page's URL with a further option. HAProxy appends it with a semicolon, but a
// route would read that as a part of the last parameter.
func (p page) link(option string) string {
	if p.query == "" {
		return "?" + option
	}
	return "?" + p.query + "&" + option
}

func (p page) setHeaders(h http.Header) {
	_, policy := pageStyle()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", policy)
	h.Set("Referrer-Policy", "no-referrer")
	if p.refreshes {
		h.Set("Refresh", strconv.Itoa(refreshSeconds))
	}
}

// markup writes the format as HTML, and the values as text.
func markup(w io.Writer, format string, values ...string) {
	escaped := make([]any, len(values))
	for i, v := range values {
		escaped[i] = html.EscapeString(v)
	}
	fmt.Fprintf(w, format, escaped...)
}

// write needs the rows of each proxy to be adjacent.
func (p page) write(w io.Writer, rows []*row) {
	sheet, _ := pageStyle()
	markup(w, `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<link rel="icon" href="data:,"><title>Statistics of %s · skein</title>`, p.node)
	fmt.Fprintf(w, "<style>%s</style></head>\n", sheet)
	markup(w, `<body><header><div class="top"><span class="brand">skein</span><nav><a href="%s">CSV</a>`, p.link("csv"))
	if p.refreshes {
		markup(w, `<a href="%s">Stop refreshing</a>`, p.link("norefresh"))
	}
	if p.dashboard != "" {
		markup(w, `<a href="%s">Dashboard</a>`, p.dashboard)
	}
	markup(w, `</nav></div></header>
<main class="stack"><h1>Statistics of %s</h1><p class="soft">These are the counts and checks of this node alone, since %s.</p>
`, p.node, p.since.Format("2006-01-02 15:04:05 MST"))
	for len(rows) > 0 {
		end := slices.IndexFunc(rows, func(r *row) bool { return r.proxy != rows[0].proxy })
		if end < 0 {
			end = len(rows)
		}
		writeProxy(w, rows[:end])
		rows = rows[end:]
	}
	markup(w, "</main></body></html>\n")
}

func writeProxy(w io.Writer, rows []*row) {
	markup(w, `<section class="card" id="%[1]s" aria-label="%[1]s" tabindex="0"><h2>%[1]s</h2>`, rows[0].proxy)
	markup(w, `<table><thead><tr><th scope="col">Name</th><th scope="col">State</th>`)
	for _, c := range pageColumns {
		markup(w, `<th scope="col" class="n">%s</th>`, c.title)
	}
	markup(w, "<th scope=\"col\">Last check</th></tr></thead><tbody>\n")
	for _, r := range rows {
		writeRow(w, r)
	}
	markup(w, "</tbody></table></section>\n")
}

func writeRow(w io.Writer, r *row) {
	name := [...]string{frontendRow: "Frontend", backendRow: "Backend", serverRow: r.name}[r.kind]
	remark := r.values["addr"]
	if r.kind == serverRow && r.counts["bck"] > 0 {
		remark += " (backup)"
	}
	markup(w, `<tr data-state="%s"><th scope="row">%s <span class="soft">%s</span></th><td><strong>%s</strong></td>`,
		strings.ToLower(r.state()), name, remark, r.status)
	for _, c := range pageColumns {
		var sum int64
		var text string
		for _, column := range c.of {
			if n, has := r.counts[column]; has {
				sum += n
				text = c.format(sum)
			}
		}
		markup(w, `<td class="n">%s</td>`, text)
	}
	check := cmp.Or(r.values["last_chk"], r.values["check_status"])
	if ms, has := r.counts["check_duration"]; has {
		check += fmt.Sprintf(" in %d ms", ms)
	}
	markup(w, "<td>%s</td></tr>\n", check)
}
