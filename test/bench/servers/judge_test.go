package main

import "testing"

func TestACountFailsAboveItsBoundOrClearlyAboveBothOthers(t *testing.T) {
	for name, c := range map[string]struct {
		bounds, own, previous, peer counts
		findings                    int
	}{
		"chance":               {nil, counts{failed: 5}, counts{failed: 2}, nil, 0},
		"a regression":         {nil, counts{failed: 18}, counts{failed: 2}, nil, 1},
		"as bad as before":     {nil, counts{failed: 18}, counts{failed: 17}, nil, 0},
		"as bad as both peers": {nil, counts{failed: 18}, nil, counts{failed: 17}, 0},
		"one POST twice":       {nil, counts{doubled: 1}, nil, nil, 1},
		"a bound of zero":      {counts{failed: 0}, counts{failed: 1}, counts{failed: 9}, nil, 1},
	} {
		worsePeer := counts{failed: 100}
		if got := judge(c.bounds, c.own, c.previous, []counts{c.peer, worsePeer}); len(got) != c.findings {
			t.Errorf("%s: got %q, want %d findings", name, got, c.findings)
		}
	}
}
