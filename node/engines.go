package node

import (
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/node/internal/drain"
	"github.com/skeinlb/skein/node/upgrade"
)

// withFormers is the engine as a drain sees it: the connections of former agents are its own.
type withFormers struct {
	*engine.Engine
	formers *upgrade.Formers
}

// engines returns all that serves this host's connections.
func (n *Node) engines() drain.Engine {
	if e, ok := n.plane.Engine().(*engine.Engine); ok {
		return withFormers{e, n.formers}
	}
	return n.plane.Engine()
}

func (e withFormers) Clients() int64 { return e.Engine.Clients() + e.formers.Clients() }

func (e withFormers) Examine(doubts []engine.Doubt) {
	e.formers.Examine(doubts)
	e.Engine.Examine(doubts)
}

// Connections lists up to most of each process.
func (e withFormers) Connections(c engine.ConnectionChoice, most int) ([]engine.Connection, int) {
	own, count := e.Engine.Connections(c, most)
	more, n := e.formers.Connections(c, most, false)
	return append(own, more...), count + n
}
