package haproxy

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestThePageShowsFiguresAndKeepsTextAsText(t *testing.T) {
	const text = `"><img src=x>`
	var b strings.Builder
	page{node: text, dashboard: text, query: text, refreshes: true}.write(&b, []*row{
		{rowKey: rowKey{text, text, serverRow}, status: down, values: map[string]string{"last_chk": text}},
		{
			rowKey: rowKey{"shop", "a", serverRow}, status: up, values: map[string]string{"check_status": "L4OK"},
			counts: map[string]int64{"bck": 1, "lastchg": 90000, "scur": 4, "econ": 2, "eresp": 3, "downtime": 61, "check_duration": 8},
		},
		{rowKey: rowKey{"shop", "BACKEND", backendRow}, status: up, counts: map[string]int64{"bck": 1, "lastchg": 3660, "downtime": 59}},
	})
	if !strings.Contains(b.String(), "<h2>shop</h2>") {
		t.Error("the table of shop has no heading")
	}
	if strings.Contains(b.String(), "<img") || strings.Count(b.String(), "<table>") != 2 {
		t.Errorf("want two tables and no picture:\n%s", &b)
	}
	shown := regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(b.String(), " ")
	if want := "Last check a (backup) UP 1d 1h 4 5 1m 1s L4OK in 8 ms Backend UP 1h 1m 59s "; !strings.HasSuffix(shown, want) {
		t.Errorf("want %q at the end of %q", want, shown[len(shown)-2*len(want):])
	}
}

// A route that demands a parameter must also match the URLs of the links.
func TestTheLinksKeepEachParameterOfTheQuery(t *testing.T) {
	for query, want := range map[string][]string{
		"":          {"?csv", "?norefresh"},
		"stats":     {"?stats&amp;csv", "?stats&amp;norefresh"},
		"up&key=k1": {"?up&amp;key=k1&amp;csv", "?up&amp;key=k1&amp;norefresh"},
	} {
		var b strings.Builder
		page{query: query, refreshes: true}.write(&b, nil)
		if got := regexp.MustCompile(`\?[^"<>\s]*(csv|norefresh)`).FindAllString(b.String(), -1); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", query, got, want)
		}
	}
}
