package propose

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/change"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/state"
)

// These are accepted by every route that is audited.
var (
	StrictParameter = handler.Parameter{Name: "strict", About: "true: refuse the change if it would do harm, unless force is true"}
	AcceptParameter = handler.Parameter{Name: "accept", About: "comma-separated names of accepted findings; any other one rejects the change"}
)

// strictness is what a request demands of its change.
type strictness struct {
	strict   bool
	accepted []string
}

type strictKey struct{}

// WithStrict reads the parameters strict and accept of a request into ctx.
func WithStrict(ctx context.Context, r *http.Request) (context.Context, error) {
	text := r.URL.Query().Get(StrictParameter.Name)
	strict, err := strconv.ParseBool(cmp.Or(text, "false"))
	if err != nil {
		return ctx, document.Errorf(document.CodeBadRequest, "", "strict is true or false, not %q", text)
	}
	var accepted []string
	for _, names := range r.URL.Query()[AcceptParameter.Name] {
		accepted = append(accepted, strings.Split(names, ",")...)
	}
	return context.WithValue(ctx, strictKey{}, strictness{strict || accepted != nil, accepted}), nil
}

func strictnessOf(ctx context.Context) strictness {
	s, _ := ctx.Value(strictKey{}).(strictness)
	return s
}

// AcceptsRefusals reports whether the predicted refusals of a change that has passed are meant.
func AcceptsRefusals(ctx context.Context) bool {
	return Forced(ctx) || slices.ContainsFunc(strictnessOf(ctx).accepted, func(name string) bool {
		return strings.HasPrefix(name, document.EffectRefused.Of("")) || strings.HasPrefix(name, document.EffectClosed.Of(""))
	})
}

// refuseHarm returns an error with CodeOutage if cmd would do harm, and the request or the cluster
// is strict. The error also lists the outages of cmd, because one force covers both.
func (s *Proposer) refuseHarm(ctx context.Context, v *state.View, h *change.Health, cmd state.Command) error {
	asked := strictnessOf(ctx)
	if !state.EffectsOf(cmd).Routing || v.Config == nil || !asked.strict && !v.Config.Changes.Strict {
		return nil
	}
	step, err := change.Preview(v, s.asStored, cmd)
	if err != nil {
		return nil // The log refuses it.
	}
	refused := s.Effect(ctx, step.After).Refusal(asked.accepted)
	if refused == nil {
		return nil
	}
	if c, ok := cmd.(state.SetConfig); ok && c.Undo > 0 && s.endsErrors(refused.Effect, v, step.After) {
		return nil
	}
	if down := s.Outages(ctx, step, h); len(down) > 0 {
		refused.Outages, refused.Hint = append(down, refused.Outages...), phrase.ForceHint
		refused.Message += "; " + strings.Join(down, "; ")
	}
	refused.Message += "; nothing was changed"
	return refused
}

// endsErrors reports whether going back to an earlier view ends errors of the present one. Clients
// that refuse a certificate or run in a loop leave no error in the sample, so those are derived.
func (s *Proposer) endsErrors(e *document.Effect, present, earlier *state.View) bool {
	return e.Errors > 0 || slices.ContainsFunc(s.derive(earlier, present), func(f document.EffectFinding) bool {
		return f.Kind == document.EffectCertificateLost || f.Kind == document.EffectLoop
	})
}

// derive returns the findings of the step from one view to another.
func (s *Proposer) derive(before, after *state.View) []document.EffectFinding {
	if s.opts.Derive == nil {
		return nil
	}
	found, err := s.opts.Derive(before, after)
	if err != nil {
		return []document.EffectFinding{{Name: document.EffectUnknown.Of("all"), Kind: document.EffectUnknown, What: "it is unknown what is opened", Cause: err.Error()}}
	}
	return found
}
