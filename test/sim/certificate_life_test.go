package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/testkit/certtest"
	"github.com/skeinlb/skein/node/acme/acmetest"
)

// A renewal is imported over the valid certificate before its time. Every node changes over when
// it begins, also one that has restarted meanwhile.
func TestARenewalWaitsForItsTime(t *testing.T) {
	inBubble(t, 32, 2, func(w *World, c *Clients) {
		if err := importCert(w, w.Nodes[0], selfSigned(w, 1)); err != nil {
			w.Fatalf("import: %v", err)
		}
		if err := c.Apply(w.Nodes[0], edge+secure); err != nil {
			w.Fatalf("apply: %v", err)
		}
		chain, key := certtest.Leaf{Names: []string{"shop.example.com"}, From: 90 * time.Second}.PEM(t)
		begins := time.Now().Add(90 * time.Second)
		if err := importCert(w, w.Nodes[0], string(chain)+string(key)); err != nil {
			w.Fatalf("import: %v", err)
		}
		w.Nodes[1].stop()
		w.Nodes[1].startAgent()
		w.Run(time.Until(begins) - 2*time.Second)
		shows(w, "1", w.Nodes...)
		w.Run(3 * time.Second)
		for _, n := range w.Nodes {
			if serial, _ := n.loaded().tls("shop"); serial == "1" || serial == "" {
				w.Fatalf("%s serves %q", n.Name, serial)
			}
		}
	})
}

// An order fails for a mistake in the file. The corrected file is applied before the next attempt.
func TestAFailedOrderIsRetriedWithTheCorrectedFile(t *testing.T) {
	authority := acmetest.New(t, acmetest.Options{Accounts: map[string]string{"ours": strings.Repeat("A", 43)}})
	head := func(id string) string {
		return fmt.Sprintf("acme {\ndirectory = %q\nexternal_account {\nid = %q\nkey = %q\n}\n}\n", authority.Directory, id, strings.Repeat("A", 43)) +
			strings.Replace(secure, `["shop"]`, `"acme:shop.example.com"`, 1)
	}
	for i, correct := range []func(*listedHost){func(h *listedHost) { h.reload() }, (*listedHost).restart} {
		inEstate(t, uint64(i), 1, head("wrong"), func(e *estate) {
			h := e.hosts[0]
			e.authority = authority
			e.start(h)
			e.whole(1)
			e.run(2 * time.Minute)
			if m := h.view().ManagedCertificates; len(m) != 1 || m[0].Failures != 2 {
				e.Fatalf("got %+v, want two failures", m)
			}
			e.head = head("ours")
			e.write(2, h)
			correct(h)
			e.run(time.Minute)
			if m := h.view().ManagedCertificates[0]; !m.Has() {
				e.Fatalf("correction %d: got %+v, want a certificate", i, m)
			}
		})
	}
}
