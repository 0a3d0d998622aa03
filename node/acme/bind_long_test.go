//go:build long

package acme

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/peertest"
)

// The key may change only the zone to which a CNAME leads. Its name has capitals, and the second
// name server of that zone is silent.
func TestRecordsArePublishedInBIND(t *testing.T) {
	dir, port := peertest.Dir(t), peertest.Port(t)
	silent, err := net.ListenPacket("udp", fmt.Sprint("127.0.0.2:", port))
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	const key = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0"
	const head = "$TTL 60\n@ SOA ns1 ops 1 60 60 60 60\n@ NS ns1\n@ NS ns2\nns1 A 127.0.0.1\nns2 A 127.0.0.2\n"
	for name, text := range map[string]string{
		"shop": head + "_acme-challenge CNAME Shop.Proofs.test.\n", "proofs": head + "* CNAME elsewhere.test.\nshop TXT other\n",
		"named.conf": fmt.Sprintf(`options { directory %q; pid-file none; session-keyfile none; listen-on port %d { 127.0.0.1; };
			listen-on-v6 { none; }; recursion no; notify no; dnssec-validation no; };
			controls { };
			key "Update" { algorithm hmac-sha256; secret %q; };
			zone "shop.test" { type primary; file "shop"; };
			zone "proofs.test" { type primary; file "proofs"; allow-update { key "Update"; }; };`, dir, port, key),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	peertest.Start(t, dir, "named", "-g", "-n", "1", "-c", "named.conf").Await(t, " running\n")
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port)
	z := zonesAt(at)
	conf := &config.DNS{Provider: "rfc2136", Server: at.String(), KeyName: "Update", KeyAlgorithm: "HMAC-SHA256", Key: key}
	texts := map[string][]string{recordOf("shop.test"): {"a", "b"}, recordOf("proofs.test"): {"c"}}
	publish := func(ctx context.Context, c *config.DNS, texts map[string][]string) error {
		return z.Publish(ctx, c, texts)
	}
	for _, step := range []struct {
		do   func(context.Context, *config.DNS, map[string][]string) error
		want string
	}{{publish, "[a b other] [c]"}, {z.Remove, "[other] []"}} {
		if err := step.do(t.Context(), conf, texts); err != nil {
			t.Fatal(err)
		}
		target, _ := z.resolver.LookupTXT(t.Context(), "shop.proofs.test.")
		direct, _ := z.resolver.LookupTXT(t.Context(), "_acme-challenge.proofs.test.")
		if slices.Sort(target); fmt.Sprint(target, direct) != step.want {
			t.Errorf("BIND has %v %v, want %s", target, direct, step.want)
		}
	}
	if err := z.Publish(t.Context(), conf, map[string][]string{recordOf("www.shop.test"): {"d"}}); err == nil {
		t.Error("BIND has refused an update, and Publish has not failed")
	}
}
