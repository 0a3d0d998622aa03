package haproxy

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// bandwidth has bodies go as fast as the filter says that `set-bandwidth-limit` names. One with a key is for all that a client has.
func (t *site) bandwidth(args []string, when draft.Cond) ([]draft.Rule, error) {
	name := ""
	if len(args) > 0 {
		name = args[0]
	}
	f := t.filters[name]
	if f.no == 0 {
		return nil, &impossible{"there is no filter named " + name, "write `bandwidth` in a route"}
	}
	word := "response"
	if f.word(1) == "bwlim-in" {
		word = "request"
	}
	said := func(of []string, words ...string) string {
		for _, w := range words {
			if i := slices.Index(of, w); i >= 0 && i+1 < len(of) {
				return of[i+1]
			}
		}
		return ""
	}
	key := said(f.words, "key")
	limit, period := said(args, "limit"), said(args, "period")
	if limit == "" {
		limit = said(f.words, "limit", "default-limit")
	}
	if period == "" {
		period = said(f.words, "default-period")
	}
	if key != "" {
		period = t.r.counted(said(f.words, "table"), t)
	}
	n, ok := size(limit)
	if !ok {
		return nil, &impossible{"the bandwidth is not a number, but depends on the request", "write a route with `when` and `bandwidth` for each"}
	}
	per, ok := duration(period)
	if !ok || per <= 0 {
		per = time.Second
	}
	speed := draft.Speed(int64(float64(n) * float64(time.Second) / float64(per)))
	switch key {
	case "":
		return one("", when, draft.Change{Bandwidth: []draft.Item{{Word: word, Value: speed}}}), nil
	case "src":
		b := &draft.Block{Kind: "limit", Name: t.r.bandwidths[place(f)]}
		b.Add(&draft.Block{Kind: "bandwidth", Items: []draft.Item{{Word: word, Value: speed}}})
		if b.Name == "" {
			b.Name = draft.Unique(draft.Name(name), t.r.limited)
			t.r.bandwidths[place(f)] = b.Name
			t.r.draft.Parts = append(t.r.draft.Parts, b)
		}
		return one("", when, draft.Change{Limits: []string{b.Name}}), nil
	}
	return nil, &impossible{"several clients share it", "write a `limit` with `bandwidth` and `key`"}
}

var rated = draft.Pattern(`bytes_(?:in|out)_rate\(([^)]+)\)`)

// counted is the period for which a table counts bytes: that of t, or of the section that has its name.
func (r *reader) counted(table string, t *site) string {
	if m := rated().FindStringSubmatch(strings.Join(r.tableOf(table, t).words, " ")); m != nil {
		return m[1]
	}
	return "1s"
}

// tableOf returns the `stick-table` of the section with that name, or without a name that of t.
func (r *reader) tableOf(name string, t *site) line {
	if name == "" {
		return t.table
	}
	return r.counts[name]
}

// countsBytes says that a table is there for bandwidths alone.
func countsBytes(table line) bool {
	i := slices.Index(table.words, "store")
	return i >= 0 && i+1 < len(table.words) && strings.Trim(rated().ReplaceAllString(table.words[i+1], ""), ",") == ""
}

// size reads haproxy's sizes, whose letters count in 1024.
func size(s string) (int64, bool) {
	digits := strings.TrimRight(strings.ToLower(s), "kmg")
	n, err := strconv.ParseInt(digits, 10, 64)
	unit, known := map[string]int64{"": 1, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30}[strings.ToLower(s[len(digits):])]
	return n * unit, err == nil && known && n >= 0 && n <= 1<<40/unit
}
