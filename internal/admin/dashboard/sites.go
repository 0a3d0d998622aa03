package dashboard

import (
	"slices"

	"github.com/skeinlb/skein/internal/admin/problems"
)

type siteRow struct {
	problems.Site
	Tone tone `json:"tone"`
}

// siteRows lists the sites with problems first. The page adds their traffic from the history.
func (c *cluster) siteRows() (rows []siteRow) {
	for _, site := range problems.Sites(c.Status, problems.Configured(c.config)) {
		row := siteRow{site, bad}
		switch site.State {
		case problems.OK:
			row.Tone = good
		case problems.Degraded:
			row.Tone = warn
		default:
		}
		rows = append(rows, row)
	}
	slices.SortStableFunc(rows, func(a, b siteRow) int { return b.Tone.urgency() - a.Tone.urgency() })
	return rows
}
