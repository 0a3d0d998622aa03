package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

// The agent of a host with 256 MiB refuses what it could not parse or serve, and nothing else.
// The test has a tenth of that agent's budget, and of each size.
func TestAnAgentRefusesOnlyWhatDoesNotFit(t *testing.T) {
	const budget = 136 << 20 / 10
	list := func(n int) string { return "cidrs = [\n" + strings.Repeat("\"192.0.2.0/24\",\n", n) + "]\n" }
	heredoc := func(line string, n int) string { return "a = <<EOT\n" + strings.Repeat(line+"\n", n) + "EOT\n" }
	const server = "server \"s\" { address = \"192.0.2.1:80\" }\n"
	backends := func(n int) string { // Each has 10 servers.
		var text strings.Builder
		for b := range n {
			fmt.Fprintf(&text, "backend \"b%d\" {\nservers = [", b)
			for s := range 10 {
				fmt.Fprintf(&text, `"198.18.%d.%d:80",`, b, s+1)
			}
			text.WriteString("]\n}\n")
		}
		return text.String()
	}
	for _, c := range []struct {
		name, text, stored string
		fits               bool
	}{
		{"a short list", list(5_000), "", true},
		{"a long list", list(15_000), "", false},
		{"the shortest list that has ended an agent", list(8_000), "", false},
		{"the longest list as a heredoc", heredoc("192.0.2.0/24", 25_000), "", true},
		{"the largest map as a heredoc", heredoc("/shop/a/item/1/ b", 10_000), "", true},
		{"comments", strings.Repeat("# "+strings.Repeat("=", 78)+"\n", 1_000), "", true},
		{"a long list after a heredoc", heredoc(`"`, 1) + list(15_000), "", false},
		{"a long list in a template", heredoc("${"+list(15_000)+"}", 1), "", false},
		{"words without punctuation", strings.Repeat("a ", 100_000), "", false},
		{"the stored list", list(15_000), list(15_000), true},
		{"a server beside the stored list", list(15_000) + server, list(15_000), true},
		{"a list that grows beyond the budget in small steps", list(7_150), list(7_100), false},
		{"much more than the stored list", list(15_000), list(12_000), false},
		{"servers", backends(70), "", true},
		{"the fewest servers that have ended an agent", backends(100), "", false},
		{"the stored servers, and some more", backends(101), backends(100), true},
	} {
		_, found, fits := config.ParseWithin("edge.hcl", []byte(c.text), []byte(c.stored), budget)
		if fits != c.fits {
			t.Errorf("%s: got %v, want it to fit: %v", c.name, found, c.fits)
		} else if !fits && !strings.Contains(found[0].Summary, "can spare 13 MiB") {
			t.Errorf("%s: %q does not name the budget", c.name, found[0].Summary)
		}
	}
}
