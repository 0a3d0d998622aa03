package config_test

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

// The agent of a host with 256 MiB refuses what it could not parse, and nothing else.
func TestCheckMemoryRefusesOnlyWhatDoesNotFit(t *testing.T) {
	const budget = 136 << 20
	list := func(n int) string { return "cidrs = [\n" + strings.Repeat("\"192.0.2.0/24\",\n", n) + "]\n" }
	heredoc := func(line string, n int) string { return "a = <<EOT\n" + strings.Repeat(line+"\n", n) + "EOT\n" }
	const server = "server \"s\" { address = \"192.0.2.1:80\" }\n"
	for _, c := range []struct {
		name, text, stored string
		fits               bool
	}{
		{"a short list", list(50_000), "", true},
		{"a long list", list(150_000), "", false},
		{"the shortest list that has ended an agent", list(80_000), "", false},
		{"the longest list as a heredoc", heredoc("192.0.2.0/24", 250_000), "", true},
		{"the largest map as a heredoc", heredoc("/shop/a/item/1/ b", 100_000), "", true},
		{"comments", strings.Repeat("# "+strings.Repeat("=", 78)+"\n", 10_000), "", true},
		{"a long list after a heredoc", heredoc(`"`, 1) + list(150_000), "", false},
		{"a long list in a template", heredoc("${"+list(150_000)+"}", 1), "", false},
		{"words without punctuation", strings.Repeat("a ", 1_000_000), "", false},
		{"the stored list", list(150_000), list(150_000), true},
		{"a server beside the stored list", list(150_000) + server, list(150_000), true},
		{"a list that grows beyond the budget in small steps", list(71_500), list(71_000), false},
		{"much more than the stored list", list(150_000), list(120_000), false},
	} {
		found := config.CheckMemory("edge.hcl", []byte(c.text), []byte(c.stored), budget)
		if fits := found == nil; fits != c.fits {
			t.Errorf("%s: got %v, want it to fit: %v", c.name, found, c.fits)
		} else if !fits && !strings.Contains(found[0].Summary, "can spare 136 MiB") {
			t.Errorf("%s: %q does not name the budget", c.name, found[0].Summary)
		}
	}
}
