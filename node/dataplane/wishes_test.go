package dataplane

import (
	"maps"
	"testing"

	"github.com/skeinlb/skein/healthcheck"
)

type byKey = map[healthcheck.Key]healthcheck.Verdict

func TestOnlyWishesWithAnEffectAreHandedOver(t *testing.T) {
	maint := healthcheck.Wish{Maint: true, Said: "maint"}
	got := Wishes(healthcheck.VerdictsOf(byKey{
		{Backend: "shop", Server: "s1"}: {Wish: maint},
		{Backend: "shop", Server: "s2"}: {Wish: healthcheck.Wish{Said: "ready", Silent: "timeout"}},
		{Backend: "shop", Server: "s3"}: {},
	}))
	if !maps.Equal(got, map[string]healthcheck.Wish{"shop/s1": maint}) {
		t.Errorf("got %+v", got)
	}
}

func TestAServerThatIsStillUpAfterABadProbeIsHandedOverAsUp(t *testing.T) {
	got := PassedServers(healthcheck.VerdictsOf(byKey{
		{Backend: "shop", Server: "stumbled"}: {Up: true, Probed: true, Failing: true},
		{Backend: "shop", Server: "assumed"}:  {Up: true, Pending: true},
		{Backend: "shop", Server: "down"}:     {Probed: true, Failing: true},
	}))
	if len(got) != 1 || got[0] != "shop/stumbled" {
		t.Errorf("got %v", got)
	}
}
