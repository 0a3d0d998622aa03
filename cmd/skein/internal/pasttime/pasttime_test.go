package pasttime

import (
	"strings"
	"testing"
	"time"
)

var now = time.Date(2026, 3, 10, 9, 0, 0, 0, time.FixedZone("CET", 3600))

// In a span, "|" separates --since from --until.
func TestParse(t *testing.T) {
	for span, want := range map[string]string{
		"now": "03-10 09:00", "Yesterday": "03-09 00:00", "today": "03-10 00:00", "yesterday 23:15": "03-09 23:15",
		"1 hour ago": "03-10 08:00", "-1h 30min": "03-10 07:30", "1w": "03-03 09:00", "1.5d": "03-08 21:00",
		"3:10": "03-10 03:10", "23:00": "03-09 23:00", "03:00 UTC": "03-10 04:00", "03:00 cet": "03-10 03:00",
		"2026-03-01T03:10:00.5Z": "03-01 04:10", "Sun 2026-03-01 03:10 -05": "03-01 09:10", "@1772323200": "03-01 01:00",
		"2026-03-01 03:00|03:30": "03-01 03:30", "2026-03-01 23:00|01:00": "03-02 01:00",
		"03:00 UTC|03:30": "03-10 04:30", "08:00|10:00": "03-10 10:00", "1w|yesterday": "03-09 00:00",
		"soon": "", "5": "", "25:00": "", "1 fortnight ago": "", "03:00 Mars": "", "999y": "", "2026-02-30": "", "ago": "",
	} {
		var at time.Time
		var ok bool
		for text := range strings.SplitSeq(span, "|") {
			at, ok = Parse(text, now, at)
		}
		if got := at.In(now.Location()).Format("01-02 15:04"); ok != (want != "") || ok && got != want {
			t.Errorf("%q: got %s and %v, want %q", span, got, ok, want)
		}
	}
}

func FuzzSinceIsNeverAheadWithoutADate(f *testing.F) {
	f.Add("23:59:59 +14")
	f.Add("2 weeks 1d ago")
	f.Fuzz(func(t *testing.T, text string) {
		dated := strings.ContainsAny(strings.ToLower(text), "@-t")
		if at, ok := Parse(text, now, time.Time{}); ok && !dated && at.After(now) {
			t.Errorf("%q is %v", text, at)
		}
	})
}
