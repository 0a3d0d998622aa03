package draft

import (
	"slices"
	"strings"
)

// refusedEntries has the entries of each optional map or list that one round of a repair has
// refused. They are left out together, because each round parses the whole text.
type refusedEntries map[step]*entries

// entries are the lines of a map, or the values of a list. Any other value has none.
type entries struct {
	all     []string
	isMap   bool
	refused map[int]bool // by the index in all
}

func entriesOf(value string) *entries {
	e := &entries{refused: map[int]bool{}}
	if lines := strings.Split(value, "\n"); lines[0] == "{" && len(lines) > 2 {
		e.all, e.isMap = lines[1:len(lines)-1], true
	} else if strings.HasPrefix(value, "[") {
		e.all = strings.Split(strings.Trim(value, "[]"), ", ")
	}
	return e
}

// add reports whether a refusal is about one entry, and others remain. It returns what that means.
func (all refusedEntries) add(at spot, value string) (outcome string, isEntry bool) {
	s := at.path[len(at.path)-1]
	if !slices.Contains(optional[s.Kind], s.word()) {
		return "", false
	}
	if all[s] == nil {
		all[s] = entriesOf(s.Items[s.item].Value)
	}
	e, index := all[s], at.line-1
	if !e.isMap {
		index = slices.Index(e.all, value)
	}
	isLast := !e.refused[index] && len(e.refused)+1 == len(e.all)
	if index < 0 || index >= len(e.all) || isLast {
		return "", false
	}
	e.refused[index] = true
	return "this entry of `" + s.word() + "` is left out", true
}

// leaveOut turns the refused entries into comments above their setting.
func (all refusedEntries) leaveOut() {
	for s, e := range all {
		item := &s.Items[s.item]
		if len(e.refused) == 0 || item.Word == "" { // The round may have left out all of it.
			continue
		}
		var kept []string
		item.Above = slices.Clone(item.Above)
		for index, entry := range e.all {
			if e.refused[index] {
				item.Above = append(item.Above, shortened(entry))
			} else {
				kept = append(kept, entry)
			}
		}
		item.Value = "[" + strings.Join(kept, ", ") + "]"
		if e.isMap {
			item.Value = "{\n" + strings.Join(kept, "\n") + "\n}"
		}
	}
}
