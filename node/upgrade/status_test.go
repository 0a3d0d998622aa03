package upgrade

import (
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

func TestAnInstalledVersionThatIsTooOldIsNoPendingUpgrade(t *testing.T) {
	u := &Upgrader{Options: Options{Version: "0.10.0", Machine: state.New(), Formers: new(Formers)}}
	v := &state.View{}
	v.Cluster.Level = 12
	u.Machine.Views().Set(v)
	for level, want := range map[int]*fact.Kind{11: fact.StartBlocked, 12: fact.UpgradePending, 0: fact.UpgradePending} {
		u.onDisk.Set(document.Program{Differs: true, Version: "other", Level: level})
		if got := u.Status().Alarms; len(got) != 1 || got[0].Kind != want {
			t.Errorf("with level %d: got %v", level, got)
		}
	}
}
