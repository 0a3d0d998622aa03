package membership

import "testing"

// Both sides begin with secret1, unless the steps begin with "!". The side with v2 wins.
func TestTheWinnerAdoptsASecretThatOnlyTheLoserHasReplaced(t *testing.T) {
	for _, c := range []struct {
		steps, want string
		lost        int
	}{
		{"a:secret2 b:auto b:v2", "secret2", 0},
		{"b:auto b:secret2 a:v2", "secret2", 0},
		{"a:secret2 b:v2", "secret2", 0},
		{"a:secret2 a:flood b:auto b:v2", "secret2", 500},
		{"a:secret2 b:auto b:flood b:v2", "secret2", 0},
		{"a:ban b:auto b:secret2 b:v2", "secret2", 1},
		{"a:flood b:auto b:secret2 b:v2", "secret2", 500},
		{"b:auto b:secret3 b:v2 a:secret2", "secret3", 1},
		{"a:secret2 b:auto b:unsecret b:v2", "", 1},
		{"a:unsecret b:auto b:v2", "secret1", 1},
		{"!a:secret2 b:auto b:v2", "", 1},
	} {
		s, steps := newStory(2), c.steps
		if steps[0] == '!' {
			steps = steps[1:]
		} else {
			s.tell("a:secret1")
			s.views[1] = s.views[0]
		}
		s.tell(steps)
		winner, lost, err := s.reunite()
		if got, _ := s.views[winner].Secret("db"); err != nil || string(got.Value) != c.want || len(lost) != c.lost {
			t.Errorf("%s: got %q, %d lost changes, %v; want %q, %d", c.steps, got.Value, len(lost), err, c.want, c.lost)
		}
	}
}
