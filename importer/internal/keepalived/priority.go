package keepalived

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// This file is about who has an address after which fault, as the priorities of the hosts say it.

// priority reads what a host says of an instance.
func (r *reader) priority(in node, h *host) priority {
	p := priority{host: h.name, value: 100}
	if n, ok := in.find("priority"); ok {
		p.value, _ = strconv.Atoi(n.word(1))
	}
	link, _ := in.find("interface")
	p.link = link.word(1)
	delay, _ := in.find("preempt_delay")
	sec, _ := strconv.ParseFloat(delay.word(1), 64)
	p.delay = int(math.Ceil(sec))
	if n, ok := in.find("nopreempt"); ok {
		if state, _ := in.find("state"); strings.EqualFold(state.word(1), "MASTER") {
			r.note(n, draft.Changed, "keepalived ignores it with `state MASTER`, so the address moves back", "delete `failback` to leave the address where it is")
		} else {
			p.stays = true
		}
	}
	return p
}

// sameLink reports whether the interface has one name on all hosts. Where it has several, each node finds its own.
func (r *reader) sameLink(in *instance) bool {
	for _, p := range in.priorities {
		if first := in.priorities[0]; p.link != first.link {
			r.note(in.node, draft.Changed, "its interface is "+first.link+" on "+first.host+" and "+p.link+" on "+p.host+": each node uses the one whose subnet has the address",
				"to use another one, write `interface` in that host's node.hcl")
			return false
		}
	}
	return true
}

// weightOf is what a script adds to the priority while it succeeds, or takes away, below zero, while it fails; 0: a failure takes the address away.
func weightOf(script, use node) int {
	var words []string
	if n, ok := script.find("weight"); ok {
		words = n.words
	}
	if slices.Contains(use.words, "weight") {
		words = use.words
	}
	i := slices.Index(words, "weight")
	if i < 0 || i+1 >= len(words) {
		return 0
	}
	n, _ := strconv.Atoi(words[i+1])
	return n
}

// moves reports whether another host takes an instance while a script or process fails here.
// Otherwise it notes why not.
func (w *hostWriter) moves(in, tracked node, weight int) bool {
	ps := w.vips[w.called[in.word(1)]].priorities
	i := slices.IndexFunc(ps, func(p priority) bool { return p.host == w.host.name })
	if weight == 0 || i < 0 || len(ps) < 2 {
		return true
	}
	why, own := "", ps[i].value+min(weight, 0)
	for _, p := range ps {
		above := p.value + max(weight, 0) // the others run the same script, and it succeeds there
		switch {
		case p.host == w.host.name:
		case above <= own:
			why = "the priority stays above that of the other hosts even when it fails"
		case p.stays:
			why = "the other hosts have nopreempt, and do not take an address from a host whose priority falls"
		default:
			return true
		}
	}
	w.note(tracked, draft.Changed, "skein does not run it for "+in.word(1)+", because alone it does not move an address: "+why, "with a `check` in node.hcl, addresses leave a host on which it fails")
	return false
}

// firstUse records that an instance depends on a check, and reports whether it is yet to be made.
func (w *hostWriter) firstUse(key string, in node) bool {
	w.users[key] = append(w.users[key], w.vipOf(in))
	return w.made[key] == nil
}

// setWeight gives a check the weight that keepalived has for it.
func setWeight(check *draft.Block, weight int) {
	if weight != 0 {
		check.Number("weight", strconv.Itoa(min(max(weight, -weight), 254)))
	}
}
