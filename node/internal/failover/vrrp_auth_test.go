package failover

import (
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

func TestVRRPKeysReachTheGuardButNoProblemReport(t *testing.T) {
	text := []byte(`vip "public" {
  address = "192.0.2.10/24"
  vrrp {
    router_id = 51
    auth_hmac {
      keys       = { 1 = "hex:` + strings.Repeat("ab", 32) + `", 2 = secret("vrrp") }
      active_key = 2
      mode       = "permissive"
    }
  }
}
`)
	c, found := config.Parse("edge.hcl", text)
	if c == nil {
		t.Fatal(found)
	}
	var secrets vrrpSecrets
	if err := secrets.update(&state.View{Config: c, Revision: state.ConfigRevision{Number: 1}}, func(*state.View) (*config.Config, error) {
		return c.Fill(func(config.SecretUse) (string, error) { return strings.Repeat("A", 32), nil })
	}); err != nil {
		t.Fatal(err)
	}
	var got vip.VRRP
	secrets.addTo([]vip.VIP{{Name: "public", VRRP: &got}})
	if h := got.HMAC; h.Keys[0].Hex != strings.Repeat("ab", 32) || h.Keys[1].Hex != strings.Repeat("41", 32) || h.ActiveKey != 2 ||
		!h.AcceptUnsigned || h.SendUnsigned || h.Window != 5*time.Second {
		t.Errorf("got %+v", h)
	}
	if shown, _, err := config.Withhold(text); err != nil || strings.Contains(string(shown), "abab") {
		t.Errorf("got %s, %v; want the text without the key", shown, err)
	}
}
