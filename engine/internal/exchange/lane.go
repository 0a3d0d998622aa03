package exchange

// One read from a connection of HTTP/2 or HTTP/3 can begin a hundred requests, so the number of
// events does not bound an iteration. The frames of requests do: a lane takes laneFrames of them.
const (
	laneFrames  = 256
	manyStreams = 8
)

// Lane has the multiplexed client connections that share one allowance for each iteration. Those
// that come when it is spent are read in their order, in the following iterations.
type Lane struct{ turns bulk }

// Lane returns the lane for a connection with so many open streams. Connections with few streams
// have their own, so that they do not wait behind the others.
func (g *Group) Lane(streams int) *Lane {
	if streams < manyStreams {
		return &g.fewStreams
	}
	return &g.manyStreams
}

// Admits reports whether r may read now. If it may not, r is run when it has its turn.
func (l *Lane) Admits(r Runner, serial uint64) bool {
	if l.turns.taken() {
		l.turns.add(turn{r, serial})
		return false
	}
	return true
}

// Spend counts frames that have begun, continued or ended a request.
func (l *Lane) Spend(frames int) { l.turns.moved += frames * (lap / laneFrames) }
