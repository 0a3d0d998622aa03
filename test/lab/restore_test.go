//go:build e2e

package lab

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// A cluster is backed up and destroyed. A larger one, on hosts with other names and addresses, restores the file and serves HTTPS at the same virtual address,
// with the same certificate and the same server disabled.
func TestRecoverFromABackupOnOtherHosts(t *testing.T) {
	s := newWorld(t)
	found := func(names ...string) *fleet.Node {
		s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Dir: s.dir}
		for _, name := range names {
			_, err := s.fleet.Add(name)
			s.must(err)
		}
		s.must(s.fleet.Found(s.ctx, func(string, string) {}))
		return s.fleet.Node(names[len(names)-1])
	}
	run := func(n *fleet.Node, args ...string) {
		t.Helper()
		_, err := n.Skein(s.ctx, args...)
		s.must(err)
	}
	file, passphrase := filepath.Join(s.dir, "backup"), filepath.Join(s.dir, "passphrase")
	s.must(os.WriteFile(passphrase, []byte("correct horse\n"), 0o600))

	old := found("old")
	s.logsOnFailure()
	roots := s.importCertificate()
	s.must(old.Apply(s.ctx, fmt.Sprintf(`vip "public" { address = "%v/24" }
frontend "shop" {
  vip          = "public"
  https        = 443
  certificates = ["lab"]
  backend      = "shop"
}
backend "shop" {
  server "web1" { address = "%v" }
  server "web2" { address = "%v" }
}
`, vip, webOf(s, s.host("web1")), webOf(s, s.host("web2"))), "the shop"))
	run(old, "server", "disable", "shop/web1", "--yes")
	run(old, "backup", file, "--passphrase-file", passphrase)
	s.must(old.Host.PowerOff())
	s.must(os.RemoveAll(old.Dir))

	run(found("new1", "new2"), "restore", file, "--passphrase-file", passphrase)
	s.wait("a new node to hold the address", func(st *document.Status) bool { return len(st.VIPs) == 1 && st.VIPs[0].Holder != "" })
	client := &http.Client{Timeout: patience, Transport: &http.Transport{
		DialContext: s.host("client").Dial, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "lab.example.com"}, DisableKeepAlives: true,
	}}
	for range 4 {
		resp, err := client.Get("https://" + vip.String())
		s.must(err)
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || !strings.Contains(string(body), "web2") {
			t.Errorf("got %s %q (%v), want a response of web2", resp.Status, body, err)
		}
	}
}
