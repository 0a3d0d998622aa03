package verify

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// otherSlash stands for the probes that skein refuses as the original refuses them with another
// final slash.
var otherSlash = &question{}

// withOtherSlash returns the line of a probe with the final slash of its path added or removed.
// Its result is false for the root, which has no other spelling.
func withOtherSlash(line string) (string, bool) {
	at := pathOf().FindStringSubmatchIndex(line)
	path, had := strings.CutSuffix(line[at[2]:at[3]], "/")
	if !had {
		path += "/"
	}
	return line[:at[2]] + path + line[at[3]:], path != ""
}

// explainFinalSlash marks the differences that draft.FinalSlash covers, if the notes have it. It
// sends the original each request that only skein refuses again, with the other final slash. No
// other probe can stand in for that, since a refusal may depend on the client, method or headers.
func explainFinalSlash(all []Difference, notes []draft.Note, original func(lines []string) ([]string, error)) error {
	if !slices.ContainsFunc(notes, func(n draft.Note) bool { return n.Why == draft.FinalSlash.Why }) {
		return nil
	}
	var lines []string
	var asked []*Difference
	for i, d := range all {
		onlySkeinRefuses := refuses(d.Import) && !refuses(d.Original)
		if line, exists := withOtherSlash(d.Probe.Line); exists && onlySkeinRefuses {
			lines, asked = append(lines, line), append(asked, &all[i])
		}
	}
	if lines == nil {
		return nil
	}
	answers, err := original(lines)
	for i, answer := range answers {
		sameStatus := answer[0] == '4' && outcome(answer) == outcome(asked[i].Import)
		asked[i].bySlash = refuses(answer) && sameStatus
	}
	return err
}
