package failover

import (
	"encoding/json"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// A guard withholds an address that was added to a VIP while another machine answers for it. The log
// does not record that, and a guard that restarts cannot tell such an address from the cluster's own.
// So the agent keeps them in a file, and names them in each setup.

// withheldFile is in the data directory. It exists only while an address is withheld.
const withheldFile = "withheld.json"

func (f *Controller) withheldPath() string { return filepath.Join(f.Node.DataDir, withheldFile) }

func (f *Controller) loadWithheld() {
	var addrs []netip.Addr
	text, err := os.ReadFile(f.withheldPath())
	if err == nil {
		err = json.Unmarshal(text, &addrs)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.Log.Warn("cannot read which addresses another host uses", "err", err)
	}
	f.withheld.Set(addrs)
}

// recordWithheld brings the file up to date. No setup waits for the disk.
func (f *Controller) recordWithheld(view *state.View, guard vip.State) {
	was := f.withheld.Get()
	if addrs := withheldAddresses(was, view, guard); !slices.Equal(addrs, was) {
		f.withheld.Set(addrs)
		if err := storeWithheld(f.withheldPath(), addrs); err != nil {
			f.Log.Warn("cannot record which addresses another host uses", "err", err)
		}
	}
}

func storeWithheld(path string, addrs []netip.Addr) error {
	if len(addrs) == 0 {
		return durable.Remove(path)
	}
	text, _ := json.Marshal(addrs) // Addresses cannot fail.
	return durable.WriteFile(path, text, 0o600)
}

// withheldAddresses returns the addresses that the guard withholds. For a VIP on which it has not
// reported yet, those of was stay.
func withheldAddresses(was []netip.Addr, v *state.View, guard vip.State) (addrs []netip.Addr) {
	if v.Config == nil || len(was)+len(guard.Withheld) == 0 {
		return was
	}
	for _, c := range v.Config.VIPs {
		list := guard.Withheld
		if _, reported := guard.Interfaces[c.Name]; !reported || !guard.Connected {
			list = was
		}
		for _, p := range c.Addresses {
			if slices.Contains(list, p.Addr()) {
				addrs = append(addrs, p.Addr())
			}
		}
	}
	return addrs
}
