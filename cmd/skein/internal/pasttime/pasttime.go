// Package pasttime reads the times that people type after --since and --until. It takes the forms
// of systemd.time(7), which they know from journalctl.
package pasttime

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// units has the words for each unit. Months and years are as long as systemd makes them.
var units = map[time.Duration]string{
	time.Nanosecond: "ns", time.Microsecond: "us µs", time.Millisecond: "ms msec",
	time.Second: "s sec secs second seconds", time.Minute: "m min mins minute minutes",
	time.Hour: "h hr hrs hour hours", day: "d day days", 7 * day: "w week weeks",
	2629800 * time.Second: "month months", 31557600 * time.Second: "y year years",
}

var (
	term    = regexp.MustCompile(`^(\d*\.?\d+) ?([\pL]+) ?`)
	weekday = regexp.MustCompile(`^(?i)(mon|tue|wed|thu|fri|sat|sun)[a-z]*,? (\d{4})`)
	moment  = regexp.MustCompile(`^(?i)(today|yesterday|tomorrow|\d{4}-\d\d-\d\d)?[ T]?(\d\d?:\d\d(?::[\d.]+)?)? ?([^\d\s]\S*)?$`)
)

// Parse reads a time in the zone of now. A time of day alone is the first one after since, in its
// zone. If since is zero, it is the last one before now.
func Parse(text string, now, since time.Time) (time.Time, bool) {
	text = weekday.ReplaceAllString(strings.Join(strings.Fields(text), " "), "$2")
	if age, ok := parseAge(text); ok {
		return now.Add(-age), true
	}
	if digits, ok := strings.CutPrefix(text, "@"); ok {
		seconds, err := strconv.ParseInt(digits, 10, 64)
		return time.Unix(seconds, 0), err == nil
	}
	parts := moment.FindStringSubmatch(text)
	if parts == nil || parts[1]+parts[2] == "" {
		return time.Time{}, false
	}
	date, clock, base := strings.ToLower(parts[1]), parts[2], now
	if date == "" && !since.IsZero() {
		base = since
	}
	zone, ok := parseZone(parts[3], base)
	if !ok {
		return time.Time{}, false
	}
	if days, relative := map[string]int{"yesterday": -1, "": 0, "today": 0, "tomorrow": 1}[date]; relative {
		date = base.In(zone).AddDate(0, 0, days).Format(time.DateOnly)
	}
	clock += [...]string{"00:00:00", ":00", ""}[strings.Count(clock, ":")]
	t, err := time.ParseInLocation(time.DateTime, date+" "+clock, zone)
	switch {
	case parts[1] != "":
	case since.IsZero() && t.After(now):
		t = t.AddDate(0, 0, -1)
	case !since.IsZero() && !t.After(since):
		t = t.AddDate(0, 0, 1)
	}
	return t, err == nil
}

// parseAge reads "90m", "-1h 30min" or "2 days ago".
func parseAge(text string) (time.Duration, bool) {
	if strings.EqualFold(text, "now") || text == "0" {
		return 0, true
	}
	var sum float64
	for rest := strings.TrimPrefix(text, "-"); ; {
		parts := term.FindStringSubmatch(rest)
		if parts == nil {
			return 0, false
		}
		unit := unitNamed(parts[2])
		n, err := strconv.ParseFloat(parts[1], 64)
		sum, rest = sum+n*float64(unit), rest[len(parts[0]):]
		if err != nil || unit == 0 || sum >= math.MaxInt64 {
			return 0, false
		}
		if rest == "" || strings.EqualFold(rest, "ago") {
			return time.Duration(sum), true
		}
	}
}

func unitNamed(word string) time.Duration {
	if word == "M" {
		word = "month"
	}
	for unit, words := range units {
		if slices.Contains(strings.Fields(words), strings.ToLower(word)) {
			return unit
		}
	}
	return 0
}

// parseZone reads "UTC", "+02:00", "Europe/Paris", or the abbreviation of the zone of usual.
func parseZone(name string, usual time.Time) (*time.Location, bool) {
	if own, _ := usual.Zone(); name == "" || strings.EqualFold(name, own) {
		return usual.Location(), true
	}
	if slices.Contains([]string{"Z", "UTC", "GMT"}, strings.ToUpper(name)) {
		return time.UTC, true
	}
	for _, layout := range []string{"-07:00", "-0700", "-07"} {
		if t, err := time.ParseInLocation(layout, name, time.UTC); err == nil {
			return t.Location(), true
		}
	}
	zone, err := time.LoadLocation(name)
	return zone, err == nil
}
