package single

import "testing"

func TestOnlyMoreThanHalfOfTheVotersAreAMajority(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e"}
	for voters, needed := range map[int]int{1: 1, 2: 2, 3: 2, 4: 3, 5: 3} {
		c := cluster{voters: names[:voters], reports: map[string]*report{}}
		for i, name := range c.voters {
			c.reports[name] = &report{}
			if got := c.mostReport(func(*report) bool { return true }); got != (i+1 >= needed) {
				t.Errorf("%d of %d voters: got %v", i+1, voters, got)
			}
		}
	}
}
