package decision

import (
	"slices"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/sources/geoip"
)

// addUnknownSources names what nodes get from outside the configuration, and the decision for f
// lacks. The plan of c must be compiled, which reads the file of countries.
func (d *Decision) addUnknownSources(c *config.Config, f *config.Frontend) {
	used := ListsOf(f)
	for _, l := range c.Lists {
		if l.Source != nil && slices.Contains(used, l.Name) {
			d.UnknownLists = append(d.UnknownLists, l.Name)
		}
	}
	d.UnknownCountry = c.GeoIP != nil && !geoip.At(c.GeoIP.File).Loaded()
}

// ListsOf returns the names of the lists that decide on the requests of f.
func ListsOf(f *config.Frontend) []string {
	used := slices.Concat(f.Allow, f.Deny, f.Trusted)
	for _, c := range f.Conditions() {
		used = append(used, c.Lists()...)
	}
	return used
}

// routesByCountry reports whether the country of a client may decide on its way through a frontend.
func routesByCountry(c *config.Config, frontend string) bool {
	f := c.Frontends[slices.IndexFunc(c.Frontends, func(f *config.Frontend) bool { return f.Name == frontend })]
	for _, cond := range f.Conditions() {
		for one := range cond.When.Comparisons() {
			if one.Left.Field == config.FieldCountry {
				return true
			}
		}
	}
	return slices.ContainsFunc(c.Maps, func(m *config.Map) bool { return m.Key.Field == config.FieldCountry })
}
