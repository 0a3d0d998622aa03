package dashboard

import (
	"cmp"
	"math"
	"slices"

	"github.com/skeinlb/skein/api/document"
)

// object is something that has traffic. The zero value is the whole cluster.
type object struct{ kind, name string }

const (
	frontendKind = "frontend"
	backendKind  = "backend"
	nodeKind     = "node"
)

// traffic is what passes through an object now, on all nodes together.
type traffic struct {
	document.Pace
	Active int64 `json:"active"`
}

// trafficOf sums up the reports of the nodes.
func trafficOf(st *document.Status) map[object]traffic {
	all := map[object]traffic{}
	add := func(o object, p document.Pace, active int64) {
		all[o] = traffic{all[o].With(p), all[o].Active + active}
	}
	for _, n := range st.Nodes {
		if n.Report == nil {
			continue
		}
		for _, f := range n.Report.Frontends {
			for _, o := range []object{{}, {nodeKind, n.Name}, {frontendKind, f.Name}} {
				add(o, f.Pace, f.Active)
			}
		}
		for _, b := range n.Report.Backends {
			add(object{backendKind, b.Backend}, b.Pace, 0)
		}
	}
	for _, b := range st.Backends {
		var active int64
		for i := range b.Servers {
			active += b.Servers[i].Active
		}
		add(object{backendKind, b.Name}, document.Pace{}, active)
	}
	return all
}

// rounded drops the digits that the page does not show.
func (t traffic) rounded() traffic {
	r := &t.Responses
	for _, v := range []*float64{&t.Requests, &t.Failed, &t.BytesIn, &t.BytesOut, &t.P50Ms, &t.P99Ms, &r.Status2xx, &r.Status3xx, &r.Status4xx, &r.Status5xx} {
		*v = round(*v)
	}
	return t
}

// round keeps one decimal of a small number. Only 0 becomes 0, so that a rare error is visible.
func round(v float64) float64 {
	switch {
	case v >= 100:
		return math.Round(v)
	case v > 0:
		return max(math.Round(v*10)/10, 0.1)
	}
	return 0
}

// tone is the colour and the sign of a state on the page.
type tone string

const (
	good tone = "good"
	rest tone = "rest" // drained, disabled, or with the weight 0
	warn tone = "warn"
	bad  tone = "bad"
)

// urgency is 0 for what needs no attention. A drained server keeps its place in a list.
func (t tone) urgency() int { return slices.Index([]tone{warn, bad}, t) + 1 }

// sortKey is what the rows of a list can be sorted by.
type sortKey struct {
	name string
	tone tone
	pace *document.Pace
}

// sortRows sorts as the user has chosen. By default, problems come first, and the other rows keep
// the order of the configuration.
func sortRows[T any](rows []T, order string, key func(*T) sortKey) {
	errors := func(k sortKey) float64 { return k.pace.Failed + k.pace.Responses.Status5xx }
	slices.SortStableFunc(rows, func(x, y T) int {
		a, b := key(&x), key(&y)
		switch order {
		case "name":
			return cmp.Compare(a.name, b.name)
		case "requests":
			return cmp.Compare(b.pace.Requests, a.pace.Requests)
		case "errors":
			return cmp.Compare(errors(b), errors(a))
		case "p99":
			return cmp.Compare(b.pace.P99Ms, a.pace.P99Ms)
		}
		return b.tone.urgency() - a.tone.urgency()
	})
}
