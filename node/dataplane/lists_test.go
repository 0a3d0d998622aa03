package dataplane

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

// The node lb1 has the address 198.51.100.1. Its list of bans is missing at first, and again later.
func TestANodeFollowsTheSourceOfAListAndReportsItsFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, path := startFollowing(t), filepath.Join(t.TempDir(), "bans.txt")
		go f.sources.Run(t.Context())
		go f.followNames(t.Context())
		text := strings.NewReplacer(`list "bad" {}`, fmt.Sprintf("list \"bad\" { file = %q }\nlist \"cdn\" {}", path),
			`deny = "bad"`, "deny = \"bad\"\ntrusted = \"cdn\"").Replace(string(site(t, `"a"`).Text))
		c, _ := config.Parse("t.hcl", []byte(text))
		f.commit(state.SetConfig{Text: c.Text, Scope: state.ScopeOf(c)})
		want := func(networks, alarm string) {
			t.Helper()
			time.Sleep(10 * time.Second)
			if got := fmt.Sprint(f.Served().Get().List("bad").CIDRs); got != networks {
				t.Errorf("the engine has %s, want %s", got, networks)
			}
			if got := fmt.Sprint(f.sourceFacts(f.served.Get()).Alarms()); !strings.Contains(got, alarm) {
				t.Errorf("got the alarms %s, want %q", got, alarm)
			}
		}
		want("[]", "list bad could not be loaded from its source")
		if err := os.WriteFile(path, []byte("198.51.100.0/31\n203.0.113.9\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		want("[198.51.100.0/32 203.0.113.9/32]", "[]")
		f.commit(state.SetList{List: "cdn", Add: []netip.Prefix{netip.MustParsePrefix("203.0.113.0/24")}})
		want("[198.51.100.0/32]", "[]")
		os.Remove(path)
		want("[198.51.100.0/32]", "list bad could not be updated (keeping 2 networks)")
	})
}

func TestAMissingFileOfCountriesIsRefusedAndReported(t *testing.T) {
	c, _ := config.Parse("t.hcl", fmt.Appendf(nil, "geoip { file = %q }", filepath.Join(t.TempDir(), "none.mmdb")))
	p, err := New(Options{Log: quiet})
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Engine().Check(c); err == nil || !strings.Contains(err.Error(), "none.mmdb: no such file") {
		t.Errorf("the check returns %v", err)
	}
	if err := p.Apply(Desired{Config: c}); err != nil {
		t.Errorf("a committed configuration is refused: %v", err)
	}
	if got := fmt.Sprint(p.Status(c).Alarms); !strings.Contains(got, "no GeoIP data is loaded") {
		t.Errorf("got the alarms %s", got)
	}
	if found := p.sourceFacts(c); len(found) != 1 || found[0].Kind != fact.GeoIPFailed || found[0].Mild {
		t.Errorf("got the findings %v", found)
	}
}

func TestAMissingScriptCountsForTheVIPsBeforeItsBackend(t *testing.T) {
	c, diags := config.Parse("t.hcl", []byte(`vip "a" { address = "192.0.2.10/24" }
vip "b" { address = "192.0.2.11/24" }
frontend "f" {
  vip     = "a"
  tcp     = 3306
  backend = "db"
}
backend "db" {
  check "script" { name = "lag" }
  server "s" { address = "192.0.2.21:3306" }
}`))
	p, err := New(Options{Log: quiet})
	if c == nil || err != nil {
		t.Fatal(diags, err)
	}
	if found := p.sourceFacts(c); len(found) != 1 || found[0].Kind != fact.CheckScriptCannotRun || fmt.Sprint(found[0].Affected(nil)) != "[a]" {
		t.Errorf("got the findings %+v", found)
	}
}

func TestAFullDatabaseIsAnAlarm(t *testing.T) {
	got := fullAlarms(healthcheck.VerdictsOf(byKey{{Backend: "db", Server: "a"}: {Up: true, Full: true}, {Backend: "db", Server: "b"}: {Up: true}}))
	if len(got) != 1 || got[0].Code != "server_full" || got[0].Subject != "db/a" {
		t.Errorf("got %+v", got)
	}
}
