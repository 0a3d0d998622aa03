package state

import (
	"regexp"
	"strings"
)

// A setting that was cleared leaves no trace but its entry in the history. The words of that entry
// are part of the replicated state of released versions, so they never change.

const clearedWords = "as in the configuration"

// clearsUnnamedKeys finds the words for a command that has cleared all keys, or too many to name.
var clearsUnnamedKeys = regexp.MustCompile(` (all|[0-9]+) ` + clearedWords)

// MayHaveCleared reports whether the command of p may have ended an entry of a list, a map, a split
// or a backend. When two histories meet, the other one must not bring that entry back.
func (p Past) MayHaveCleared(id SettingID) bool {
	if id.Kind == EntrySetting {
		return p.What == "server "+id.Object+"/"+id.Key+" removed"
	}
	if id.Kind == SplitSetting {
		return p.What == splitWords(SetSplit{Split: id.Object})
	}
	kind := "list "
	if id.Kind == MapSetting {
		kind = "map "
	}
	words, isOfObject := strings.CutPrefix(p.What, kind+id.Object+":")
	return isOfObject && strings.Contains(words, clearedWords) &&
		(strings.Contains(words, " "+id.Key+" ") || clearsUnnamedKeys.MatchString(words))
}
