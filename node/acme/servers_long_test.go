//go:build long

package acme

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/peertest"
)

const updateKey = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0"

// zoneDir returns a directory with the zone shop.test in "zone", and a server's configuration.
func zoneDir(t *testing.T, name string, conf func(dir string) string) string {
	dir := peertest.Dir(t)
	const zone = "$ORIGIN shop.test.\n$TTL 60\n@ SOA ns1 ops 1 60 60 60 60\n@ NS ns1\nns1 A 127.0.0.1\n_acme-challenge TXT \"other\"\n"
	for name, text := range map[string]string{"zone": zone, name: conf(dir)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// publishesAndRemoves checks the updates at the name server on port, with a wrong key too.
func publishesAndRemoves(t *testing.T, port uint16) {
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port)
	z := zonesAt(at)
	conf := &config.DNS{Provider: "rfc2136", Server: at.String(), KeyName: "update", KeyAlgorithm: "hmac-sha256", Key: updateKey}
	texts := map[string][]string{recordOf("shop.test"): {"a", "b"}}
	publish := func(ctx context.Context, c *config.DNS, texts map[string][]string) error {
		return z.Publish(ctx, c, texts)
	}
	for _, step := range []struct {
		do   func(context.Context, *config.DNS, map[string][]string) error
		want string
	}{{publish, "[a b other]"}, {z.Remove, "[other]"}} {
		if err := step.do(t.Context(), conf, texts); err != nil {
			t.Fatal(err)
		}
		got, _ := z.resolver.LookupTXT(t.Context(), "_acme-challenge.shop.test.")
		slices.Sort(got)
		if fmt.Sprint(got) != step.want {
			t.Errorf("the server has %v, want %s", got, step.want)
		}
	}
	conf.Key = "d3Jvbmd3cm9uZ3dyb25n"
	if err := z.Publish(t.Context(), conf, texts); err == nil {
		t.Error("Publish has not failed with a wrong key")
	}
}

func TestRecordsArePublishedInKnot(t *testing.T) {
	port := peertest.Port(t)
	dir := zoneDir(t, "knot.conf", func(dir string) string {
		return fmt.Sprintf(`server:
  rundir: %[1]s
  listen: 127.0.0.1@%[2]d
log:
  - target: stderr
    any: info
database:
  storage: %[1]s
key:
  - id: update
    algorithm: hmac-sha256
    secret: %[3]s
acl:
  - id: update
    key: update
    action: update
zone:
  - domain: shop.test
    file: %[1]s/zone
    acl: update
`, dir, port, updateKey)
	})
	peertest.Start(t, dir, "knotd", "-c", "knot.conf").Await(t, "loaded, serial")
	publishesAndRemoves(t, port)
}

func TestRecordsArePublishedInPowerDNS(t *testing.T) {
	port := peertest.Port(t)
	dir := zoneDir(t, "pdns.conf", func(dir string) string {
		return fmt.Sprintf("launch=gsqlite3\ngsqlite3-database=%[1]s/db\nsocket-dir=%[1]s\nlocal-address=127.0.0.1\nlocal-port=%[2]d\n"+
			"dnsupdate=yes\nsecurity-poll-suffix=\n", dir, port)
	})
	peertest.Run(t, dir, "sqlite3", "db", ".read /usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql")
	for _, args := range [][]string{
		{"load-zone", "shop.test", "zone"},
		{"import-tsig-key", "update", "hmac-sha256", updateKey},
		{"set-meta", "shop.test", "TSIG-ALLOW-DNSUPDATE", "update"},
	} {
		peertest.Run(t, dir, "pdnsutil", append([]string{"--config-dir=."}, args...)...)
	}
	peertest.Start(t, dir, "pdns_server", "--config-dir=.").Await(t, "ready to distribute questions")
	publishesAndRemoves(t, port)
}
