package filesync

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// writeCertificates puts new certificates into the directory that h follows.
func (h *host) writeCertificates(names ...string) {
	for _, name := range names {
		h.writeCertificate(h.ecdsaKey(), 3)
		var both []byte
		for _, path := range []string{h.node.Certificates[0].Chain, h.node.Certificates[0].Key} {
			text, err := os.ReadFile(path)
			h.must(err)
			both = append(both, text...)
		}
		h.write("certs/"+name+".pem", string(both))
	}
	h.node.Certificates, h.node.CertificateDirectories = nil, []string{filepath.Join(h.dir, "certs")}
}

func (h *host) wantHistory(since int, want ...string) {
	h.Helper()
	var got []string
	for _, p := range h.view().History[since:] {
		got = append(got, p.By+": "+p.What)
	}
	if !slices.Equal(got, want) {
		h.Errorf("the history has %q, want %q", got, want)
	}
}

func TestNewCertificatesAreOneChange(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		key, by := cert.SealKey(make([]byte, 32)), state.FilesAuthor+"lb1: "
		a.seal = key.Seal
		a.writeCertificates("a", "b", "c", "d", "e")
		a.write("certs/broken.pem", "not a certificate")
		before := len(a.view().History)
		a.start()
		a.wantHistory(before, by+"certificate a imported, with b, c and 2 more")
		a.wantAlarm("broken.pem")
		for _, c := range a.view().Certificates {
			_, err := key.Open(cert.KeyPurpose(c.Name, "ecdsa"), c.Pairs[0].Key)
			a.must(err)
		}

		// A renewal may take a site down, so it passes the API.
		a.writeCertificates("a", "f", "g")
		results, err := a.follower.Reload(a.Context(), Request{})
		a.must(err)
		a.wantHistory(before+1, by+"certificate f imported, with g", by+"certificate a imported")
		var applied []string
		for _, r := range results {
			if r.State == document.FileApplied {
				applied = append(applied, r.Object)
			}
		}
		if want := []string{"certificate a", "certificate f", "certificate g"}; !slices.Equal(applied, want) {
			a.Errorf("the reload has applied %q, want %q", applied, want)
		}
	})
}

func TestOnlyManyNewCertificatesAreOneChangeOnceAConfigurationRuns(t *testing.T) {
	withPair(t, func(a, _ *host) {
		before, by := len(a.view().History), state.FilesAuthor+"lb1: "
		a.writeCertificates("a", "b")
		a.start()
		a.wantHistory(before, by+"certificate a imported", by+"certificate b imported")
		for i := range fewestLater {
			a.writeCertificates(fmt.Sprintf("c%02d", i))
		}
		awaitLooks()
		a.wantHistory(before+2, by+"certificate c00 imported, with c01, c02 and 47 more")
	})
}

func TestNewCertificatesRaiseNoLevel(t *testing.T) {
	withHostsAt(t, state.EntryLevel-1, func(a, _ *host) {
		a.writeCertificates("a", "b")
		before, by := len(a.view().History), state.FilesAuthor+"lb1: "
		a.start()
		a.wantHistory(before, by+"certificate a imported", by+"certificate b imported")
		if got := a.view().Level(); got != state.EntryLevel-1 {
			a.Errorf("the level has risen to %d", got)
		}
	})
}

func TestManyCertificatesAreSplitIntoCommandsThatFitTheLog(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		a.seal = func(string, []byte) ([]byte, error) { return bytes.Repeat([]byte{1}, 30<<10), nil }
		const count = limits.StoredBytes / (30 << 10)
		for i := range count {
			a.writeCertificates(fmt.Sprint("c", i))
		}
		before := len(a.view().History)
		a.start()
		if v := a.view(); len(v.Certificates) != count || len(v.History) != before+2 {
			a.Errorf("got %d certificates by %d changes, want %d by 2", len(v.Certificates), len(v.History)-before, count)
		}
	})
}
