package hostcheck

import (
	"context"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/config"
)

// checkHooks warns of each hook that follows the state of VIPs which can be on different hosts. It
// would start and stop its daemon with whichever VIP has moved last.
func (h *Report) checkHooks(ctx context.Context, c Checker) {
	conf := h.Config
	for _, hook := range h.Node.Hooks {
		if !hook.FollowsState() || len(hook.VIPs) > 0 {
			continue
		}
		if conf == nil && h.Node.Configuration == "" {
			conf, _ = config.ParseFile("", c.activeText(ctx)) // Without an agent, the VIPs are unknown.
		}
		if conf == nil || !moveApart(conf.VIPs) {
			return
		}
		d := WarningAt(h.file, h.text, fmt.Sprintf("hook %q", hook.Name))
		d.Summary = fmt.Sprintf("hook %q names no vip, so it runs for each of %d VIPs, which can be on different hosts", hook.Name, len(conf.VIPs))
		d.Hint = fmt.Sprintf("name the VIP that it follows, as in vip = %q, or list all of them", conf.VIPs[0].Name)
		h.Found = append(h.Found, d)
	}
}

func moveApart(vips []*config.VIP) bool {
	return len(vips) > 1 && slices.ContainsFunc(vips, func(v *config.VIP) bool { return v.Group == "" || v.Group != vips[0].Group })
}
