package filesync

import (
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/state"
)

// occasion is why a file is read.
type occasion uint8

const (
	onLook   occasion = iota // The configuration's file is only compared.
	onBoot                   // also a start after a crash: no operator has asked for the file
	onReload                 // also a restart of the service, and every look at a certificate or secret
)

// novelty compares a file with what this host has loaded last.
type novelty uint8

const (
	unchanged novelty = iota
	changed
	firstReading
)

// stored compares a file with what the cluster has.
type stored struct {
	sum   string // of the cluster's version; "": it has none
	index uint64 // of the command that has stored it
	had   bool   // The cluster's history has the file's version.

	// Only certificates have an order of their own.
	older, newer bool
	truncated    bool // The file has only the beginning of the cluster's chain.
}

// verdict is what becomes of a file.
type verdict uint8

const (
	leave    verdict = iota
	load             // Remember it as loaded.
	postpone         // Apply it once every balancer has it pending.
	apply
)

// decide is the rule. A file to apply may still be refused, as rolled back or as a conflict.
func decide(on occasion, sum string, file novelty, cluster stored) verdict {
	switch {
	case cluster.sum == "":
		return apply
	case sum == cluster.sum:
		return load
	case file == unchanged, on == onLook, cluster.truncated:
		return leave
	case file == changed && on == onReload:
		return apply
	case file == changed:
		return postpone
	case cluster.had, cluster.older:
		return load
	case cluster.newer:
		return apply
	}
	return postpone
}

// textSum identifies a configuration. Other line ends make no other text.
func textSum(text []byte) string { return state.Fingerprint(plaintext.Lines(text)) }

// reverted returns the changes that next would make only because it descends from base, an outdated
// text. They are those that base would make too.
func reverted(running, base, next *config.Config) []config.Change {
	outdated := map[config.Change]bool{}
	for _, c := range config.Diff(running, base) {
		outdated[c] = true
	}
	return slices.DeleteFunc(config.Diff(running, next), func(c config.Change) bool { return !outdated[c] })
}

// firstReverted names an object in which next would undo what base has never had, or returns "". One
// of several values counts too, such as an address that has left a list to which next adds another.
func firstReverted(running, base, next *config.Config) string {
	if lost := reverted(running, base, next); len(lost) > 0 {
		return lost[0].Object
	}
	if lost := config.Repeated(running, base, next, slices.Values([]*config.Config{})); len(lost) > 0 {
		return lost[0].Object
	}
	return ""
}
