package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
)

// applyTimeout is longer than the API waits for the slowest node.
const applyTimeout = time.Minute

// applyDoc is what `apply -o json` prints.
type applyDoc struct {
	Revision uint64                 `json:"revision"`
	BasedOn  uint64                 `json:"based_on"`
	Notes    string                 `json:"notes,omitempty"`
	Changes  []document.Change      `json:"changes"`
	Runtime  []document.Change      `json:"runtime,omitempty"` // what becomes of the things that commands have set
	Effect   *document.Effect       `json:"effect,omitempty"`  // on recent traffic
	Nodes    []document.NodeApplied `json:"nodes"`

	Confirmation *document.Confirmation `json:"confirmation,omitempty"` // the revision was there, and still waits for it
}

func (c *cli) applyCommand() *cobra.Command {
	var (
		revision uint64
		message  string
		within   time.Duration
		watch    time.Duration
		judged   bool
	)
	cmd := &cobra.Command{
		Use: "apply FILE", Annotations: changing,
		Short:   "Apply a configuration file to the cluster",
		GroupID: groupFirst,
		Long: `Apply a configuration file to the cluster. The file is checked first, and the changes are shown. Then every node
activates it, and the command prints a line for each. It returns when new and changed VIPs are up and new and changed
servers have been checked, and names those that are down. If somebody else applies another configuration at the same time, this
one is refused and nothing changes.

With --revision the file is refused unless that revision is still the current one. ` + "`skein plan`" + ` prints its number.

FILE replaces the whole configuration: to add a site, begin with "skein show > FILE". Runtime changes of servers, lists,
maps and VIPs that FILE lacks are removed with them. The command lists these, and "skein rollback" restores them.

If the file would take a service down, the command asks first. In a script it refuses such a file, unless you give --yes. That is a
file without any of the present frontends, or one that leaves a backend in use without a usable server.
If the file removes a site, the command asks too. A script gets a warning for that.

The command also shows what the file would do to requests. It asks if that is harmful: recent ones would be refused, an access rule
or a certificate would be lost, or a redirect would never end. A script is refused for that only with --strict, or if the cluster's
configuration demands it. Each finding has a name, and --accept NAME accepts only that one.

If a change could lock you out, use --confirm: the cluster rolls the change back unless you run "skein confirm" in time.
With --watch the cluster rolls it back if it causes errors. The command then waits for the result, and exits with 1 after a rollback.

If another program uses a port on a node, that node serves everything else. The command names the port, and skein opens it
when it is free.

The exit code is 2 if the configuration was committed, but a node does not run all of it or clients cannot reach it. It is 5
if somebody else has applied another configuration.`,
		Args: args("FILE"),
		RunE: func(cmd *cobra.Command, a []string) error {
			if judged && watch == 0 {
				return term.Usagef("add for example --watch 2m", "--must-judge needs --watch")
			}
			name, conf, found, err := c.parse(a[0], c.currentText(cmd))
			if err != nil {
				return err
			}
			if !c.Machine() {
				c.PrintFound(found)
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), applyTimeout)
			defer cancel()
			now, err := c.node().Config(ctx)
			if err != nil {
				return err
			}
			base := now.Revision.Number
			if cmd.Flags().Changed("revision") {
				base = revision
			}
			if base != now.Revision.Number {
				return c.tooLate(base, now.Revision)
			}
			doc := applyDoc{Revision: base, BasedOn: base, Changes: []document.Change{}, Nodes: []document.NodeApplied{}}
			req := document.ApplyRequest{
				File: name, Text: string(conf.Text), BasedOn: &base, Message: message,
				ConfirmSeconds: within.Seconds(), WatchSeconds: watch.Seconds(), MustJudge: judged,
			}
			if base == 0 || now.Text != req.Text {
				return c.applyChanged(cmd, &doc, req, now, conf)
			}
			st, err := c.node().Status(ctx)
			if err != nil {
				return err
			}
			why := worthAnotherTry(st, base, within+watch)
			if why == "" {
				doc.Confirmation = st.Confirmation
				return c.show(term.View{
					Doc:   doc,
					Draw:  func(bool) { c.drawSameText(&doc) },
					Names: func() []string { return []string{fmt.Sprint(base)} },
				})
			}
			if !c.Machine() {
				fmt.Fprintf(c.Out, "revision %d is identical, but %s: reapplying it\n", base, why)
			}
			return c.apply(cmd, &doc, req)
		},
	}
	cmd.Flags().Uint64Var(&revision, "revision", 0, "refuse the file unless this is the current revision")
	cmd.Flags().StringVarP(&message, "message", "m", "", "a comment for the history")
	cmd.Flags().DurationVar(&within, "confirm", 0, confirmUsage)
	cmd.Flags().DurationVar(&watch, "watch", 0, watchUsage)
	cmd.Flags().BoolVar(&judged, "must-judge", false, "with --watch: also roll back if there is too little traffic to evaluate the change")
	cmd.MarkFlagsMutuallyExclusive("confirm", "watch")
	return addStrict(cmd)
}

