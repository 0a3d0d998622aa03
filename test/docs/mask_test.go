//go:build e2e

package docs

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// masks are what differs from run to run. They are applied to the page and to the output alike, so that pages can show real
// values. The order matters: a time contains what looks like spans.
var masks = []struct {
	find *regexp.Regexp
	put  string
}{
	{regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)?`), "TIME"},
	{regexp.MustCompile(`\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT`), "TIME"},
	{regexp.MustCompile(`skein1\.[\w-]+(\.\.\.)?`), "TOKEN"},
	{regexp.MustCompile(`\b[0-9a-f]{16}\b`), "ID"},
	{regexp.MustCompile(`\b(\d+(\.\d+)?(ns|µs|ms|m|s|h|d))+\b`), "SPAN"},
	{regexp.MustCompile(`just now|SPAN ago`), "AGO"},
	{regexp.MustCompile(`in the last \d+ \w+ \([\d,]+ sampled\)`), "in the last SAMPLE"},
	{regexp.MustCompile(`has \d+ % 5xx, up from \d+ %`), "has MORE 5xx"},
	{regexp.MustCompile(`index \d+`), "index N"},
	{regexp.MustCompile(`epoch \d+\.\d+`), "epoch N"},
	{regexp.MustCompile(`lb\d runs it`), "NODE runs it"}, // in the order in which they do
	{regexp.MustCompile(`leader lb\d`), "leader NODE"},   // who won the election
	{regexp.MustCompile(`balancer +(leader|voter)\b`), "balancer VOTER"},
	{regexp.MustCompile(`(?m)^web\d$`), "SERVER"}, // whose turn it is
	{regexp.MustCompile(`[ \t]+`), " "},           // columns are as wide as what was masked
}

// demoMasks come on top for `skein demo`: no two performances have the same numbers, nor need the same nodes hold the address.
var demoMasks = []struct {
	find *regexp.Regexp
	put  string
}{
	{regexp.MustCompile(`(?m)^.* requests/s .*\n`), ""}, // the live line
	// The page shows the demo of an ordinary user, which has no spread.
	{regexp.MustCompile(`(?m)^.*spread = true.*\n(.+\n)*|^.*with spread.*\n`), ""},
	{regexp.MustCompile(` \([^)\n]* (refused|reset|timeout|eof|other|status)[^)\n]*\)`), ""},
	{regexp.MustCompile(`\d+([.,]\d+)?`), "N"},
	{regexp.MustCompile(`N ms`), "N"},
}

var warningCount = regexp.MustCompile(`clients are served; (\d+) warnings?`)

// withoutSlowDisks subtracts the warnings about this machine's disk from the first line of a status.
func withoutSlowDisks(text string) string {
	return warningCount.ReplaceAllStringFunc(text, func(line string) string {
		count, _ := strconv.Atoi(warningCount.FindStringSubmatch(line)[1])
		count -= strings.Count(text, "slow disk: ")
		if count == 0 {
			return "everything runs as configured"
		}
		return fmt.Sprintf("clients are served; %d warnings", count)
	})
}

func TestOnlyWarningsOfSlowDisksAreMasked(t *testing.T) {
	const slow, other = "\nlb1: slow disk: a Raft log write took 1s", "\nlb1: a certificate expires"
	for warnings, want := range map[string]bool{"1 warning" + slow: true, "1 warning" + other: false, "2 warnings" + slow + other: false} {
		if got := fits("OK: everything runs as configured\n...", masked("OK: clients are served; "+warnings, false)); got != want {
			t.Errorf("%q: got %v, want %v", warnings, got, want)
		}
	}
}

// masked is text in the form in which it is compared.
func masked(text string, demo bool) string {
	text = withoutSlowDisks(text)
	for _, m := range masks {
		text = m.find.ReplaceAllString(text, m.put)
	}
	if demo {
		for _, m := range demoMasks {
			text = m.find.ReplaceAllString(text, m.put)
		}
	}
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return strings.Trim(strings.Join(lines, "\n"), "\n")
}

// fits reports whether got is what want shows, both masked. A line of want that is "..." stands for any lines.
func fits(want, got string) bool {
	parts := strings.Split("\n"+want+"\n", "\n...\n")
	rest := "\n" + got + "\n"
	for i, p := range parts {
		switch {
		case i == 0:
			if !strings.HasPrefix(rest, p) {
				return false
			}
			rest = rest[len(p):]
			if len(parts) == 1 && rest != "" {
				return false
			}
			rest = "\n" + rest
			continue
		case i == len(parts)-1:
			return p == "" || strings.HasSuffix(rest, "\n"+p)
		}
		at := strings.Index(rest, "\n"+p+"\n")
		if at < 0 {
			return false
		}
		rest = rest[at+len(p)+1:]
	}
	return true
}
