package protocols_test

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// One file has the lists of two CAs. A job joins them, and sometimes gets one of them wrong.
func TestOneListOfAFileNeverLiftsTheRevocationsOfAnother(t *testing.T) {
	t.Parallel()
	ours, partner, foreign := kit.NewAuthority(t, "Ours"), kit.NewAuthority(t, "Partner"), kit.NewAuthority(t, "Foreign")
	clients := []*tls.Certificate{ours.Issue("Ann"), partner.Issue("Bob"), partner.Issue("Cy")}
	file, copies, web := filepath.Join(t.TempDir(), "clients.crl"), t.TempDir(), kit.Named(t, "s1")
	_, partnerCA, _ := strings.Cut(partner.Asks(""), "<<EOT\n")
	partnerCA, _, _ = strings.Cut(partnerCA, "EOT\n")
	front := strings.Replace(ours.Asks(fmt.Sprintf("revoked = %q", file)), "<<EOT\n", "<<EOT\n"+partnerCA, 1)
	later, past := time.Now().Add(time.Hour), time.Now().Add(-time.Minute)

	var r *kit.Rig
	start := func() { r = kit.StartTLS(t, engine.Options{CopyDir: copies}, "https", front, web) }
	want := func(what, lists, served string, missing int) {
		t.Helper()
		if err := os.WriteFile(file, []byte(lists), 0o600); err != nil {
			t.Fatal(err)
		}
		if r == nil {
			start()
		}
		r.Engine.RereadFiles()
		var got []string
		for _, c := range clients {
			if status, _ := askFor(t, r.ClientWith(c, "example.com", false), r, "example.com"); status == 200 {
				got = append(got, c.Leaf.Subject.CommonName)
			}
		}
		if reported := r.Engine.Problems().MissingRevocations; strings.Join(got, " ") != served || len(reported) != missing {
			t.Fatalf("%s: %q are served, and %v is missing; want %q and %d", what, got, reported, served, missing)
		}
	}
	want("a start with a foreign list in the place of the partner's", ours.Revoke(later)+foreign.Revoke(later), "Ann", 0)
	want("both lists", ours.Revoke(later)+partner.Revoke(later), "Ann Bob Cy", 0)
	want("a foreign list beside a revocation", ours.Revoke(later)+foreign.Revoke(later)+partner.Revoke(later, clients[1]), "Ann Cy", 0)
	if r.Engine.Problems().Revoked == nil {
		t.Error("the foreign list is not reported")
	}
	want("a late list", ours.Revoke(later)+partner.Revoke(past, clients[1]), "Ann", 0)
	want("a missing list", ours.Revoke(later, clients[0]), "Cy", 1)
	if err := r.Engine.Check(kit.Parse(t, kit.FrontendTLS("https", r.Port(), front, web))); err != nil {
		t.Errorf("a missing list holds up a change: %v", err)
	}

	last := ours.Revoke(later)
	want("a new list of the other CA", last, "Ann Cy", 1)
	kit.WaitFor(t, "the copy", func() bool {
		stored, _ := filepath.Glob(filepath.Join(copies, "*.crl"))
		text, _ := os.ReadFile(strings.Join(stored, ""))
		return strings.Contains(string(text), last)
	})
	r.Stop()
	r = nil
	want("a restart", last, "Ann Cy", 1)
	want("a new list of the partner", last+partner.Revoke(later), "Ann Bob Cy", 0)
}