// worthAnotherTry says why the text of the current revision has to be applied again; "": it does
// not. within is the time of --confirm.
func worthAnotherTry(st *document.Status, rev uint64, within time.Duration) string {
	// Below level 5, the undo of a second unconfirmed revision would restore the same text.
	if st.Confirmation != nil && st.Confirmation.Watched && within == 0 {
		return "" // A repeated command must not end the watch.
	}
	if st.Confirmation != nil && (within == 0 || st.Cluster.Level >= undoLevel) {
		return "it is not confirmed"
	}
	if st.Confirmation == nil && slices.ContainsFunc(st.Nodes, func(n document.NodeStatus) bool {
		return n.Report != nil && (n.Report.Revision.Error != "" && n.Report.Revision.Running < rev || n.Report.Revision.Lacks != "" ||
			n.Report.Revision.ProviderError != "" || n.Report.BGP != nil && n.Report.BGP.SettingsError != "")
	}) {
		return "not every node runs it"
	}
	return ""
}

func (c *cli) drawSameText(doc *applyDoc) {
	if t := doc.Confirmation; t != nil && t.Watched {
		fmt.Fprintf(c.Out, "revision %d is identical; it is watched until %s\n", doc.Revision, t.Until.Local().Format(time.TimeOnly))
		return
	}
	if t := doc.Confirmation; t != nil {
		fmt.Fprintf(c.Out, "revision %d is identical; it is rolled back at %s unless you run: skein confirm\n", doc.Revision, t.Until.Local().Format(time.TimeOnly))
		return
	}
	fmt.Fprintf(c.Out, "nothing to do: revision %d is identical (unchanged)\n", doc.Revision)
}

// announce lists what a revision does besides changing the text, before it is sent. With an output
// format for programs, the list goes to standard error.
func (c *cli) announce(p *document.Plan) {
	out, effect := *c, p.Effect
	if c.Machine() {
		out.Out, out.OutTTY, effect = c.ErrOut, c.ErrTTY, withoutHarmlessFindings(effect)
	}
	out.drawRuntime(p.Runtime)
	drawEffect(out.Out, term.Painter(c.Color(out.OutTTY)), effect)
	for _, note := range slices.Concat(p.Overridden, p.Undo) {
		fmt.Fprintln(out.Out, "note: "+term.Clean(note))
	}
}

// drawRuntime draws what becomes of the things that commands have set.
func (c *cli) drawRuntime(changes []document.Change) {
	if len(changes) > 0 {
		fmt.Fprintln(c.Out, "runtime changes, set by commands:")
		c.drawChanges(changes)
	}
}

// tooLate is the refusal before anything was sent.
func (c *cli) tooLate(base uint64, cur document.Revision) error {
	what := fmt.Sprintf("revision %d is not the current one: that is %s", base, c.revisionWords(cur))
	return &term.Error{Code: term.ExitNoQuorum, What: what, Hint: "see `skein show` and `skein plan FILE`, then apply again"}
}

// difference returns what conf changes in now. The agent's plan p, which may be nil, has that
// already, unless the agent is old or has another revision. Then the stored text is parsed here. If
// this version cannot read it, it is replaced as a whole.
func difference(now *document.ConfigDocument, conf *config.Config, p *document.Plan) []document.Change {
	if p != nil && p.Outages != nil && p.BasedOn == now.Revision.Number {
		return p.Changes
	}
	var old *config.Config
	if now.Revision.Number > 0 {
		old, _ = config.Parse("stored", []byte(now.Text))
	}
	return document.Changes(old, conf)
}

func (c *cli) drawApplying(changes []document.Change) {
	if len(changes) == 0 {
		fmt.Fprintln(c.Out, "only the text differs, not the meaning")
		return
	}
	c.drawChanges(changes)
	fmt.Fprintln(c.Out, tally(c.bySite(changes)))
}

