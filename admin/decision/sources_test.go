package decision_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
)

func TestADecisionNamesTheSourcesThatItLacks(t *testing.T) {
	d := decide(t, fmt.Sprintf(`
geoip { file = %q }
list "fixed" { cidrs = ["198.18.0.0/15"] }
list "bans" { file = "/var/lib/bans.txt" }
list "bots" { file = "/var/lib/bots.txt" }
list "unused" { file = "/var/lib/unused.txt" }
frontend "f" {
  bind = "127.0.0.1"
  http = 80
  deny = ["fixed", "bans"]
  route "r" {
    when = !in_list(client, "bots") && country != "DE"
    respond { status = 204 }
  }
}`, filepath.Join(t.TempDir(), "missing.mmdb")), "http://x/")
	if want := []string{"bans", "bots"}; !slices.Equal(d.UnknownLists, want) || !d.UnknownCountry {
		t.Errorf("got the lists %q and the country %v, want %q and true", d.UnknownLists, d.UnknownCountry, want)
	}
}
