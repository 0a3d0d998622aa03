package hostcheck

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/internal/filesync"
)

// agentTimeout bounds the wait for the agent.
const agentTimeout = 15 * time.Second

// Plan asks the agent what a reload would do with the configuration.
func (c Checker) Plan(ctx context.Context, h *Report) (*document.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	own, err := c.Agent.Node(ctx)
	if err != nil {
		return nil, err
	}
	if filesync.IsOutdated(own.Files, h.Config.Text) {
		note := h.Request.File + " differs from the cluster's configuration, but a reload ignores it, because it has not changed on this host"
		return &document.Plan{Changes: []document.Change{}, Notes: []string{note}}, nil
	}
	return c.Agent.Plan(ctx, h.Request)
}

// checkWithAgent adds the refusals of a running agent, and reports whether there is one.
func (h *Report) checkWithAgent(ctx context.Context, c Checker) (asked bool) {
	p, err := c.Plan(ctx, h)
	refused, isRefusal := errors.AsType[*document.Error](err)
	switch {
	case isRefusal && !refused.Forming:
	case err != nil:
		return false
	case len(p.RolledBack) > 0:
		refused = p.RolledBackError(h.Request.File)
	case len(p.Outages) > 0:
		refused = &document.Error{
			Message: "this would take a service down: " + strings.Join(p.Outages, "; "),
			Hint:    "correct the file, or apply it with `skein apply " + h.Request.File + " --yes`",
		}
	case isStrict(c.activeText(ctx)):
		refused = p.Effect.Refusal(nil)
	}
	if err == nil { // The running process may see less than the next one, for example of a new group.
		for _, d := range advice.Findings(p.Warnings) {
			if !slices.ContainsFunc(h.Found, func(o config.Diagnostic) bool { return o.Summary == d.Summary }) {
				h.Found = append(h.Found, d)
			}
		}
	}
	if refused != nil {
		d := WarningAt(h.Request.File, nil, h.Request.File)
		d.Severity, d.Hint = config.Error, refused.Hint
		d.Summary = "a reload would be refused: " + strings.TrimSuffix(refused.Message, "; nothing was changed")
		h.Found = append(h.Found, d)
	}
	return true
}

func isStrict(running []byte) bool {
	conf, _ := config.Parse("", running)
	return conf != nil && conf.Changes.Strict
}

// activeText returns the cluster's configuration, or nil if the agent does not respond.
func (c Checker) activeText(ctx context.Context) []byte {
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	active, err := c.Agent.Config(ctx)
	if err != nil {
		return nil
	}
	return []byte(active.Text)
}
