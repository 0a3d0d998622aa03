package node

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/inputfile"
)

// This file is what of the host would stop every process that is to follow this one, of whatever binary. It has to be found while nothing is
// given away: the former binary in another process would fail in the same way, and nobody would serve.

var (
	errData    = errors.New("a new process could not use the data of this node")
	errAddress = errors.New("a new process could not use advertise and port of node.hcl")
)

// hostRefuses is why no process could take over on this host as it is now; nil: nothing is known.
func (n *Node) hostRefuses() error {
	if n.file == "" {
		return nil
	}
	if err := cluster.Reopenable(clusterDir(n.conf)); err != nil {
		return fmt.Errorf("%w: %w", errData, err)
	}
	text, err := inputfile.Reread(n.file)
	if err != nil {
		return nil // the successor has read it
	}
	next, _ := config.ParseNode(n.file, text)
	if next == nil || advertise(next) == advertise(n.conf) { // nil: it has words of a newer version
		return nil
	}
	if n.addresses != nil && next.Advertise != n.conf.Advertise && !next.Advertise.IsLoopback() {
		if have := n.addresses(); have != nil && !slices.Contains(have, next.Advertise) {
			return fmt.Errorf("%w: %v is not an address of this host", errAddress, next.Advertise)
		}
	}
	l, err := cluster.Host{}.Listen(advertise(next))
	if err != nil {
		return fmt.Errorf("%w: %w", errAddress, err)
	}
	l.Close()
	p, err := cluster.Host{}.ListenPacket(advertise(next))
	if err != nil {
		return fmt.Errorf("%w: %w", errAddress, err)
	}
	p.Close()
	return nil
}

// CanTake is why this process could not use the data that conf names. An agent of an older version gives everything away without asking that.
// Data that is not there is left to the agent, which knows where it was.
func (i *Inheritance) CanTake(conf *config.Node) error {
	if err := cluster.Reopenable(clusterDir(conf)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %w", errData, err)
	}
	return nil
}
