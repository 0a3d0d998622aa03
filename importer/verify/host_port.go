package verify

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/standin"
)

// portInHost is the Cause of a difference that the manual lists for every import from HAProxy.
const portInHost = "the port in Host is the cause: haproxy compares it, and skein does not"

// withBareHost returns p with a Host that has no port. Its result is false if the URL has no port.
func (p Probe) withBareHost() (Probe, bool) {
	m := ownPort().FindStringSubmatch(p.Line)
	if m == nil {
		return p, false
	}
	field := " | Host: " + m[1]
	p.Line += field
	if p.Resolved != "" {
		p.Resolved += field
	}
	return p, true
}

// bareHostProbes repeats the probes for named sites without the port in Host. HAProxy's hdr(host)
// has the port, so only these reach what lies behind a rule about a name.
func (v Values) bareHostProbes(probes []Probe) (all []Probe) {
	named := map[string]bool{}
	for _, site := range v.Sites {
		named[site.URL] = !strings.Contains(site.URL, "://"+otherHost)
	}
	for _, p := range probes {
		if bare, hasPort := p.withBareHost(); hasPort {
			if q, err := parse(p.Line); err == nil && named[q.url.String()] {
				all = append(all, bare)
			}
		}
	}
	return all
}

// explainHostPort sets the Cause of the differences in which the port in Host changes the answer of
// the original, and not that of the import. The probe without the port shows any other difference.
// A name that the copy writes with its port is no such case, because the import has to keep that.
func explainHostPort(all []Difference, c *standin.Copy, probes []Probe, theirs, ours []string) {
	texts := []string{strings.ToLower(c.Text)}
	for _, text := range c.Files {
		texts = append(texts, strings.ToLower(text))
	}
	index := map[string]int{}
	for i, line := range Lines(probes) {
		index[line] = i
	}
	for i, d := range all {
		bare, hasPort := d.Probe.withBareHost()
		without, sent := index[bare.Line]
		if !hasPort || !sent || d.Original == stalled || d.Import == stalled {
			continue
		}
		m := ownPort().FindStringSubmatch(d.Probe.Line)
		written := slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, m[1]+m[2]) })
		changes := func(answers []string) bool {
			return normalize(d.Probe, answers[index[d.Probe.Line]]) != normalize(bare, answers[without])
		}
		if !written && changes(theirs) && !changes(ours) {
			all[i].Cause = portInHost
		}
	}
}
