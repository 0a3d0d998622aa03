package importer

import (
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/importer/draft"
)

// sameMeaning returns a function that compares configurations with the first one that it gets. It
// reports whether `skein plan` would show no change, and `skein check` no further finding.
func sameMeaning(directory bool) func([]draft.File) bool {
	var first *config.Config
	findings := -1
	return func(files []draft.File) bool {
		name, text := files[0].Name, []byte(files[0].Text)
		if directory {
			var all []config.File
			for _, f := range files {
				all = append(all, config.File{Name: f.Name, Text: []byte(f.Text)})
			}
			joined, err := config.JoinFiles(all)
			if err != nil {
				return false
			}
			name, text = "", joined
		}
		c, found := config.ParseFile(name, text)
		if findings < 0 {
			first, findings = c, len(found)
			return !found.HasErrors()
		}
		return !found.HasErrors() && len(found) <= findings && len(config.Diff(first, c)) == 0
	}
}

// Ports returns the ports of all frontends of an import into one file, sorted.
func (res *Result) Ports() (ports []uint16) {
	c, _ := config.ParseFile("edge.hcl", res.Text) // The import's report has the errors.
	if c == nil {
		return nil
	}
	for _, f := range c.Frontends {
		ports = append(ports, portsOf(f)...)
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}
