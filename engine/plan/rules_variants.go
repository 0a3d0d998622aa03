package plan

import (
	"errors"
	"hash/maphash"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/skeinlb/skein/engine/internal/filter"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Bounds of the variants that a frontend keeps. Beyond them, variants are made again.
const (
	variantsPerBlock = 8 // for each route and each rule
	minVariants      = 1024
	variantProbes    = 8
)

// variants has the actions of a frontend with the settings of rules. The combinations of routes and
// rules are too many to compile ahead, and traffic has few of them. So the first request of each
// compiles it. All loops share the table without a lock, because a variant is immutable, and two
// loops that make the same one get equal results.
type variants struct {
	plan     *Plan
	frontend *config.Frontend
	seed     maphash.Seed
	slots    []atomic.Pointer[Action] // Their number is a power of two.
}

type appliedRule struct {
	*rule
	partial bool
}

// variation is what a variant has been made of.
type variation struct {
	base     *Action
	refusing *rule
	rules    []appliedRule
	table    *variants
}

func newVariants(p *Plan, c *config.Frontend) *variants {
	n := max(minVariants, variantsPerBlock*(len(c.Routes)+len(c.Rules)))
	return &variants{p, c, maphash.MakeSeed(), make([]atomic.Pointer[Action], 1<<bits.Len(uint(n-1)))}
}

// brokenRules answers a request whose rules cannot be combined.
var brokenRules = func() *Action {
	r, _ := newReply(500, "", "text/plain; charset=utf-8", "500 Internal Server Error: the rules for this request add too many headers\n", nil)
	return &Action{Name: "rules", Reply: r}
}()

// of returns base with the settings of some rules, or its 403 unless refusing is nil.
// It returns nil if their headers together exceed the limits of a response.
func (t *variants) of(base *Action, refusing *rule, rules []appliedRule) *Action {
	const spread = 0x9e3779b97f4a7c15 // It is the multiplier of Fibonacci hashing.
	hash := maphash.Comparable(t.seed, base)
	if refusing != nil {
		hash = (hash ^ uint64(refusing.number)) * spread
	}
	for _, r := range rules {
		hash = (hash ^ uint64(r.number)) * spread
	}
	slot := func(i int) *atomic.Pointer[Action] { return &t.slots[(int(hash>>40)+i)&(len(t.slots)-1)] }
	free := 0
	for ; free < variantProbes; free++ {
		a := slot(free).Load()
		if a == nil {
			break
		}
		if v := a.variation; v.base == base && v.refusing == refusing && slices.Equal(v.rules, rules) {
			return a
		}
	}
	a, err := (&variation{base, refusing, slices.Clone(rules), t}).compile()
	if err != nil {
		return nil
	}
	if free == variantProbes {
		free = rand.IntN(variantProbes)
	}
	slot(free).Store(a)
	return a
}

// compile shares all that rules cannot change with the base, such as pages, rewrites and splits.
func (v *variation) compile() (*Action, error) {
	f, a := v.table.frontend, new(*v.base)
	if v.refusing != nil {
		var err error
		if a, err = v.base.refusal(v.refusing.of); err != nil {
			return nil, err
		}
	}
	a.variation = v
	var matches []config.RuleMatch
	scope := a.Name
	for _, r := range v.rules {
		matches = append(matches, config.RuleMatch{Rule: r.of, Partial: r.partial})
		scope += "\x00" + r.of.Name + strconv.FormatBool(r.partial)
		a.throttleBy(r.action.Limits)
	}
	own := a.Route
	if own != nil && own.Internal && !a.forwards() { // Its settings are not for the 404 of outsiders.
		own = nil
	}
	s := f.Settings(own, matches)
	a.MaxBody, a.logs, a.ExpectErrors = s.MaxBody, s.Logs, s.ExpectErrors
	if s.Timeouts != (config.BackendTimeouts{}) {
		a.Timeouts = new(s.Timeouts)
	}
	if v.refusing != nil {
		a.MaxBody = config.AnyBody
	}
	if a.Values != nil { // The texts of the base find their values at the same numbers.
		a.Values = &Values{slices.Clip(a.Values.of), slices.Clip(a.Values.get), slices.Clip(a.Values.late)}
	}
	a.Request = h1.CompileEdits(s.RequestHeaders...)
	a.editResponses(append([]config.HeaderEdits{foreign(f)}, s.ResponseHeaders...)...)
	err := a.compileTexts(v.table.plan)
	if a.Reply != nil && !a.Reply.Varies() {
		a.Reply = new(*a.Reply)
		return a, errors.Join(err, a.Reply.edit(a.fixed()))
	}
	if !a.forwards() {
		return a, err
	}
	route := a.Route
	if route == nil {
		route = &config.Route{}
	}
	err = errors.Join(err, a.changes(s.RequestHeaders, s.ResponseHeaders, slices.Concat(f.ServerCookies, route.ServerCookies)))
	a.Compression, a.Cache = compileCompression(s.Compression), compileCache(s.Cache, f.Name, scope)
	a.keyCache(route.Rewrite)
	return a, err
}

// refusal returns the 403 of r for a request that was routed to a. Like every error of skein on
// that route, it has the route's pages and its headers with always. Its other headers may hold what
// only admitted clients should get, such as a cookie.
func (a *Action) refusal(r *config.Rule) (*Action, error) {
	route := new(*r.Refusal)
	route.Site = a.Route.Site
	route.ResponseHeaders.More = slices.DeleteFunc(a.Route.ResponseHeaders.Blocks(), func(e config.HeaderEdits) bool { return !e.Always })
	refusal := &Action{Name: r.Name, Rule: r, Route: route, Pages: a.Pages, Values: a.Values}
	return refusal, refusal.respond(route)
}

// throttleBy adds the bandwidths of some limits to a variant.
func (a *Action) throttleBy(limits []*Limit) {
	if compileBandwidth(config.Bandwidth{}, limits) == nil {
		return
	}
	var own Bandwidth
	if a.Bandwidth != nil {
		own = *a.Bandwidth
	}
	own.shared = compileBandwidth(config.Bandwidth{}, slices.Concat(own.shared, limits)).shared
	a.Bandwidth = &own
	a.Filters = filter.Choose(func(k filter.Kind) bool { return k == filter.Throttle || slices.Contains(a.Filters, k) })
}

// WithoutRules returns the action of the route alone, by which requests are counted. a may be nil.
func (a *Action) WithoutRules() *Action {
	if a == nil || a.variation == nil || a.variation.refusing != nil {
		return a
	}
	return a.variation.base
}

// WithRulesOf returns the action a of an internal route with the rules of the client's own request.
func (a *Action) WithRulesOf(first *Action) *Action {
	if v := first.variation; v != nil {
		return v.table.of(a, nil, v.rules)
	}
	return a
}
