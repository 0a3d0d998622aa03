package sharing

import "slices"

// party is a node in the division of one server's max_connections.
type party struct {
	serves       bool
	demand, open int64
}

// divide returns the share that each party should have. The shares never add up to more than limit.
//
// Demands are met first, the smallest first and the larger ones equally. The rest is spread over
// the parties that serve. A party with more connections than its share keeps them until they end,
// and the others divide what is left meanwhile. first gets the first odd place of the rest, and
// turn that of the demands; the caller changes turn with time, so that no party starves.
func divide(limit int64, parties []party, first, turn uint64) []int64 {
	shares, over := make([]int64, len(parties)), make([]bool, len(parties))
	for again := true; again; {
		var among []int
		left := limit
		for i, p := range parties {
			if over[i] {
				left -= p.open
			} else {
				among, shares[i] = append(among, i), 0
			}
		}
		left = fill(shares, among, max(0, left), turn, func(i int) int64 { return parties[i].demand })
		if slices.ContainsFunc(parties, func(p party) bool { return p.serves }) {
			fill(shares, slices.DeleteFunc(slices.Clone(among), func(i int) bool { return !parties[i].serves }), left, first, func(int) int64 { return limit })
		}
		again = false
		for _, i := range among {
			if parties[i].open > shares[i] {
				over[i], again = true, true
			}
		}
	}
	return shares
}

// fill raises the shares of some parties equally, each up to its bound, and returns what is left.
func fill(shares []int64, among []int, left int64, turn uint64, bound func(int) int64) int64 {
	for among = slices.Clone(among); left > 0; {
		if among = slices.DeleteFunc(among, func(i int) bool { return shares[i] >= bound(i) }); len(among) == 0 {
			break
		}
		each := max(1, left/int64(len(among)))
		for k := range among {
			i := among[(turn%uint64(len(among))+uint64(k))%uint64(len(among))]
			n := min(each, left, bound(i)-shares[i])
			shares[i], left = shares[i]+n, left-n
		}
	}
	return left
}
