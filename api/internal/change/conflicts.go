package change

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	model "github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// CheckMaps refuses a configuration without a backend to which a map leads at run time, or
// with which such an entry would become dangerous.
func CheckMaps(v *state.View, file string, c *config.Config, forViewer bool) error {
	if len(v.Maps) == 0 || v.Config == nil || RevisionCommand(v, file, c).DropEntries { // A rollback keeps such entries for its own undo.
		return nil
	}
	has := map[string]bool{"": true}
	for _, b := range c.Backends {
		has[b.Name] = true
	}
	renames := model.RenamesOf(v.Written(), c)
	for _, m := range c.Maps {
		written, writtenBefore := mapKeys(m), mapKeys(v.Config.Map(m.Name))
		danger, dangerBefore := c.MapDanger(m.Name), v.Config.MapDanger(m.Name)
		for _, e := range v.Maps[m.Name] {
			if written[e.Key] != renames.Backend(writtenBefore[e.Key]) {
				continue // The file changes that key, which ends the entry.
			}
			if forViewer && v.HasSecretKeys(m.Name) {
				e.Key = config.Withheld
			}
			if err := danger(renames.Backend(e.Backend)); err != nil && dangerBefore(e.Backend) == nil {
				return document.Errorf(document.CodeInvalidConfig, fmt.Sprintf("use a separate backend, or first undo the entry with `skein map clear %s %s`", m.Name, e.Key),
					"%s, line %d: with the runtime entry %q, %v; nothing was changed", m.Pos.File, m.Pos.Line, e.Key, err)
			}
			if !has[renames.Backend(e.Backend)] {
				return document.Errorf(document.CodeInvalidConfig,
					fmt.Sprintf("keep the backend, or first choose another one with `skein map set %s %s BACKEND`, or undo the entry with `skein map clear %s %s`", m.Name, e.Key, m.Name, e.Key),
					"%s, line %d: a runtime change of map %q leads %q to backend %q, which the file does not have; nothing was changed",
					m.Pos.File, m.Pos.Line, m.Name, e.Key, e.Backend)
			}
		}
	}
	return nil
}

// mapKeys returns the backend of each written key. m may be nil.
func mapKeys(m *config.Map) map[string]string {
	all := map[string]string{}
	for _, e := range cmp.Or(m, &config.Map{}).Entries {
		all[e.Key] = e.Backend
	}
	return all
}

// CheckAddresses rejects a VIP that is a node's own address. Its holder would cut that node off
// from the cluster and from operators.
func CheckAddresses(v *state.View, file string, c *config.Config) error {
	for _, vip := range c.VIPs {
		for _, p := range vip.Addresses {
			for _, n := range v.Nodes {
				if p.Addr() == n.Advertise.Addr() || slices.Contains(n.Heartbeat, p.Addr()) {
					return document.Errorf(document.CodeInvalidConfig, fmt.Sprintf("give the vip a free address of %v that no host has", p.Masked()),
						"%s, line %d: vip %q has %v, which is the own address of node %s; nothing was changed", vip.Pos.File, vip.Pos.Line, vip.Name, p.Addr(), n.Name)
				}
			}
		}
	}
	return nil
}
