package verify

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// This file chooses the drills for the backends of a file, and reports their results.

// maxDrills bounds the drills of a file of nginx.
const maxDrills = 500

// maxPoolDrills bounds those of HAProxy, unless it has more kinds of backends. With three servers
// each, so many run at the fastest pace of unitOf.
const maxPoolDrills = 100

// ownPace matches the settings that change after how many requests a check notices a failure. A
// drill counts those requests, and so gives both programs the same pace.
var ownPace = draft.Pattern(`(?m)^ *(grace|standby_path) += .*\n`)

// drillsWith returns drills whose copies are imported under that name.
func drillsWith(skein, name string, opts importer.Options) Drills {
	return Drills{skein, func(file []byte) (*importer.Result, error) {
		res, err := importer.Import([]importer.File{{Name: name, Data: file}}, opts)
		if err == nil {
			res.Text = ownPace().ReplaceAll(res.Text, nil)
		}
		return res, err
	}}
}

// drill adds the first difference of each backend to the report.
func (r *Report) drill(ctx context.Context, p importer.Program, c *standin.Copy, d Drills) (err error) {
	if p == importer.Nginx {
		r.Drills, r.Findings, err = d.Upstreams(ctx, c.Upstreams)
		return err
	}
	kinds := kindsOf(c.Pools)
	var all []Drill
	var pools [][]standin.Pool // Each drill stands for these.
	for _, alike := range kinds {
		for _, drill := range DrillsOf(anonymous(alike[0]), max(maxPoolDrills/len(kinds), 1)) {
			all, pools = append(all, drill), append(pools, alike)
		}
	}
	out, err := d.Run(ctx, all)
	if err == nil {
		r.addOutcome(out, pools)
	}
	return err
}

// addOutcome reports the result of each drill for all pools that it stands for.
func (r *Report) addOutcome(out Outcome, pools [][]standin.Pool) {
	for _, found := range out.Findings {
		for _, p := range pools[found.Drill] {
			f := found.in(p)
			if !slices.ContainsFunc(r.Findings, func(o PoolFinding) bool { return o.Place == p.Place && o.Subject == f.Subject }) {
				r.Findings = append(r.Findings, PoolFinding{p.Place, p.Name, f})
			}
		}
	}
	for _, i := range out.Unserved {
		for _, p := range pools[i] {
			standin.Add(&r.Omitted, draft.Note{Place: p.Place, What: "the failures of " + p.Name + ": no scripted server passes its check"})
		}
	}
	r.Drills = len(pools) - len(out.Unserved)
}

// kindsOf groups the pools whose copies are the same. A copy has no names and addresses of the
// original, and the backends of one file seldom differ in more.
func kindsOf(pools []standin.Pool) (kinds [][]standin.Pool) {
	at := map[string]int{}
	for _, p := range pools {
		text := p.Write(0, time.Second)
		if _, known := at[text]; !known {
			at[text], kinds = len(kinds), append(kinds, nil)
		}
		kinds[at[text]] = append(kinds[at[text]], p)
	}
	return kinds
}

// placeholder stands for the name of a server in the findings of a drill. No check sends it.
func placeholder(server int) string { return fmt.Sprintf("\ue000%02d", server) }

// anonymous returns p with placeholders for the names of its servers.
func anonymous(p standin.Pool) standin.Pool {
	p.Servers = slices.Clone(p.Servers)
	for i := range p.Servers {
		p.Servers[i].Name = placeholder(i)
	}
	return p
}

// in returns f with the names of the servers of p.
func (f Finding) in(p standin.Pool) Finding {
	var pairs []string
	for i, m := range p.Servers {
		pairs = append(pairs, placeholder(i), m.Name)
	}
	names := strings.NewReplacer(pairs...)
	for _, text := range []*string{&f.After, &f.Subject, &f.Original, &f.Import} {
		*text = names.Replace(*text)
	}
	return f
}
