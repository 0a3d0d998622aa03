// Package hostcheck is `skein check` and `skein plan` for the files of this host: could it reload
// and restart with them? It returns findings, prints nothing, and changes nothing.
//
// A path that this host cannot use is an error in the host's own files. In any other file it is a
// warning, because that file may be meant for another host.
//
// It is not meant for other programs.
package hostcheck

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/admin/inputfile"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/node/internal/filesync"
	"github.com/skeinlb/skein/node/nodefile"
	"github.com/skeinlb/skein/node/parent"
	"github.com/skeinlb/skein/node/service"
)

// Service tries paths with the rights of the agent. service.Host implements it.
type Service interface {
	CheckStart(context.Context, *config.Node) error
	Obstacles(context.Context, *config.Node, *config.Config) []parent.Obstacle
}

// Agent is the API of this host's agent, which need not run. client.Client implements it.
type Agent interface {
	Node(context.Context) (*document.NodeReport, error)
	Config(context.Context) (*document.ConfigDocument, error)
	Plan(context.Context, document.PlanRequest) (*document.Plan, error)
}

// Checker checks files against this host.
type Checker struct {
	NodeFile string
	IsRoot   bool // Only root can try the rights of the service.
	UsesDNS  bool // The names of servers are looked up.
	Service  Service
	Agent    Agent
}

// Report is the result of a check.
type Report struct {
	Node    *config.Node         // nil: it has errors, or was not checked
	Config  *config.Config       // nil: the same, or node.hcl names none
	Request document.PlanRequest // what a reload would send
	Found   config.Diagnostics

	file string // node.hcl
	text []byte
}

// Check is Read, and also adds why the cluster would refuse a reload.
func (c Checker) Check(ctx context.Context) (*Report, error) {
	h, err := c.Read(ctx)
	if err != nil || h.Config == nil {
		return h, err
	}
	if h.Found.HasErrors() || !h.checkWithAgent(ctx, c) {
		h.checkOffline()
		h.checkNetwork(ctx, c)
	}
	return h, nil
}

// Read checks node.hcl and the files that it names. Its error is that of reading node.hcl.
func (c Checker) Read(ctx context.Context) (*Report, error) {
	text, err := os.ReadFile(c.NodeFile)
	if err != nil {
		return nil, err
	}
	h := &Report{file: c.NodeFile, text: text}
	h.Node, h.Found = config.ParseNode(h.file, text)
	if h.Node == nil {
		return h, nil
	}
	h.checkNode(ctx, c)
	if h.Node.Configuration != "" {
		h.checkConfiguration(ctx, c)
	}
	h.checkHooks(ctx, c)
	return h, nil
}

// add reports an error at a word of node.hcl, unless that place has a finding already.
func (h *Report) add(word string, err error) {
	if err == nil {
		return
	}
	d := WarningAt(h.file, h.text, word)
	d.Severity, d.Summary = config.Error, err.Error()
	if !slices.ContainsFunc(h.Found, func(o config.Diagnostic) bool { return o.Pos == d.Pos && o.Severity == config.Error }) {
		h.Found = append(h.Found, d)
	}
}

func (h *Report) checkNode(ctx context.Context, c Checker) {
	if !c.IsRoot {
		d := WarningAt(h.file, nil, h.file)
		d.Summary, d.Hint = "the rights of the service were not checked", "run the command with sudo"
		h.Found = append(h.Found, d)
	}
	h.Found = slices.Concat(h.Found, c.startErrors(ctx, h.Node), missingInterfaces(h.file, h.text, h.Node))
	h.add("members", nodefile.Complete(h.Node))
	for _, d := range node.Unready(h.Node, h.text) {
		d.Severity = config.Error
		h.Found = append(h.Found, d)
	}
	h.Found = append(h.Found, ownPathFindings(h.file, h.text, c.Service.Obstacles(ctx, h.Node, nil))...)
	_, err := nodefile.Roster(h.Node)
	h.add(h.Node.SecretFile, err)
	objects, warnings := filesync.Preview(h.Node, h.add)
	h.Request.With, h.Found = objects, append(h.Found, warnings...)
}

func (h *Report) checkConfiguration(ctx context.Context, c Checker) {
	name, read := h.Node.Configuration, inputfile.Read
	if inputfile.IsDirectory(name) {
		read = inputfile.ReadDirectory
	}
	text, err := read(name)
	if err != nil {
		err = fmt.Errorf("read the configuration: %w", err)
	} else if strings.TrimSpace(string(text)) == "" {
		err = fmt.Errorf("%s is empty", name)
	}
	if err != nil {
		h.add(name, err)
		return
	}
	conf, found := config.ParseNext(name, text, func() []byte { return c.activeText(ctx) })
	h.Config, h.Found = conf, append(h.Found, found...)
	if conf == nil {
		return
	}
	h.Request.File, h.Request.Text = name, string(conf.Text)
	if h.Node.Role == config.Balancer { // A witness opens none of these paths.
		h.Found = append(h.Found, ownPathFindings(name, text, c.Service.Obstacles(ctx, nil, conf))...)
		h.Found = append(h.Found, linkWarnings(name, text, conf)...)
	}
}

// checkOffline stands in for the agent's plan. Only the cluster knows what it has stored, but a
// host that has never been a member has nothing except its files.
func (h *Report) checkOffline() {
	h.Found = append(h.Found, decision.RunTests(h.Config, decision.Runtime{})...)
	lacks := func(kind, name string) {
		d := WarningAt(h.Request.File, h.Config.Text, `"`+name+`"`)
		d.Summary = fmt.Sprintf("this host's files have no %s %q", kind, name)
		d.Hint = fmt.Sprintf("add a block %s %q to node.hcl, unless the cluster or another host has it", kind, name)
		if service.HasNoIdentity(h.Node) && len(h.Node.Members) == 1 {
			d.Severity = config.Error
		}
		if !slices.ContainsFunc(h.Found, func(o config.Diagnostic) bool { return o.Summary == d.Summary }) {
			h.Found = append(h.Found, d)
		}
	}
	for _, use := range h.Config.CertificateUses() {
		if _, has := h.Request.With.Certificates[use.Certificate]; !has && config.ManagedNames(use.Certificate) == nil {
			lacks("certificate", use.Certificate)
		}
	}
	for _, use := range h.Config.Secrets {
		if _, has := h.Request.With.Secrets[use.Name]; !has {
			lacks("secret", use.Name)
		}
	}
}
