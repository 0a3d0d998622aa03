package metrics

import (
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
)

func (s *sink) splits(all []document.Split) {
	for _, split := range all {
		shares := split.InForce()
		for _, share := range shares {
			s.gauge("skein_split_share", config.PartOf(shares, share.Backend), split.Name, share.Backend)
		}
		s.flag("skein_split_overridden", !config.SameShares(shares, split.Written()), split.Name)
		if shift := split.Shift; shift != nil {
			s.gauge("skein_shift_step", float64(shift.Step), split.Name, shift.Backend, string(shift.State))
		}
	}
}
