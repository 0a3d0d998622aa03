package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/admin/decision"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/node"
	"github.com/skeinlb/skein/internal/node/hostfiles"
	"github.com/skeinlb/skein/internal/node/nodefile"
	"github.com/skeinlb/skein/internal/parent"
)

// hostCheck is the check of all that this host's service reads.
type hostCheck struct {
	file string // node.hcl
	text []byte
	node *config.Node   // nil: it has errors
	conf *config.Config // nil: it has errors, or node.hcl names none

	request document.PlanRequest // what a reload would send
	found   config.Diagnostics
}

// readHost checks the host's files without an agent. stored returns the cluster's configuration.
func (c *cli) readHost(ctx context.Context, stored func() []byte) (*hostCheck, error) {
	if c.address != "" {
		return nil, term.Usagef("name a FILE, or run the command on that host", "without FILE, the command reads the files of this host, so it takes no --address")
	}
	h := &hostCheck{file: c.host.file}
	var err error
	if h.text, err = os.ReadFile(h.file); errors.Is(err, fs.ErrNotExist) {
		return nil, term.Usagef("name the FILE, or write "+h.file, "this host has no %s", h.file)
	} else if err != nil {
		return nil, advice.Errorf("run the command with sudo", "%v", err)
	}
	if h.node, h.found = config.ParseNode(h.file, h.text); h.node == nil {
		return h, nil
	}
	h.checkNode(ctx, c)
	if h.node.Configuration != "" {
		h.checkConfiguration(ctx, c, stored)
	}
	return h, nil
}

// add reports an error at a word of node.hcl, unless that place has a finding already.
func (h *hostCheck) add(word string, err error) {
	if err == nil {
		return
	}
	d := warningAt(h.file, h.text, word)
	d.Severity, d.Summary = config.Error, err.Error()
	if !slices.ContainsFunc(h.found, func(o config.Diagnostic) bool { return o.Pos == d.Pos && o.Severity == config.Error }) {
		h.found = append(h.found, d)
	}
}

func (h *hostCheck) checkNode(ctx context.Context, c *cli) {
	if os.Geteuid() != 0 {
		d := warningAt(h.file, nil, h.file)
		d.Summary, d.Hint = "the rights of the service were not checked", "run the command with sudo"
		h.found = append(h.found, d)
	}
	h.found = append(h.found, c.startErrors(ctx, h.node)...)
	h.add("members", nodefile.Complete(h.node))
	for _, d := range node.Unready(h.node, h.text) {
		d.Severity = config.Error
		h.found = append(h.found, d)
	}
	h.found = append(h.found, ownPathFindings(h.file, h.text, c.obstacles(ctx, h.node, nil))...)
	_, err := nodefile.Roster(h.node)
	h.add(h.node.SecretFile, err)
	h.request.With = hostfiles.Preview(h.node, h.add)
}

func (h *hostCheck) checkConfiguration(ctx context.Context, c *cli, stored func() []byte) {
	name, text, err := c.readFile(h.node.Configuration)
	if err == nil && strings.TrimSpace(string(text)) == "" {
		err = fmt.Errorf("%s is empty", name)
	}
	if err != nil {
		h.add(name, err)
		return
	}
	conf, found := config.ParseNext(name, text, stored)
	h.conf, h.found = conf, append(h.found, found...)
	if conf == nil {
		return
	}
	h.request.File, h.request.Text = name, string(conf.Text)
	if h.node.Role == config.Balancer { // A witness opens none of these paths.
		h.found = append(h.found, ownPathFindings(name, text, c.obstacles(ctx, nil, conf))...)
	}
}

// ownPathFindings returns the obstacles of a file that this host runs. Most of them are errors.
func ownPathFindings(file string, text []byte, obstacles []parent.Obstacle) (found config.Diagnostics) {
	for _, o := range obstacles {
		d := pathWarning(file, text, o)
		if !o.MayAppear {
			d.Severity = config.Error
		}
		found = append(found, d)
	}
	return found
}

// checkOffline stands in for the agent's plan. Only the cluster knows what it has stored, but a host
// that has never been a member has nothing except its files.
func (h *hostCheck) checkOffline() {
	h.found = append(h.found, decision.RunTests(h.conf, decision.Runtime{})...)
	lacks := func(kind, name string) {
		d := warningAt(h.request.File, h.conf.Text, `"`+name+`"`)
		d.Summary = fmt.Sprintf("this host's files have no %s %q", kind, name)
		d.Hint = fmt.Sprintf("add a block %s %q to node.hcl, unless the cluster or another host has it", kind, name)
		if hasNoIdentity(h.node) && len(h.node.Members) == 1 {
			d.Severity = config.Error
		}
		if !slices.ContainsFunc(h.found, func(o config.Diagnostic) bool { return o.Summary == d.Summary }) {
			h.found = append(h.found, d)
		}
	}
	for _, use := range h.conf.CertificateUses() {
		if _, has := h.request.With.Certificates[use.Certificate]; !has && config.ManagedNames(use.Certificate) == nil {
			lacks("certificate", use.Certificate)
		}
	}
	for _, use := range h.conf.Secrets {
		if _, has := h.request.With.Secrets[use.Name]; !has {
			lacks("secret", use.Name)
		}
	}
}

