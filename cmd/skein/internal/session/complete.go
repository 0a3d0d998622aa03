package session

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// completeTimeout is what a shell may wait for after the tab key.
const completeTimeout = time.Second

// Complete offers live names for the first n arguments; n = 0: for all of them. Without an agent it offers nothing.
func (c *Session) Complete(n int, names func(context.Context) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, _ string) ([]string, cobra.ShellCompDirective) {
		if n > 0 && len(given) >= n {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		if c.connect() != nil { // completion runs before any flag is checked
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
		defer cancel()
		all := names(ctx)
		return slices.DeleteFunc(all, func(s string) bool { return slices.Contains(given, s) }), cobra.ShellCompDirectiveNoFileComp
	}
}

func (c *Session) VIPNames(ctx context.Context) []string {
	l, err := c.Agent().StatusOf(ctx, document.Selection{})
	if err != nil {
		return nil
	}
	return term.Names(l.VIPs, func(v document.VIPStatus) string { return v.Name })
}

func (c *Session) BackendNames(ctx context.Context) []string {
	l, err := c.Agent().Backends(ctx)
	if err != nil {
		return nil
	}
	return term.Names(l.Backends, func(b document.BackendStatus) string { return b.Name })
}

func (c *Session) ServerNames(ctx context.Context) []string {
	l, err := c.Agent().Servers(ctx)
	if err != nil {
		return nil
	}
	return term.Names(l.Servers, ServerName)
}

func (c *Session) CertificateNames(ctx context.Context) []string {
	l, err := c.Agent().Certificates(ctx)
	if err != nil {
		return nil
	}
	return term.Names(l.Certificates, func(cs document.CertificateStatus) string { return cs.Name })
}

func (c *Session) NodeNames(ctx context.Context) []string {
	l, err := c.Agent().StatusOf(ctx, document.Selection{})
	if err != nil {
		return nil
	}
	return term.Names(l.Nodes, func(n document.NodeStatus) string { return n.Name })
}

// RevisionNumbers are those whose text is kept.
func (c *Session) RevisionNumbers(ctx context.Context) []string {
	h, err := c.Agent().History(ctx)
	if err != nil {
		return nil
	}
	return RevisionsIn(h.Changes)
}

func RevisionsIn(changes []document.Past) (all []string) {
	for _, p := range changes {
		if p.Kept {
			all = append(all, fmt.Sprint(p.Revision))
		}
	}
	return all
}

func (c *Session) SiteNames(ctx context.Context) []string {
	l, err := c.Agent().Sites(ctx)
	if err != nil {
		return nil
	}
	return term.Names(l.Sites, func(s document.Site) string { return s.Name })
}

// SiteFlag adds --site, which limits a list to what may concern one site.
func (c *Session) SiteFlag(cmd *cobra.Command, site *string) {
	cmd.Flags().StringVar(site, "site", "", "only what may concern the site with this `name` or host")
	_ = cmd.RegisterFlagCompletionFunc("site", c.Complete(1, c.SiteNames)) // The flag exists.
}
