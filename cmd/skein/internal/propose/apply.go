package propose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
)

// ApplyTimeout is longer than the API waits for the slowest node.
const ApplyTimeout = time.Minute

// ApplyDoc is what `apply -o json` prints.
type ApplyDoc struct {
	Revision uint64                 `json:"revision"`
	BasedOn  uint64                 `json:"based_on"`
	Notes    string                 `json:"notes,omitempty"`
	Changes  []document.Change      `json:"changes"`
	Runtime  []document.Change      `json:"runtime,omitempty"` // what becomes of the things that commands have set
	Effect   *document.Effect       `json:"effect,omitempty"`  // on recent traffic
	Nodes    []document.NodeApplied `json:"nodes"`

	Confirmation *document.Confirmation `json:"confirmation,omitempty"` // the revision was there, and still waits for it
}

// Announce lists what a revision does besides changing the text, before it is sent. With an output
// format for programs, the list goes to standard error.
func (c *Proposer) Announce(p *document.Plan) {
	own := *c.Session // The copy may get another Out.
	out, effect := New(&own), p.Effect
	if c.Machine() {
		out.Out, out.OutTTY, effect = c.ErrOut, c.ErrTTY, withoutHarmlessFindings(effect)
	}
	out.DrawRuntime(p.Runtime)
	DrawEffect(out.Out, term.Painter(c.Color(out.OutTTY)), effect)
	for _, note := range slices.Concat(p.Overridden, p.Undo) {
		fmt.Fprintln(out.Out, "note: "+term.Clean(note))
	}
}

// DrawRuntime draws what becomes of the things that commands have set.
func (c *Proposer) DrawRuntime(changes []document.Change) {
	if len(changes) > 0 {
		fmt.Fprintln(c.Out, "runtime changes, set by commands:")
		c.DrawChanges(changes)
	}
}

// difference returns what text changes in now. The agent's plan p, which may be nil, has that
// already, unless the agent is old or has another revision. Then the texts are parsed here. If
// this version cannot read the stored one, it is replaced as a whole.
func difference(now *document.ConfigDocument, text string, p *document.Plan) []document.Change {
	if HasChangesOf(p, now) {
		return p.Changes
	}
	var old *config.Config
	if now.Revision.Number > 0 {
		old, _ = config.Parse("stored", []byte(now.Text))
	}
	next, _ := config.Parse("next", []byte(text))
	return document.Changes(old, next)
}

// HasChangesOf reports whether the agent's plan p, which may be nil, lists the changes of now.
func HasChangesOf(p *document.Plan, now *document.ConfigDocument) bool {
	return p != nil && p.Outages != nil && p.BasedOn == now.Revision.Number
}

func (c *Proposer) DrawApplying(changes []document.Change) {
	if len(changes) == 0 {
		fmt.Fprintln(c.Out, "only the text differs, not the meaning")
		return
	}
	c.DrawChanges(changes)
	fmt.Fprintln(c.Out, Tally(c.BySite(changes)))
}

// ApplyChanged is apply for a valid text. It first shows what that changes in now, also if the
// agent refuses it. p is nil, or a plan of the text that the agent has already made.
func (c *Proposer) ApplyChanged(cmd *cobra.Command, doc *ApplyDoc, req document.ApplyRequest, now *document.ConfigDocument, p *document.Plan) (err error) {
	if !HasChangesOf(p, now) {
		p, err = c.PlanOf(cmd, req)
	}
	doc.Changes = difference(now, req.Text, p)
	if !c.Machine() {
		c.DrawApplying(doc.Changes)
	}
	if err != nil {
		return err
	}
	return c.ApplyPlanned(cmd, doc, req, p)
}

func (c *Proposer) PlanOf(cmd *cobra.Command, req document.ApplyRequest) (*document.Plan, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), ApplyTimeout)
	defer cancel()
	return c.Agent().Plan(ctx, document.PlanRequest{File: req.File, Text: req.Text})
}

// ApplyPlanned is apply after the agent has made the plan p.
func (c *Proposer) ApplyPlanned(cmd *cobra.Command, doc *ApplyDoc, req document.ApplyRequest, p *document.Plan) error {
	ctx, cancel := context.WithTimeout(cmd.Context(), ApplyTimeout)
	defer cancel()
	doc.Runtime, doc.Effect = p.Runtime, p.Effect
	c.Announce(p)
	if err := confirmRemovedSites(ctx, c, cmd, p, req.Text); err != nil {
		return err
	}
	if p.Outages == nil && !SaidYes(cmd) && closesAll(req.Text, doc.Changes) { // The agent is too old to judge.
		if err := c.Confirm(cmd.Context(), "The configuration has no frontend. Close every listener?"); err != nil {
			return err
		}
	}
	_, err := Change(c, cmd, ApplyTimeout, func(ctx context.Context) (any, error) {
		return nil, c.FollowApply(ctx, doc, func(event func(document.ApplyEvent)) error { return c.Agent().Apply(ctx, req, event) }, req.ConfirmSeconds)
	})
	if req.WatchSeconds > 0 && doc.Revision != doc.BasedOn {
		return cmp.Or(c.FollowWatch(cmd.Context(), doc.Revision, draw.Seconds(req.WatchSeconds), req.MustJudge), err)
	}
	return err
}

