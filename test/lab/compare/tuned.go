package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/skeinlb/skein/demo/stage"
	"github.com/skeinlb/skein/internal/lab"
)

// tunedKeepalived has what keepalived.conf(5) offers for short outages.
const tunedKeepalived = `global_defs {
  router_id %[1]s
  vrrp_version 3
  enable_script_security
  script_user root
  # Real-time scheduling keeps short intervals safe on a busy host. skein's guard has it too.
  vrrp_rt_priority 50
  vrrp_no_swap
  # After a pause both hosts are masters. This makes the remaining one announce the address again.
  vrrp_higher_prio_send_advert true
}
# The lab writes 1 as soon as HAProxy has exited, as ExecStopPost of its unit would.
track_file exited {
  file %[2]sexited
  weight 0
}
# A switchover writes 1.
track_file maintenance {
  file %[2]smaintenance
  weight 0
}
# This finds an HAProxy that hangs.
vrrp_script haproxy {
  script "%[2]scheck"
  interval 1
}
vrrp_instance public {
  # A host that returns leaves the address where it is.
  state BACKUP
  nopreempt
  interface %[3]s
  virtual_router_id 51
  # High priorities shorten the skew time (RFC 9568, 6.1). The other host has one less, and starts
  # first: a holder of lower priority does not take the address back after a pause.
  priority %[4]d
  # Three intervals are about as long as the silence after which a pair of skein fails over.
  advert_int %[5]s
  virtual_ipaddress {
    %[6]v/24
  }
  track_file {
    exited
    maintenance
  }
  track_script {
    haproxy
  }
}
`

// highestPriority is the highest of a router that does not own the address.
const highestPriority = 254

func (c *pair) tunedConfiguration(h *lab.Host) string {
	priority := highestPriority - slices.Index(c.hosts, h)
	return fmt.Sprintf(tunedKeepalived, h.Name, c.path(h, ""), lab.Interface, priority, c.profile.interval, stage.VIP)
}

// track writes a track_file. With any value but 0, keepalived gives the address up.
func (c *pair) track(h *lab.Host, name string, value int) error {
	return os.WriteFile(c.path(h, name), fmt.Appendln(nil, value), 0o600)
}

// reportExit waits for the end of an HAProxy, which comes with that of the lab at the latest.
func (c *pair) reportExit(h *lab.Host, p *lab.Process) {
	<-p.Done()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.haproxy[h.Name] == p {
		_ = c.track(h, "exited", 1) // After the last run, the directory may be gone.
	}
}

// publish copies the files that the first host runs into dir, without the lab's temporary paths.
func (c *pair) publish(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, name := range []string{"keepalived.conf", "haproxy.cfg", "check"} {
		text, err := os.ReadFile(c.path(c.hosts[0], name))
		if err != nil {
			return err
		}
		shown := strings.ReplaceAll(string(text), c.path(c.hosts[0], ""), "/etc/keepalived/")
		if err := os.WriteFile(filepath.Join(dir, name), []byte(shown), 0o644); err != nil {
			return err
		}
	}
	return nil
}
