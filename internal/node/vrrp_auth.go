package node

import (
	"maps"
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/alarm"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// vrrpSecrets are the passwords and keys of VRRP groups. They are kept between views, so that a failover does not wait for the parser.
type vrrpSecrets struct {
	revision, index uint64
	groups          map[string]*config.VRRP // by VIP
}

// update reads them if v has another configuration or other secrets. After an error the former ones stay.
func (s *vrrpSecrets) update(v *state.View, fill func(*state.View) (*config.Config, error)) error {
	if v.Config == nil || s.revision == v.Revision.Number && s.index == v.SecretsIndex() {
		return nil
	}
	groups := map[string]*config.VRRP{}
	if slices.ContainsFunc(v.Config.VIPs, func(c *config.VIP) bool { return c.VRRP != nil }) {
		filled, err := fill(v)
		if err != nil {
			return err
		}
		for _, c := range filled.VIPs {
			groups[c.Name] = c.VRRP
		}
	}
	*s = vrrpSecrets{v.Revision.Number, v.SecretsIndex(), groups}
	return nil
}

// addTo writes them into the VIPs of a setup.
func (s *vrrpSecrets) addTo(vips []vip.VIP) {
	for _, v := range vips {
		group := s.groups[v.Name]
		if v.VRRP == nil || group == nil {
			continue
		}
		if v.VRRP.Version == 2 {
			v.VRRP.Password = group.Password
		}
		if from, to := group.HMAC, &v.VRRP.HMAC; from != nil {
			to.ActiveKey, to.Window = from.ActiveKey, from.Window
			to.AcceptUnsigned, to.SendUnsigned = from.Mode != config.HMACEnforce, from.Mode == config.HMACReceiveOnly
			for i, k := range from.Keys {
				to.Keys[i].ID, to.Keys[i].Hex = k.ID, k.Hex
			}
		}
	}
}

// vrrpAuthAlarms are about routers whose advertisements fail authentication.
func vrrpAuthAlarms(as *alarm.List, guard vip.State) {
	for _, name := range slices.Sorted(maps.Keys(guard.Routers)) {
		if why := guard.Routers[name].AuthFailure; why != "" {
			as.Critical("vrrp_auth_failed", name, "write the same `password` or `auth_hmac` into the vrrp block as the other router has. With auth_hmac, both may hold the address until then",
				"vip %s: VRRP authentication fails: %s", name, why)
		}
	}
}
