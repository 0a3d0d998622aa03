package dataplane

import (
	"testing"

	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/config"
)

func TestADemotedPrimaryKeepsItsSessionsUntilAnotherPasses(t *testing.T) {
	old, next := healthcheck.Key{Backend: "db", Server: "a"}, healthcheck.Key{Backend: "db", Server: "b"}
	demoted := healthcheck.Verdict{Probed: true, Failing: true, OtherRole: true, Demoted: true}
	primary := healthcheck.Verdict{Probed: true, Up: true}
	for name, c := range map[string]struct {
		old, next          healthcheck.Verdict
		excluded, replaced bool
	}{
		"it is read-only for a backup": {old: demoted, next: demoted},
		"another is the primary":       {old: demoted, next: primary, replaced: true},
		"its check merely fails":       {old: healthcheck.Verdict{Probed: true, Failing: true}, next: primary},
		"it is the later of two":       {old: primary, next: primary, excluded: true, replaced: true},
	} {
		var p Plane
		conf := &config.Config{Backends: []*config.Backend{{Name: old.Backend, Servers: []*config.Server{{Name: old.Server}, {Name: next.Server}}}}}
		if c.excluded {
			p.excluded.Set(map[healthcheck.Key]string{old: "it is a second primary"})
		}
		for _, h := range appendHealth(nil, conf.Backends[0], p.withExcluded(healthcheck.VerdictsOf(byKey{old: c.old, next: c.next}))) {
			if isOld := h.Server == old.Server; h.Replaced != (isOld && c.replaced) || isOld && h.Usable {
				t.Errorf("%s: got %+v", name, h)
			}
		}
	}
}
