package dataplane

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
)

// FailureAlarms returns the alarms for the findings of a node's judge.
func FailureAlarms(findings []outcome.Finding) (as fact.Set) {
	for _, f := range findings {
		subject := f.Frontend
		if f.Site != f.Frontend {
			subject += " " + f.Site
		}
		what := f.Where() + ": " + f.Explanation() + " (in " + f.Last.Sub(f.Began).Round(time.Second).String() + ", " + f.Extent() + ")"
		switch {
		case f.Slow:
		case f.FirstCause == outcome.NotAccepted:
			as.Add(fact.ClientsUnanswered, subject, "check this host's firewall, NAT rules and routes to the clients", "%s", what)
		default:
			hint := "`skein incident show " + f.ID() + "` shows details and preceding events"
			as.Add(fact.ClientsFail, subject, hint, "%s", what)
		}
	}
	return as
}

// FailingSites returns the same findings for the node's report. c may be nil.
func FailingSites(findings []outcome.Finding, c *config.Config) (all []document.FailingSite) {
	for _, f := range findings {
		if f.Slow {
			continue
		}
		f.Addresses = addressesOf(&f.Incident, c)
		site := document.FailingSite{
			Incident: f.ID(), Where: f.Where(), Explanation: f.Extent() + "; " + f.Explanation(),
			Frontend: f.Frontend, Page: f.Page, Cause: string(f.Cause()), Symptom: f.Symptom(),
			Path: f.Path(), Backends: mainBackends(&f.Incident), Servers: f.Addresses, Removed: f.Removed,
		}
		for _, root := range f.Roots() {
			site.Roots = append(site.Roots, string(root))
		}
		if signature, err := json.Marshal(f.Signature()); err == nil {
			site.Signature = string(signature)
		}
		for _, share := range f.Shares {
			part := site
			part.Percent, part.Began = share.Percent, share.Since
			if share.Site != f.Site && share.Site != "" {
				part.Where, part.OfFrontend, part.Page, part.Removed, part.Backends = share.Site, true, "", nil, nil
			}
			if share.Cause != f.Cause() { // The details are those of the earlier cause.
				part.Cause, part.Symptom, part.Servers = string(share.Cause), share.Cause.Text(), nil
			}
			all = append(all, part)
			site.Signature = "" // It is large, and the same for all.
		}
	}
	return all
}

// markFailing notes in the report of a server that the judge has found its clients to fail.
func markFailing(r *document.ServerReport, findings []outcome.Finding) {
	for i := range findings {
		f, name := &findings[i], r.Backend+"/"+r.Server
		if f.Slow || !slices.Contains(f.FailingServers, name) {
			continue
		}
		r.FailsClients = true
		if f.Cause() == outcome.Waiting || f.Cause() == outcome.GaveUp {
			r.Pace.Unanswered += f.Servers[name]
		}
	}
}

// maxAddresses bounds the servers by which an incident is joined with others.
const maxAddresses = 32

// mainBackends returns the backends of an incident, without those that have only stray failures.
func mainBackends(in *outcome.Incident) []string {
	names := in.Backends.Ranked()
	most := in.Backends[cmp.Or(names...)]
	return slices.DeleteFunc(names, func(name string) bool { return 4*in.Backends[name] < most })
}

// addressesOf returns the addresses of the servers that the failures of an incident were meant for.
func addressesOf(in *outcome.Incident, c *config.Config) (addresses []string) {
	one := in.Server()
	for _, name := range mainBackends(in) {
		if c == nil || c.Backend(name) == nil {
			continue
		}
		for _, s := range c.Backend(name).Servers {
			if (one == "" || one == name+"/"+s.Name) && len(addresses) < maxAddresses {
				addresses = append(addresses, s.Where())
			}
		}
	}
	return outcome.Union(addresses, nil)
}
