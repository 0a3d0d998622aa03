package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func TestAllHelpFitsEightyColumnsAndKeepsItsWords(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		line := cmd.CommandPath() + " --help"
		narrow, piped := (&world{t: t, width: 80}).run(line), (&world{t: t}).run(line)
		for text := range strings.SplitSeq(narrow, "\n") {
			if term.TextWidth(text) > 80 {
				t.Errorf("%s: %s", line, text)
			}
		}
		if strings.Join(strings.Fields(narrow), " ") != strings.Join(strings.Fields(piped), " ") {
			t.Errorf("%s has other words in a terminal:\n%s", line, narrow)
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit((&cli{}).rootCommand())
}
