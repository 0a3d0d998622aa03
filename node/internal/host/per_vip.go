package host

import (
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// perVIP reports whether a check is judged for each VIP, and does not make the whole host unfit.
func perVIP(c *config.HostCheck) bool { return len(c.VIPs) > 0 || c.Exclusive }

func countsFor(c *config.HostCheck, vip string) bool {
	return len(c.VIPs) == 0 || slices.Contains(c.VIPs, vip)
}

// FailedCheck is a check for chosen VIPs that fails.
type FailedCheck struct {
	*config.HostCheck
	Why string
}

// FailuresByVIP returns the failing checks that Failing leaves out, for each of the VIPs.
func (c *Checks) FailuresByVIP(vips []string) map[string][]FailedCheck {
	all, verdicts := map[string][]FailedCheck{}, c.verdicts.Get()
	for _, check := range c.wanted.Get().checks {
		v, known := verdicts[checkName(check)]
		if !known || v.OK || !perVIP(check) {
			continue
		}
		for _, vip := range vips {
			if countsFor(check, vip) {
				all[vip] = append(all[vip], FailedCheck{check, v.Why})
			}
		}
	}
	return all
}

// Fault returns why a link or a check rules this host out for one of the VIPs, or "". A check with
// a weight only ranks the host, as in keepalived, and an exclusive one is meant to fail.
func (c *Checks) Fault(vips []string) string {
	verdicts := c.verdicts.Get()
	for _, name := range failed(verdicts) {
		check := c.named(name)
		counts := func(vip string) bool { return countsFor(check, vip) }
		if check == nil || check.Weight == 0 && !check.Exclusive && slices.ContainsFunc(vips, counts) {
			return name + ": " + verdicts[name].Why
		}
	}
	return ""
}

// All returns the checks of node.hcl.
func (c *Checks) All() []*config.HostCheck { return c.wanted.Get().checks }

// named returns the check that has a verdict, or nil for an interface.
func (c *Checks) named(name string) *config.HostCheck {
	for _, check := range c.All() {
		if checkName(check) == name {
			return check
		}
	}
	return nil
}
