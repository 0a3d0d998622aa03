package failover

import (
	"path/filepath"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// PairFile is where a guard before 0.5.0 stores the generation at which it has taken addresses.
const PairFile = "pair.json"

// pairOf returns the guard's settings for a pair, or nil if the cluster is none.
func pairOf(self *config.Node, v *state.View) *vip.Pair {
	if v.Config == nil || v.Config.Pair == nil || !v.Pair() {
		return nil
	}
	p := v.Config.Pair
	return &vip.Pair{Available: p.Mode == config.PairAvailable, Tiebreak: p.Tiebreak, File: filepath.Join(self.DataDir, PairFile)}
}
