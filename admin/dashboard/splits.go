package dashboard

import (
	"slices"

	"github.com/skeinlb/skein/api/document"
)

// splitsOf returns the splits that a view shows, or nil. The overview has those whose shift runs.
func (c *cluster) splitsOf(q query) *page[document.Split] {
	var shows func(s document.Split) bool
	switch {
	case q.view == "overview" && c.view.HasRunningShift():
		shows = func(s document.Split) bool { return s.Shift != nil && s.Shift.Runs() }
	case q.view == "sites" && q.name != "":
		site, found := c.config.SiteNamed(q.name)
		shows = func(s document.Split) bool { return found && s.Site == site.Name }
	case q.view == "backends" && q.name != "":
		shows = func(s document.Split) bool {
			return slices.ContainsFunc(s.Shares, func(share document.SplitShare) bool { return share.Backend == q.name })
		}
	default:
		return nil
	}
	return pageOf(slices.DeleteFunc(document.SplitsOf(c.view), func(s document.Split) bool { return !shows(s) }), 1, few)
}
