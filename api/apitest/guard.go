package apitest

import (
	"cmp"
	"context"
	"errors"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/release"
)

// guard is what a node reports of its guard.
func (w *World) guard() document.GuardReport {
	return document.GuardReport{
		Running: true, Profile: "20ms x 3", RealTime: true, Gate: "nftables", Fit: true,
		Version: w.GuardVersion, Upgradable: release.Older(w.GuardVersion, cmp.Or(w.Version, programVersion)),
	}
}

// renewGuard is api.Options.RenewGuard. A guard that fails is restarted with the new version.
func (n *Node) renewGuard(context.Context) (document.GuardRenewal, error) {
	w := n.World()
	result := document.GuardRenewal{Node: n.name, From: w.GuardVersion, To: cmp.Or(w.Version, programVersion), Refused: w.GuardRefuses}
	if result.Refused != "" {
		return result, nil
	}
	n.Set(func(w *World) { w.GuardVersion = result.To })
	if w.GuardFails != "" {
		return result, errors.New(w.GuardFails)
	}
	return result, nil
}
