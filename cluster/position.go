package cluster

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/skeinlb/skein/cluster/internal/membership"
)

func (c *Cluster) position() (membership.Position, error) {
	end, err := c.logEnd()
	if err != nil {
		return membership.Position{}, err
	}
	p := membership.Position{
		LogEnd: end, CurrentTerm: c.raft.CurrentTerm(), Applied: c.fsm.applied.Load(), Revision: c.view().Revision.Number,
		Blank: c.store.Blank(), Withdrawn: c.withdrawn() != nil || c.superseded.Load() != nil,
		Voters: c.voterNames(),
	}
	return p, nil
}

// voterNames returns the sorted names of Raft's voters.
func (c *Cluster) voterNames() (names []string) {
	for _, s := range c.voters() {
		names = append(names, string(s.ID))
	}
	slices.Sort(names)
	return names
}

// positionOf asks another node for its position. It returns nil if there is no answer.
func (c *Cluster) positionOf(ctx context.Context, node string, wait time.Duration) *membership.Position {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	b, err := c.askOnce(ctx, node, frameLog, nil)
	var p membership.Position
	if err != nil || json.Unmarshal(b, &p) != nil {
		return nil
	}
	return &p
}
