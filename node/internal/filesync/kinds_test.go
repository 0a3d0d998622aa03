package filesync

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

func (h *host) writeSecret(value string) {
	h.node.Secrets = []config.SecretSource{{Name: "db", File: h.write("db", value+"\n")}}
}

func (h *host) wantSecret(want string) {
	h.Helper()
	awaitLooks()
	stored, _ := h.view().Secret("db")
	if got, err := h.follower.opts.Keys.Open(state.SecretPurpose("db"), stored.Value); string(got) != want {
		h.Fatalf("the secret is %q (%v), want %q", got, err, want)
	}
}

func TestASecretFollowsTheFileThatHasChanged(t *testing.T) {
	withHosts(t, func(a, b *host) {
		for _, h := range []*host{a, b} {
			h.writeSecret("first")
			h.start()
		}
		a.wantSecret("first")
		a.writeSecret("second")
		a.wantSecret("second")
		b.reload(document.FileDiffers)
		b.wantAlarm("the active secret db is from lb1: copy lb1:")
		b.must(os.Remove(b.node.Secrets[0].File))
		b.reload(document.FileAbsent)
		b.wantAlarm()

		a.writeSecret("")
		a.wantAlarm("it is empty")
		a.writeSecret("third")
		a.must(os.Chmod(a.node.Secrets[0].File, 0o644))
		a.wantAlarm("file_refused")
		a.wantSecret("third")
		a.must(os.Chmod(a.node.Secrets[0].File, 0o600))
		a.writeSecret("fourth")
		a.reload(document.FileApplied)
		a.wantSecret("fourth")
		if got := a.takeovers.Load(); got != 1 {
			a.Errorf("got %d takeovers, want one for the operator's reload", got)
		}
	})
}

func TestAPasswordFileLosesItsLinesInLatin1AndAnotherSecretStays(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		const hash = ":{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="
		const stored = "ann" + hash + "\n# Zugänge\n# not UTF-8"
		a.writeSecret("ann" + hash + "\n# Zug\xe4nge\nj\xf6rg" + hash)
		a.start()
		a.wantSecret(stored)
		a.wantAlarm("line 3 is not UTF-8")

		_, warnings := Preview(&a.node, func(_ string, err error) { a.Error(err) })
		if len(warnings) != 1 || warnings[0].Pos.Line != 3 || warnings[0].Line != "" {
			a.Errorf("got the warnings %+v", warnings)
		}

		a.writeSecret("gr\xfc\xdfe")
		a.wantAlarm("line 1 is not UTF-8")
		a.wantSecret(stored)
	})
}

func TestAFileThatIsStillBeingWrittenIsNotRead(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		a.writeSecret("first")
		a.start()
		before := a.view().Index
		for range 10 {
			a.writeSecret("second")
			time.Sleep(lookEvery / 2)
		}
		if a.view().Index != before {
			a.Error("the file was applied before it had rested")
		}
		a.wantSecret("second")
	})
}

// Reports carry the sum, so it must not help to guess the value.
func TestTheSumOfASecretDependsOnKeyNameAndValue(t *testing.T) {
	sums := map[string]bool{}
	for _, c := range [][3]string{{"k", "n", "v"}, {"K", "n", "v"}, {"k", "N", "v"}, {"k", "n", "V"}} {
		sums[secret{SecretSource: config.SecretSource{Name: c[1]}, keys: &Keys{Sum: []byte(c[0])}}.sum([]byte(c[2]))] = true
	}
	if len(sums) != 4 {
		t.Errorf("got %d different sums, want 4", len(sums))
	}
}

func (h *host) ecdsaKey() crypto.Signer {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	h.must(err)
	return key
}

// writeCertificate returns the chain of a certificate that was issued so many hours ago.
func (h *host) writeCertificate(key crypto.Signer, hours time.Duration) string {
	template := &x509.Certificate{DNSNames: []string{"a.test"}, NotBefore: time.Now().Add(-hours * time.Hour), NotAfter: time.Now().AddDate(0, 3, 0)}
	leaf, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	h.must(err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	h.must(err)
	chain := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leaf}))
	h.node.Certificates = []config.CertificateSource{{
		Name: "shop", Chain: h.write("chain.pem", chain),
		Key: h.write("key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))),
	}}
	return chain
}

func (h *host) wantChain(want string) {
	h.Helper()
	h.wantAlarm()
	if got, _ := h.view().Certificate("shop"); len(got.Pairs) != 1 || string(got.Pairs[0].Chain) != want {
		h.Fatalf("the cluster has %d chains, want only the expected one", len(got.Pairs))
	}
}

func TestTheNewerCertificateWinsWhicheverHostStartsFirst(t *testing.T) {
	for _, newerFirst := range []bool{true, false} {
		withHosts(t, func(a, b *host) {
			newer := a.writeCertificate(a.ecdsaKey(), 1)
			b.writeCertificate(b.ecdsaKey(), 2)
			if newerFirst {
				a.start()
			}
			b.start()
			a.start()
			b.reload(document.FileOlder)
			b.wantChain(newer)
		})
	}
}

func TestARenewalNeedsNoReloadAndReplacesAnotherKeyType(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		first := a.writeCertificate(a.ecdsaKey(), 3)
		a.start()
		second := a.writeCertificate(a.ecdsaKey(), 2)
		a.write("chain.pem", first) // Only the key has been renewed so far.
		a.wantAlarm("file_refused")
		a.write("chain.pem", second)
		a.wantChain(second)
		a.wantChain(a.writeCertificate(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), 1))
	})
}

func TestWhichFilesForbidAnAutomaticTakeover(t *testing.T) {
	h := &host{T: t, dir: t.TempDir()}
	for text, want := range map[string]bool{
		sites(1, 1): false,
		"broken {":  false,
		sites(1, 1) + "cluster { without_majority = \"stop\" }\n":                         true,
		"site \"http://a.test\" {\nservers = \"192.0.2.1:80\"\nbalance = \"single\"\n}\n": true,
	} {
		if got := Strict(h.write(edge, text)); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}

func TestADirectoryOfCertificatesIsFollowed(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		dir := filepath.Join(a.dir, "certs")
		place := func(chainFile, keyFile string, hours time.Duration) string {
			chain := a.writeCertificate(a.ecdsaKey(), hours)
			a.must(os.Rename(a.node.Certificates[0].Chain, filepath.Join(dir, chainFile)))
			a.must(os.Rename(a.node.Certificates[0].Key, filepath.Join(dir, keyFile)))
			a.node.Certificates = nil
			return chain
		}
		a.node.CertificateDirectories = []string{dir}
		a.start()
		a.wantAlarm("file_refused", "no such file")

		for _, ignored := range []string{".hidden", "shop.pem.ocsp", "old/shop.pem"} {
			a.write("certs/"+ignored, "no certificate")
		}
		a.wantAlarm()
		first := place("shop.pem", "shop.pem.key", 3)
		a.wantChain(first)

		// A second file with that name replaces nothing, until the first is gone.
		second := place("shop.crt", "shop.key", 2)
		awaitLooks()
		if got, _ := a.view().Certificate("shop"); string(got.Pairs[0].Chain) != first || len(a.follower.Status().Alarms) != 2 {
			t.Fatalf("got the alarms %v, want two, and the first chain", a.follower.Status().Alarms)
		}
		a.must(os.Remove(filepath.Join(dir, "shop.pem")))
		a.wantChain(second)
		if n := len(a.view().Certificates); n != 1 {
			t.Errorf("the cluster has %d certificates, want 1", n)
		}
	})
}
