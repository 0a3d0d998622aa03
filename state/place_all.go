package state

import "maps"

const placeAllLevel = 5

// PlaceAll is several Place commands in one entry of the log, so that the VIPs of a dead node wait
// for one commit. Each is carried out or refused by itself. The result is the last refusal if all
// were refused.
type PlaceAll struct{ Places []Place }

func (PlaceAll) isCommand() {}

func (v *View) placeAll(c PlaceAll) Result {
	placements := make(map[string]Placement, len(v.Placements))
	maps.Copy(placements, v.Placements)
	v.Placements = placements
	result, placed := refuse(Invalid, "there is no vip to place"), false
	for _, one := range c.Places {
		p, r := v.placement(one)
		if r.Code == OK {
			placements[p.VIP] = p
		}
		if !placed {
			result, placed = r, r.Code == OK
		}
	}
	return result
}

// Batch is a command and the decisions that it carries out.
type Batch struct {
	Command   Command
	Decisions []Decision
}

// Batches returns the commands for ds: one for all that are no planned moves, if the cluster's
// level allows it, and otherwise one for each.
func (v *View) Batches(ds []Decision) (batches []Batch) {
	var all PlaceAll
	var together []Decision
	for _, d := range ds {
		if p, ok := d.Command().(Place); ok && len(ds) > 1 && v.Level() >= placeAllLevel {
			all.Places, together = append(all.Places, p), append(together, d)
		} else {
			batches = append(batches, Batch{d.Command(), []Decision{d}})
		}
	}
	if len(together) > 0 {
		batches = append(batches, Batch{all, together})
	}
	return batches
}
