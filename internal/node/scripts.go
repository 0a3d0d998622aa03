package node

import (
	"fmt"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/alarm"
	"github.com/skeinlb/skein/internal/host"
)

// scriptAlarms are about backends whose check needs a script that this host cannot run.
func scriptAlarms(as *alarm.List, self *config.Node, c *config.Config) {
	for _, b := range c.Backends {
		if !checkedByScript(b) || self.Role == config.Witness {
			continue
		}
		if err := host.NewScripts(self.Scripts).Ready(b.Check.Name); err != nil {
			as.Critical("check_script_cannot_run", b.Name, "correct it; after a change of node.hcl, type `skein node upgrade "+self.Name+"`", "the servers of backend %s are not checked: %v", b.Name, err)
		}
	}
}

// refuseScripts returns an error if c needs a script, which `skein run` does not have.
func refuseScripts(c *config.Config) error {
	for _, b := range c.Backends {
		if checkedByScript(b) {
			return fmt.Errorf("backend %q has check \"script\", and `skein run` has no node.hcl with scripts: use another check, or a cluster of one node", b.Name)
		}
	}
	return nil
}

func checkedByScript(b *config.Backend) bool {
	return b.Check != nil && b.Check.Kind == config.CheckScript
}