// applyChanged is apply for the text of conf. It first shows what that changes in now, also if the
// agent refuses it.
func (c *cli) applyChanged(cmd *cobra.Command, doc *applyDoc, req document.ApplyRequest, now *document.ConfigDocument, conf *config.Config) error {
	p, err := c.planOf(cmd, req)
	doc.Changes = difference(now, conf, p)
	if !c.Machine() {
		c.drawApplying(doc.Changes)
	}
	if err != nil {
		return err
	}
	return c.applyPlanned(cmd, doc, req, p)
}

// apply lists the other effects of a configuration, and sends it.
func (c *cli) apply(cmd *cobra.Command, doc *applyDoc, req document.ApplyRequest) error {
	p, err := c.planOf(cmd, req)
	if err != nil {
		return err
	}
	return c.applyPlanned(cmd, doc, req, p)
}

func (c *cli) planOf(cmd *cobra.Command, req document.ApplyRequest) (*document.Plan, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), applyTimeout)
	defer cancel()
	return c.node().Plan(ctx, document.PlanRequest{File: req.File, Text: req.Text})
}

// applyPlanned is apply after the agent has made the plan p.
func (c *cli) applyPlanned(cmd *cobra.Command, doc *applyDoc, req document.ApplyRequest, p *document.Plan) error {
	ctx, cancel := context.WithTimeout(cmd.Context(), applyTimeout)
	defer cancel()
	doc.Runtime, doc.Effect = p.Runtime, p.Effect
	c.announce(p)
	if err := confirmRemovedSites(ctx, c, cmd, p, req.Text); err != nil {
		return err
	}
	if p.Outages == nil && !saidYes(cmd) && closesAll(req.Text, doc.Changes) { // The agent is too old to judge.
		if err := c.Confirm(cmd.Context(), "The configuration has no frontend. Close every listener?"); err != nil {
			return err
		}
	}
	_, err := change(c, cmd, applyTimeout, func(ctx context.Context) (any, error) {
		return nil, c.followApply(ctx, doc, func(event func(document.ApplyEvent)) error { return c.node().Apply(ctx, req, event) }, req.ConfirmSeconds)
	})
	if req.WatchSeconds > 0 && doc.Revision != doc.BasedOn {
		return cmp.Or(c.followWatch(cmd, doc, seconds(req.WatchSeconds)), err)
	}
	return err
}

// closesAll reports whether a text with these changes removes the last frontend.
func closesAll(text string, changes []document.Change) bool {
	conf, _ := config.Parse("stored", []byte(text))
	return conf != nil && len(conf.Frontends) == 0 &&
		slices.ContainsFunc(changes, func(ch document.Change) bool { return strings.HasPrefix(ch.Object, "frontend ") })
}

// followApply sends a revision by send, and draws what comes back as it comes.
func (c *cli) followApply(ctx context.Context, doc *applyDoc, send func(func(document.ApplyEvent)) error, confirmSeconds float64) error {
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
				c.drawApplied(e.Node, doc.Revision)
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
		within := seconds(confirmSeconds)
		fmt.Fprintf(c.Out, "revision %d is rolled back in %v unless you run: skein confirm\n", doc.Revision, within)
	}
	sortByNode(doc.Nodes)
	behind := slices.DeleteFunc(slices.Clone(doc.Nodes), func(n document.NodeApplied) bool { return n.OK })
	if quiet {
		if err := c.show(term.View{Doc: doc, Names: func() []string { return []string{fmt.Sprint(doc.Revision)} }}); err != nil {
			return err
		}
	} else {
		fmt.Fprintf(c.Out, "it runs on %d of %s\n", len(doc.Nodes)-len(behind), term.Count(len(doc.Nodes), "node"))
	}
	if len(behind) == 0 {
		err := c.settle(ctx, doc.Changes)
		c.reportChecks(ctx, doc.Revision, doc.Changes)
		return err
	}
	if !quiet {
		c.complainBehind(behind, doc.Revision)
	}
	c.reportChecks(ctx, doc.Revision, doc.Changes)
	return term.Silent(term.ExitDifference)
}

// complainBehind prints why some nodes do not run all of a revision, and the next step.
func (c *cli) complainBehind(behind []document.NodeApplied, revision uint64) {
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

func (c *cli) drawApplied(n *document.NodeApplied, rev uint64) {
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