// firstLevelWithPreview is that of the first agents whose plan takes certificates and secrets.
const firstLevelWithPreview = 10

// plan asks the agent what a reload would do with the configuration.
func (h *hostCheck) plan(ctx context.Context, c *cli) (*document.Plan, error) {
	own, err := c.node().Node(ctx)
	if err != nil {
		return nil, err
	}
	if hostfiles.IsOutdated(own.Files, h.conf.Text) {
		note := h.request.File + " differs from the cluster's configuration, but a reload ignores it, because it has not changed on this host"
		return &document.Plan{Changes: []document.Change{}, Notes: []string{note}}, nil
	}
	req := h.request
	if own.Level < firstLevelWithPreview {
		req.With = nil
	}
	return c.node().Plan(ctx, req)
}

// checkWithAgent adds the refusals of a running agent, and reports whether there is one.
func (h *hostCheck) checkWithAgent(ctx context.Context, c *cli, stored func() []byte) (asked bool) {
	p, err := h.plan(ctx, c)
	refused, isRefusal := errors.AsType[*document.Error](err)
	switch {
	case isRefusal && !refused.Forming:
	case err != nil:
		return false
	case len(p.Outages) > 0:
		refused = &document.Error{
			Message: "this would take a service down: " + strings.Join(p.Outages, "; "),
			Hint:    "correct the file, or apply it with `skein apply " + h.request.File + " --yes`",
		}
	case isStrict(stored()):
		refused = p.Effect.Refusal(nil)
	}
	if err == nil { // The running process may see less than the next one, for example of a new group.
		for _, d := range advice.Findings(p.Warnings) {
			if !slices.ContainsFunc(h.found, func(o config.Diagnostic) bool { return o.Summary == d.Summary }) {
				h.found = append(h.found, d)
			}
		}
	}
	if refused != nil {
		d := warningAt(h.request.File, nil, h.request.File)
		d.Severity, d.Hint = config.Error, refused.Hint
		d.Summary = "a reload would be refused: " + strings.TrimSuffix(refused.Message, "; nothing was changed")
		h.found = append(h.found, d)
	}
	return true
}

func isStrict(running []byte) bool {
	conf, _ := config.Parse("", running)
	return conf != nil && conf.Changes.Strict
}

// checkHost is `skein check` without arguments.
func (c *cli) checkHost(cmd *cobra.Command) error {
	h, err := c.readHost(cmd.Context(), c.currentText(cmd))
	if err != nil {
		return err
	}
	if h.node == nil {
		return c.showCheck(h.file, h.found, "")
	}
	valid := validLine(h.file, describeNode(h.node))
	if h.conf != nil {
		valid += validLine(h.request.File, contents(h.conf))
		ctx, cancel := bounded(cmd)
		defer cancel()
		if h.found.HasErrors() || !h.checkWithAgent(ctx, c, c.currentText(cmd)) {
			h.checkOffline()
		}
	}
	if h.found.HasErrors() && !c.Machine() {
		return c.showCheck("this host", h.found, "")
	}
	return c.showCheck(h.file, h.found, valid)
}

// planHost is `skein plan` without arguments.
func (c *cli) planHost(cmd *cobra.Command) (*document.Plan, error) {
	h, err := c.readHost(cmd.Context(), c.currentText(cmd))
	switch {
	case err != nil:
		return nil, err
	case h.found.HasErrors():
		return nil, c.refuseFile("this host", h.found)
	case h.conf == nil:
		return nil, term.Usagef("name the FILE", "%s names no configuration", h.file)
	}
	ctx, cancel := bounded(cmd)
	defer cancel()
	return h.plan(ctx, c)
}

// warnOfOwnPaths prints the paths of the configuration that a reload has left unusable.
func (c *cli) warnOfOwnPaths(ctx context.Context) {
	n, _ := c.host.read()
	if c.address != "" || c.namedSocket() != "" || c.Machine() || n.Configuration == "" || n.Role != config.Balancer {
		return
	}
	if conf := configurationOf(n); conf != nil {
		for _, o := range c.obstacles(ctx, nil, conf) {
			if !o.MayAppear {
				c.PrintFound(config.Diagnostics{pathWarning(n.Configuration, conf.Text, o)})
			}
		}
	}
}
