package haproxy

import (
	"strings"
	"testing"
)

func TestAServersWordsStayTextInTheCSV(t *testing.T) {
	for said, want := range map[string]string{
		"HTTP 503, want 200-399": "HTTP 503; want 200-399",
		`=HYPERLINK("x")`:        "'=HYPERLINK('x')",
		"\t@SUM(1), -2;+3":       "'@SUM(1);'-2;'+3",
		"a\x1b[2J\u009b1m\r\nb":  "a [2J 1m  b",
	} {
		var out strings.Builder
		writeCSV(&out, []*row{{values: map[string]string{"last_chk": said}, counts: map[string]int64{}}})
		if !strings.Contains(out.String(), ","+want+",") {
			t.Errorf("%q: want the cell %q in\n%q", said, want, out.String())
		}
	}
}
