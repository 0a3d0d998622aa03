package fitness

import "testing"

func TestAStandingHasRoomForEveryCondition(t *testing.T) {
	if Conditions > maxConditions {
		t.Fatalf("there are %d conditions: raise maxConditions", Conditions)
	}
}
