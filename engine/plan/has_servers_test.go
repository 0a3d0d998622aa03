package plan

import (
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestHasServersFollowsTheStateOfServers(t *testing.T) {
	p := threeInOrder(t)
	has, err := compileCond(&config.Cond{Op: config.HasServers, Value: "b", Least: 2}, p)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{true, true, false} {
		if got := has(nil); got != want {
			t.Errorf("%d of 3 disabled: got %v, want %v", i, got, want)
		}
		p.Backend("b").Servers[i].Admin.Store(uint32(Disabled))
	}
}
