package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// recorded are the commands that add an entry to the history. Those that apply a configuration are not listed: they store their message in the revision.
var recorded = []string{
	"confirm", "restore", "cluster rotate", "cluster takeover", "cluster token", "cluster token revoke", "vip move",
	"cert import", "cert rekey", "cert remove", "cert renew", "cert rollback",
	"list add", "list clear", "list remove",
	"map clear", "map remove", "map set",
	"node drain", "node enable", "node remove",
	"secret remove", "secret rollback", "secret set",
	"server disable", "server drain", "server enable", "server promote", "server weight",
	"user add", "user cert", "user password", "user remove", "user revoke", "user role", "user token",
}

// addMessageFlags gives --message to the recorded commands below cmd.
func (c *cli) addMessageFlags(cmd *cobra.Command) {
	if slices.Contains(recorded, strings.TrimPrefix(cmd.CommandPath(), "skein ")) {
		cmd.Flags().StringVarP(&c.message, "message", "m", "", "a comment for the history")
	}
	for _, sub := range cmd.Commands() {
		c.addMessageFlags(sub)
	}
}
