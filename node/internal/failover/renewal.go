package failover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/release"
	"github.com/skeinlb/skein/vip"
)

const (
	// renewalProbation is how long a renewed guard has to work before its renewal counts. It outlasts
	// all leases and promises that the guard has inherited, and the life of an address in the kernel.
	renewalProbation = 3 * time.Second

	// renewalTimeout also covers the wait for long leases, and the killing of a guard that hangs.
	renewalTimeout = 20 * time.Second
)

// renewer is a guard that can replace its program by the agent's. *vip.Agent is one.
type renewer interface{ Renew(context.Context) error }

// renewable reports whether the guard runs another version, and can continue as that of the agent.
// An older program need not understand a newer one's state, so a downgrade needs a restart.
func (f *Controller) renewable(guard vip.State) bool {
	return guard.Renewable() && guard.Version != f.Version && !release.Older(f.Version, guard.Version)
}

// RenewGuard has the guard continue as this agent's version, and returns when it has worked as such
// for renewalProbation. A guard that has refused goes on as it was, which is no error.
func (f *Controller) RenewGuard(ctx context.Context) (document.GuardRenewal, error) {
	before := f.Guard.State().Get()
	result := document.GuardRenewal{Node: f.Node.Name, From: before.Version, To: f.Version}
	guard, ok := f.Guard.(renewer)
	if !ok || !f.renewable(before) {
		result.Refused = "it is not an earlier version that can continue as " + f.Version
		return result, nil
	}
	ctx, cancel := context.WithTimeout(ctx, renewalTimeout)
	defer cancel()
	err := guard.Renew(ctx)
	if why, refused := errors.AsType[vip.RenewalRefused](err); refused {
		result.Refused = string(why)
		return result, nil
	}
	if err == nil {
		err = f.superviseRenewed(ctx, before)
	}
	if err != nil {
		f.Log.Error("the guard has failed in its upgrade", "from", result.From, "to", result.To, "err", err)
	}
	return result, err
}

// superviseRenewed judges the first report after the probation, which also shows that the guard
// does not hang.
func (f *Controller) superviseRenewed(ctx context.Context, before vip.State) error {
	end := time.Now().Add(renewalProbation)
	for {
		guard, changed := f.Guard.State().Watch()
		switch {
		case !guard.Connected:
			return errors.New(guard.Problem)
		case guard.PID != before.PID:
			return errors.New("it has exited, and was restarted")
		case time.Now().After(end) && guard.Version == f.Version:
			return regression(before, guard)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("it has stopped reporting: %w", ctx.Err())
		}
	}
}

// regression returns what worked before a renewal and does not afterwards, or nil.
func regression(before, after vip.State) error {
	gated := func(s vip.State) bool { return !strings.HasPrefix(s.Gate, "none") }
	switch {
	case before.Problem == "" && after.Problem != "":
		return fmt.Errorf("it has rejected its settings: %s", after.Problem)
	case before.Fit && !after.Fit:
		return fmt.Errorf("it considers the node unhealthy: %s", after.Unfit)
	case before.RealTime && !after.RealTime:
		return errors.New("it has lost its real-time priority")
	case before.Locked && !after.Locked:
		return errors.New("it cannot lock its memory")
	case gated(before) && !gated(after):
		return fmt.Errorf("it has lost its ARP gate (%s)", after.Gate)
	}
	for _, name := range slices.Sorted(maps.Keys(before.Peers)) {
		if p := after.Peers[name]; !p.Alive || p.SuspectsUs || p.Alone {
			return fmt.Errorf("it no longer exchanges heartbeats and grants with %s", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before.Held)) {
		if h, held := after.Held[name]; !held || h.Alone {
			return fmt.Errorf("it has lost the lease of VIP %s", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after.Unable)) {
		if before.Unable[name] == "" {
			return fmt.Errorf("it cannot hold VIP %s: %s", name, after.Unable[name])
		}
	}
	return nil
}
