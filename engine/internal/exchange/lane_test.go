package exchange

import "testing"

// reader is a connection that has a whole allowance of frames to read.
type reader struct {
	lane *Lane
	read bool
}

func (r *reader) Run(uint64) {
	if r.read = r.lane.Admits(r, 0); r.read {
		r.lane.Spend(laneFrames)
	}
}

func TestFewStreamsDoNotWaitBehindMany(t *testing.T) {
	g := &Group{}
	first, second := &reader{lane: g.Lane(100)}, &reader{lane: g.Lane(manyStreams)}
	modest := &reader{lane: g.Lane(manyStreams - 1)}
	for _, r := range []*reader{first, second, modest} {
		r.Run(0)
	}
	if !first.read || second.read || !modest.read {
		t.Fatalf("read at once: first %v, second %v, modest %v", first.read, second.read, modest.read)
	}
	if second.lane.turns.serve(); !second.read {
		t.Error("the second connection has no turn in the next iteration")
	}
}
