package members

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func (c *Commands) NotifyCommand() *cobra.Command {
	noun := &cobra.Command{
		Use:     "notify",
		Short:   "Notifications: test",
		GroupID: session.GroupObjects,
		Long:    "The webhooks and mail recipients in the notify blocks of each node's node.hcl.",
	}
	noun.AddCommand(&cobra.Command{
		Use:   "test [NAME]",
		Short: "Send a test message from every node",
		Long: `Send a test message from every node to each of its receivers, or to the one with that NAME, and print the replies.
Reload first if you have edited node.hcl. The command waits for up to 75 seconds.

It fails unless every node has delivered to every receiver, because any node may be the last one that runs.`,
		Args: session.Args("[NAME]"),
		RunE: func(cmd *cobra.Command, given []string) error {
			return c.testReceivers(cmd.Context(), cmp.Or(given...))
		},
	})
	return noun
}

func (c *Commands) testReceivers(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if c.ErrTTY {
		fmt.Fprintln(c.ErrOut, "Waiting for the replies...")
	}
	result, err := c.Agent().TestReceivers(ctx, document.NotifyTestRequest{Receiver: name})
	if err != nil {
		return err
	}
	var receivers []string
	for _, n := range result.Nodes {
		receivers = append(receivers, term.Names(n.Receivers, func(r document.ReceiverReply) string { return r.Name })...)
	}
	receivers = slices.Compact(slices.Sorted(slices.Values(receivers)))
	if len(receivers) == 0 {
		const hint = "add it to node.hcl on every node, and run `skein reload` there"
		if name != "" {
			return advice.Errorf(hint, "there is no notify block %q", name)
		}
		return advice.Errorf(hint, "there is no notify block")
	}
	t, failed := replyTable(result.Nodes, receivers)
	err = c.Present(term.View{Doc: result, Draw: func(bool) { c.DrawTable(t) }, Names: func() []string { return receivers }})
	if err == nil && failed > 0 {
		return advice.Errorf("every node must run, have the same notify blocks, and reach the receivers",
			"%d of %s failed", failed, term.Count(t.Len(), "test message"))
	}
	return err
}

// replyTable has a row for each node and receiver, also where a node lacks that receiver.
func replyTable(nodes []document.NodeNotifyTest, receivers []string) (t *term.Table, failed int) {
	t = term.NewTable("NODE", "RECEIVER", "RESULT", "REPLY")
	for _, n := range nodes {
		for _, name := range receivers {
			reply := document.ReceiverReply{Reply: cmp.Or(n.Error, "the node has no such notify block")}
			if i := slices.IndexFunc(n.Receivers, func(r document.ReceiverReply) bool { return r.Name == name }); i >= 0 {
				reply = n.Receivers[i]
			}
			result := term.Toned(term.Good, "accepted")
			if !reply.Accepted {
				result = term.Toned(term.Bad, "failed")
				failed++
			}
			t.Row(n.Node, name, result, term.Clean(reply.Reply))
		}
	}
	return t, failed
}
