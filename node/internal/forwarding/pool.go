package forwarding

import (
	"cmp"
	"slices"

	"github.com/skeinlb/skein/engine/balance"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director/forward"
)

// maxRound is about the longest round of turns. Shares with a larger sum are scaled down.
const maxRound = 1 << 14

func balanceOf(b config.Balance) forward.Balance {
	switch b {
	case config.SourceHash, config.Hash:
		return forward.ByClient
	case config.Random:
		return forward.AtRandom
	case config.LeastConn:
		return forward.LeastOpen
	}
	return forward.InTurn
}

// poolID identifies the result of newPool.
func poolID(servers []*plan.Server, shares []int32, hashed bool) uint64 {
	id := idOf(hashed)
	for i, s := range servers {
		id = balance.Mix(balance.Mix(id^serverID(s)) + uint64(shares[i]))
	}
	return id
}

// newPool returns slots with the IDs of servers, as many for each as its share asks for. The slots
// of a hash are those of the engine's table.
func newPool(servers []*plan.Server, shares []int32, hashed bool) []uint64 {
	ids, seeds := make([]uint64, len(servers)), make([]uint64, len(servers))
	for i, s := range servers {
		ids[i], seeds[i] = serverID(s), s.ID
	}
	if !hashed {
		return round(ids, shares)
	}
	table := balance.NewTable(shares, seeds)
	if table == nil {
		return nil
	}
	slots := []uint64{ids[table.At(0)]}
	for slot := table.Next(0); slot != 0; slot = table.Next(slot) {
		slots = append(slots, ids[table.At(slot)])
	}
	return slots
}

// round spreads the turns of each server evenly over one round.
func round(ids []uint64, shares []int32) (slots []uint64) {
	sum, divisor := 0, 0
	for _, share := range shares {
		sum += int(share)
		for rest := int(share); rest != 0; {
			divisor, rest = rest, divisor%rest
		}
	}
	divisor = max(divisor, sum/maxRound)
	type turn struct {
		at float64
		id uint64
	}
	var turns []turn
	for i, share := range shares {
		if share == 0 {
			continue
		}
		n := max(1, int(share)/divisor)
		for k := range n {
			turns = append(turns, turn{(float64(k) + 0.5) / float64(n), ids[i]})
		}
	}
	slices.SortStableFunc(turns, func(a, b turn) int { return cmp.Compare(a.at, b.at) })
	for _, t := range turns {
		slots = append(slots, t.id)
	}
	return slots
}
