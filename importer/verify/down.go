package verify

import (
	"math/rand/v2"
	"strings"
)

// maxDownProbes bounds the requests that are repeated without servers.
const maxDownProbes = 150

// downProbes returns plain requests that a server has answered for both programs.
func downProbes(r *rand.Rand, probes []Probe, theirs, ours []string) (all []Probe) {
	for _, p := range probes {
		isPlain := p.Resolved == "" && p.question == nil && strings.HasPrefix(p.Line, "GET ") && !strings.HasSuffix(p.Line, " | raw")
		if isPlain && fromServer(theirs[0]) && outcome(theirs[0]) == outcome(ours[0]) {
			all = append(all, p)
		}
		n := len(Lines([]Probe{p}))
		theirs, ours = theirs[n:], ours[n:]
	}
	r.Shuffle(len(all), func(i, k int) { all[i], all[k] = all[k], all[i] })
	all = all[:min(len(all), maxDownProbes)]
	sortByRoute(all)
	return all
}

// sender starts a program, and returns its answers to the probes.
type sender func(lines []string) ([]string, error)

// compareWithoutServers returns the differences in the errors that the programs send themselves.
// The recording servers must have stopped.
func (j *Judge) compareWithoutServers(probes []Probe, original, imported sender) ([]Difference, error) {
	if len(probes) == 0 {
		return nil, nil
	}
	theirs, err := original(Lines(probes))
	if err != nil {
		return nil, err
	}
	ours, err := imported(Lines(probes))
	if err != nil {
		return nil, err
	}
	found := j.Compare(probes, theirs, ours)
	for i := range found {
		found[i].ServersDown = true
	}
	return found, nil
}