// closesAll reports whether a text with these changes removes the last frontend.
func closesAll(text string, changes []document.Change) bool {
	if !slices.ContainsFunc(changes, func(ch document.Change) bool { return strings.HasPrefix(ch.Object, "frontend ") }) {
		return false
	}
	conf, _ := config.Parse("stored", []byte(text))
	return conf != nil && len(conf.Frontends) == 0
}

// FollowApply sends a revision by send, and draws what comes back as it comes.
func (c *Proposer) FollowApply(ctx context.Context, doc *ApplyDoc, send func(func(document.ApplyEvent)) error, confirmSeconds float64) error {
	waiting := c.Progress("waiting for the cluster to commit")
	defer func() { waiting.Stop() }()
	quiet := c.Machine()
	err := send(func(e document.ApplyEvent) {
		waiting.Stop()
		switch {
		case e.Committed != nil:
			doc.Revision, doc.Notes = e.Committed.Number, e.Committed.Notes
			if !quiet {
				fmt.Fprintf(c.Out, "revision %d is committed\n", doc.Revision)
				if e.Committed.Notes != "" {
					fmt.Fprintf(c.Out, "  %s\n", term.Clean(e.Committed.Notes))
				}
			}
		case e.Node != nil:
			doc.Nodes = append(doc.Nodes, *e.Node)
			if !quiet {
				c.DrawApplied(e.Node, doc.Revision)
			}
		}
		if e.Done == nil {
			waiting = c.Progress("waiting for the nodes to load it")
		}
	})
	if err != nil {
		return err
	}
	if confirmSeconds > 0 && !quiet {
		within := draw.Seconds(confirmSeconds)
		fmt.Fprintf(c.Out, "revision %d is rolled back in %v unless you run: skein confirm\n", doc.Revision, within)
	}
	draw.SortByNode(doc.Nodes)
	behind := slices.DeleteFunc(slices.Clone(doc.Nodes), func(n document.NodeApplied) bool { return n.OK })
	if quiet {
		if err := c.Present(term.View{Doc: doc, Names: func() []string { return []string{fmt.Sprint(doc.Revision)} }}); err != nil {
			return err
		}
	} else {
		fmt.Fprintf(c.Out, "it runs on %d of %s\n", len(doc.Nodes)-len(behind), term.Count(len(doc.Nodes), "node"))
	}
	if len(behind) == 0 {
		err := c.Settle(ctx, doc.Changes)
		c.ReportChecks(ctx, doc.Revision, doc.Changes)
		return err
	}
	if !quiet {
		c.ComplainBehind(behind, doc.Revision)
	}
	c.ReportChecks(ctx, doc.Revision, doc.Changes)
	return term.Silent(term.ExitDifference)
}

// ComplainBehind prints why some nodes do not run all of a revision, and the next step.
func (c *Proposer) ComplainBehind(behind []document.NodeApplied, revision uint64) {
	withoutScript := slices.DeleteFunc(slices.Clone(behind), func(n document.NodeApplied) bool { return n.ProviderError == "" })
	switch {
	case len(withoutScript) > 0:
		c.Complain(fmt.Sprintf("%s not have a usable script for a provider of revision %d", doNot(withoutScript), revision),
			"define or correct the script in node.hcl, and run `skein reload` there; or `skein rollback`")
	case slices.ContainsFunc(behind, func(n document.NodeApplied) bool { return n.BGPError != "" }):
		c.Complain(fmt.Sprintf("%s not use the BGP settings of revision %d", doNot(behind), revision),
			"correct the peer block, or `skein rollback`. If you change the router to the new settings, the nodes follow automatically")
	case !slices.ContainsFunc(behind, func(n document.NodeApplied) bool { return n.Running < revision }):
		c.Complain(fmt.Sprintf("%s not serve all of revision %d", doNot(behind), revision),
			"free the port, or apply a configuration without it. skein retries automatically; see `skein status`")
	default:
		c.Complain(fmt.Sprintf("%s not run revision %d", doNot(behind), revision),
			"a node that is down applies it when it starts; see `skein status`")
	}
}

func doNot(behind []document.NodeApplied) string {
	who := term.List(term.Names(behind, func(n document.NodeApplied) string { return n.Node }))
	if len(behind) == 1 {
		return who + " does"
	}
	return who + " do"
}

func (c *Proposer) DrawApplied(n *document.NodeApplied, rev uint64) {
	p := term.Painter(c.Color(c.OutTTY))
	if n.OK {
		fmt.Fprintf(c.Out, "  %s %s after %dms\n", n.Node, p.Paint(term.Good, "runs it"), n.TookMs)
		return
	}
	running := "does not run it"
	if n.BGPError != "" && n.BGPError == n.Error {
		running = "runs it with its previous BGP sessions"
	} else if n.ProviderError != "" && n.ProviderError == n.Error {
		running = "runs it, but cannot call the provider"
	} else if n.Running >= rev {
		running = "runs it without the ports that are in use"
	} else if n.Running > 0 {
		running = fmt.Sprintf("still runs %d", n.Running)
	}
	fmt.Fprintf(c.Out, "  %s %s: %s\n", n.Node, p.Paint(term.Bad, running), term.Clean(n.Error))
}
