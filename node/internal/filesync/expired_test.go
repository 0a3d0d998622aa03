package filesync

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
)

func TestAnExpiredFileFailsAReloadOnlyIfItIsUsed(t *testing.T) {
	for text, want := range map[string]document.FileState{
		sites(1, 1): document.FileSame,
		"site \"a.test\" {\ncertificates = \"shop\"\nservers = \"192.0.2.1:80\"\n}\n": document.FileRefused,
	} {
		withHosts(t, func(a, _ *host) {
			key := a.ecdsaKey()
			a.writeCertificate(key, 1)
			a.node.Configuration = a.write(edge, text)
			a.start()
			awaitLooks()
			old := &x509.Certificate{DNSNames: []string{"a.test"}, NotBefore: time.Now().Add(-2 * time.Hour), NotAfter: time.Now().Add(-time.Hour)}
			leaf, err := x509.CreateCertificate(rand.Reader, old, old, key.Public(), key)
			a.must(err)
			a.write("chain.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leaf})))
			results, err := a.follower.Reload(a.Context(), Request{})
			a.must(err)
			if r := results[0]; r.State != want || (len(r.Warnings) == 1) != (want == document.FileSame) {
				a.Errorf("got %+v, want %s", r, want)
			}
			refused := false
			Preview(&a.node, func(string, error) { refused = true })
			if refused != (want == document.FileRefused) {
				a.Errorf("check refuses the file: %v, and the reload gives %s", refused, want)
			}
		})
	}
}

func TestTheOwnKeyOfAFileOutranksAnOldOneBesideIt(t *testing.T) {
	withHosts(t, func(a, _ *host) {
		chain := a.writeCertificate(a.ecdsaKey(), 1)
		key, err := os.ReadFile(a.node.Certificates[0].Key)
		a.must(err)
		a.writeCertificate(a.ecdsaKey(), 2)
		a.write("chain.pem", strings.Join([]string{chain, string(key)}, ""))
		a.start()
		a.wantChain(chain)
	})
}
