package session

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/config"
)

const (
	// labelsTimeout is short, because the output is complete without labels.
	labelsTimeout = 2 * time.Second
	// labelsLifetime lets a command that runs until it is interrupted learn of new sites.
	labelsLifetime = 5 * time.Second
)

// showsSiteLabels reports whether a command shows sites as they are written. Commands that print
// the user's own values, such as those of a map, never do.
func showsSiteLabels(cmd *cobra.Command, t *term.Terminal) bool {
	for cmd.HasParent() && cmd.Parent().HasParent() {
		cmd = cmd.Parent()
	}
	switch cmd.Name() {
	case "status", "top", "events", "history", "incident", "plan", "apply", "reload", "rollback":
		return !t.Machine()
	case "server", "backend", "conn", "tail": // Scripts search these lists for names.
		return !t.Machine() && t.OutTTY
	}
	return false
}

// siteRelabeler returns a function for Terminal.Relabel. It asks the agent on its first use.
func siteRelabeler(ctx context.Context, c *Session) func(string) string {
	labels := config.SiteLabels{}
	var expires time.Time
	return func(text string) string {
		if c.Agent() != nil && c.Now().After(expires) {
			ctx, cancel := context.WithTimeout(ctx, labelsTimeout)
			defer cancel()
			if list, err := c.Agent().Sites(ctx); err == nil {
				for _, site := range list.Sites {
					if site.Label != "" { // Without labels, no text has to be searched.
						labels[site.Name] = site.Label
					}
				}
			}
			expires = c.Now().Add(labelsLifetime)
		}
		return labels.Rewrite(text)
	}
}
