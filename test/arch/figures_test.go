package arch

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/testkit/golden"
)

// git runs git in the repository, and reports whether it succeeded.
func git(args ...string) (string, bool) {
	out, err := exec.Command("git", append([]string{"-C", "../.."}, args...)...).Output()
	return strings.TrimSpace(string(out)), err == nil
}

func contents(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// A reader must be able to build what was measured. So every result names its commit, without
// changes on top of it.
func TestResultsNameACommitOfTheRepository(t *testing.T) {
	if shallow, _ := git("rev-parse", "--is-shallow-repository"); shallow != "false" {
		t.Log("this copy has no history to compare with")
		return
	}
	paths, _ := git("ls-files", "*/results/*.md", "*/results/*.txt")
	for path := range strings.FieldsSeq(paths) {
		named := regexp.MustCompile(`commit ([0-9a-f]{7,40})(-dirty|, changed)?`).FindAllStringSubmatch(contents(t, path), -1)
		if len(named) == 0 {
			t.Errorf("%s does not name the commit that was measured", path)
		}
		for _, m := range named {
			if _, found := git("merge-base", "--is-ancestor", m[1], "HEAD"); !found || m[2] != "" {
				t.Errorf("%s names %s, which is not in the history; measure again on main", path, m[0])
			}
		}
	}
}

// headline is a row of the README's table. Less is better in each.
type headline struct {
	what, unit    string
	skein, others float64
	// These are nil where they were not measured.
	defaults, nginx *float64
}

// sum adds the figures that the groups of a pattern find in a result file.
func sum(t *testing.T, path, pattern string) (total float64) {
	t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(contents(t, path))
	if m == nil {
		t.Fatalf("%s has no figure that matches %s", path, pattern)
	}
	for _, s := range m[1:] {
		n, _ := strconv.ParseFloat(s, 64) // The patterns take only numbers.
		total += n
	}
	return total
}

func headlines(t *testing.T) []headline {
	// The columns are patterns for the rest of a contender's line.
	const outage, lost, openWait = ` +\d+ +([\d.]+)`, `  .* ([\d.]+) \+ ([\d.]+)`, `  .* (\d+)\n`
	faultOf := func(skein, what, unit, scenario, columns string) headline {
		path := "test/lab/results/compare.txt"
		if strings.HasPrefix(scenario, "WebSockets") {
			path = "test/lab/results/sessions.txt"
		}
		of := func(contender string) float64 {
			return sum(t, path, `\n`+regexp.QuoteMeta(scenario)+`.*\n(?:  .*\n)*?  `+contender+columns)
		}
		return headline{
			what: what, unit: unit, skein: of(skein),
			others: of(`keepalived \+ haproxy, [\d.]+ s`), defaults: new(of(`keepalived \+ haproxy, defaults`)),
		}
	}
	fault := func(what, unit, scenario, columns string) headline {
		return faultOf("skein, two nodes", what, unit, scenario, columns)
	}
	daily := func(what, rate string) headline {
		of := func(host string) float64 {
			return sum(t, "test/bench/results/daily.md", `\n\| `+rate+` \| `+host+` \| ([\d.]+)`)
		}
		return headline{
			what: what, unit: " %", skein: of("skein"),
			others: of("HAProxy with keepalived"), nginx: new(of("nginx with keepalived")),
		}
	}
	memory := func(host string) float64 {
		return sum(t, "test/bench/results/pair.md", `\n\| `+host+` \|[^|]*\| ([\d.]+)`)
	}
	return []headline{
		fault("Switchover: connections lost, of 50", "", "Switchover", lost),
		fault("Upgrade: WebSockets lost, of 50", "", "WebSockets through an upgrade", lost),
		fault("Power loss: outage for new connections", " ms", "Node powered off", outage),
		faultOf("skein, two nodes and a witness", "The same with a witness on a third host", " ms", "Node powered off", outage),
		fault("Power loss: open connections wait for a reset", " ms", "Node powered off", openWait),
		faultOf("skein, two nodes, no grace", `The same with connection_grace = "0s"`, " ms", "Node powered off", openWait),
		fault("Power loss: a client that only listens waits", " ms", "WebSockets through a power loss", openWait),
		fault("A pause of 1.5 s: outage for new connections", " ms", "Node paused", outage),
		fault("A pause of 1.5 s: connections lost, of 50", "", "Node paused", lost),
		{what: "Memory when idle", unit: " MiB", skein: memory("skein"), others: memory("HAProxy with keepalived[^|]*")},
		daily("CPU when idle, of one core", "0"),
		daily("CPU at 1,000 HTTPS requests a second, of one core", "1000"),
	}
}

// givingUp is the time in ms after which the lab's clients stop waiting.
const givingUp = 5000

func (h headline) show(n *float64) string {
	switch {
	case n == nil:
		return ""
	case h.unit == " ms" && *n >= givingUp:
		return fmt.Sprintf("over %d ms", givingUp)
	case *n < 10:
		return fmt.Sprintf("%.2g%s", *n, h.unit)
	}
	return fmt.Sprintf("%.0f%s", *n, h.unit)
}

// The README's table and picture come from the result files. -rewrite writes both.
func TestReadmeHasTheMeasuredFigures(t *testing.T) {
	const head = "| less is better | skein | HAProxy + keepalived, tuned | HAProxy + keepalived, defaults | nginx |\n"
	rows, table := headlines(t), head+"|---|--:|--:|--:|--:|\n"
	for _, h := range rows {
		table += fmt.Sprintf("| %s | %s | %s | %s | %s |\n",
			h.what, h.show(&h.skein), h.show(&h.others), h.show(h.defaults), h.show(h.nginx))
	}
	before, rest, _ := strings.Cut(contents(t, "README.md"), head)
	_, after, _ := strings.Cut(rest, "\n\n")
	golden.File(t, "../../README.md", before+table+"\n"+after)
	golden.File(t, "../../docs/images/measured.svg", drawHeadlines(rows))
}

// drawHeadlines draws a pair of bars for each row. The longer one of a pair has the full width.
func drawHeadlines(rows []headline) string {
	const left, width, top, step = 360, 380, 44, 46
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 840 %d" role="img" font-family="sans-serif" font-size="13">
<title>skein beside HAProxy and Keepalived; less is better</title>
<style>
text { fill: #1f2328 } .skein { fill: #1a7f37 } .others { fill: #8c959f }
@media (prefers-color-scheme: dark) { text { fill: #f0f6fc } .skein { fill: #3fb950 } .others { fill: #656c76 } }
</style>
`, top+step*len(rows))
	bar := func(class string, x, y int, length float64, label string) {
		fmt.Fprintf(&b, `<rect class=%q x="%d" y="%d" width="%.1f" height="14"/><text x="%.1f" y="%d">%s</text>`+"\n",
			class, x, y, length, float64(x)+length+6, y+12, label)
	}
	bar("skein", left, 10, 14, "skein")
	bar("others", left+90, 10, 14, "HAProxy + keepalived, tuned")
	for i, h := range rows {
		y, longest := top+i*step, max(h.skein, h.others, 0.01) // Both may be 0.
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end">%s</text>`+"\n", left-12, y+20, h.what)
		bar("skein", left, y, max(1, width*h.skein/longest), h.show(&h.skein))
		bar("others", left, y+17, max(1, width*h.others/longest), h.show(&h.others))
	}
	return b.String() + "</svg>\n"
}
