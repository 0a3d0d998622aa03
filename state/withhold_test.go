package state

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestAKeyThatLooksLikeWordsIsWithheld(t *testing.T) {
	v := &View{Cluster: Cluster{Level: mapChangeLevel}}
	for _, key := range []string{"123", "all", "a removed, b"} {
		what, keys := v.Withhold(declarationOf(SetMap{}).pastOf(transition{before: v, after: v}, SetMap{Map: "tenants", Remove: []string{key}}))
		if what != "map tenants: "+config.Withheld+" removed" || !slices.Equal(keys, []string{key}) {
			t.Errorf("%q: got %q and %q", key, what, keys)
		}
	}
}
