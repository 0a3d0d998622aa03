package revisions

import (
	"testing"

	"github.com/skeinlb/skein/state"
)

func TestSecretsCountAgainstTheBudget(t *testing.T) {
	const mib = 1 << 20
	v := &state.View{Secrets: []state.Secret{{Name: "a", Value: make([]byte, 2*mib)}, {Name: "b", Value: make([]byte, mib)}}}
	for _, c := range []struct {
		name         string
		size, budget int
		fits         bool
	}{
		{"c", 2 * mib, 100, true},
		{"c", 2 * mib, 99, false},
		{"b", 2 * mib, 80, true},
		{"b", 2 * mib, 79, false},
		{"b", mib + 100, 1, true},
		{"c", 100, 1, true},
	} {
		if err := refuseLargeSecrets(v, c.name, make([]byte, c.size), int64(c.budget)*mib); (err == nil) != c.fits {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
