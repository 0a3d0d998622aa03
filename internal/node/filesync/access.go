package filesync

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
)

// version is a configuration with the blocks of its text.
type version struct {
	blocks
	conf *config.Config
}

// exposing returns those of the kept blocks that would leave a site without an access rule of its
// own version. A top-level rule protects sites that do not name it, so the parser cannot tell that
// an edit needs it. A site that both versions have gets the rules that the operator has chosen.
func exposing(kept []string, file, running version) (names []string) {
	isKept := map[string]bool{}
	for _, name := range kept {
		isKept[name] = true
	}
	fileRules, runningRules := accessRules(file.conf), accessRules(running.conf)
	addsSite := slices.ContainsFunc(file.all, func(b block) bool {
		return isSite(b.name) && !isKept[b.name] && running.byName[b.name].sum == ""
	})
	replacesRule := slices.ContainsFunc(running.all, func(b block) bool {
		return runningRules[withoutNumber(b.name)] && !isKept[b.name] && file.byName[b.name].sum != b.sum
	})
	for _, name := range kept {
		if addsSite && fileRules[withoutNumber(name)] || replacesRule && isSite(name) && running.byName[name].sum != "" {
			names = append(names, name)
		}
	}
	return names
}

// accessRules returns the top-level access rules, by withoutNumber of their blocks' names.
func accessRules(conf *config.Config) map[string]bool {
	names := map[string]bool{}
	for _, f := range conf.Frontends {
		for _, r := range f.Rules {
			if r.AllSites && r.Guards() {
				names[withoutNumber(r.Title)] = true
			}
		}
	}
	return names
}

func isSite(name string) bool { return strings.HasPrefix(name, `site "`) }

// withoutNumber cuts off what tells blocks with the same labels apart.
func withoutNumber(name string) string { return name[:strings.LastIndexByte(name, '"')+1] }
