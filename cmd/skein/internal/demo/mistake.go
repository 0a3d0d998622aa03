package demo

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// mistypeHost applies a file whose site has a mistyped host, and shows that it is refused.
func (d *demo) mistypeHost(ctx context.Context) error {
	n := d.fleet.Nodes()[0]
	text, err := n.Skein(ctx, "show")
	if err != nil {
		return err
	}
	text = strings.Replace(text, siteHost, "shpo.example.com", 1)
	file := filepath.Join(n.Dir, "typo.hcl")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return err
	}
	d.tell("a file with a mistyped host is applied (skein apply --strict)")
	out, err := n.Skein(ctx, "apply", file, "--strict")
	_, report, found := strings.Cut(out, "\nOf ")
	if err == nil || !found {
		return fmt.Errorf("the mistyped host was not stopped: %s %w", out, err)
	}
	for line := range strings.Lines("Of " + report) {
		d.line("     " + strings.TrimRight(line, "\n"))
	}
	d.line("  -> refused; nothing was changed")
	return nil
}
