package haproxy

import (
	"cmp"
	"slices"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// patroniPrimaryPaths pass only on the holder of Patroni's leader lock.
var patroniPrimaryPaths = []string{`"/primary"`, `"/master"`, `"/leader"`, `"/read-write"`}

// asksPatroni reports whether a check asks Patroni's API for the primary. Its own example asks for
// "/", which only the usual port sets apart from other programs.
func (t *site) asksPatroni(check *draft.Block) bool {
	if !t.tcp || check == nil || check.Name != "http" {
		return false
	}
	value := func(word string) string {
		if i := slices.IndexFunc(check.Items, func(i draft.Item) bool { return i.Word == word }); i >= 0 {
			return check.Items[i].Value
		}
		return ""
	}
	return value("port") == "8008" && (value("path") == `"/"` || slices.Contains(patroniPrimaryPaths, value("path")))
}

// bearPauses lets the check of a primary bear as long a pause as haproxy's does. skein repeats a
// failed check sooner, and would end the sessions sooner.
func bearPauses(check *draft.Block, first *server) {
	fall, ok := number(first.fall)
	if !ok {
		fall = 3
	}
	const least = 5 * time.Second // A demotion or a promotion does not wait for it.
	interval := min(cmp.Or(first.times["inter"], 2*time.Second), time.Hour)
	check.Set("grace", draft.Quote(draft.Duration(min(max(time.Duration(min(fall, 100)-1)*interval, least), time.Hour))))
}
