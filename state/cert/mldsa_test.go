package cert

import (
	"bytes"
	"crypto/mldsa"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/testkit/certtest"
)

func TestAnMLDSAKeyIsReadInOpenSSLsForm(t *testing.T) {
	l := certtest.Leaf{Key: "ML-DSA", Names: []string{"a.test"}}
	chain, short := l.PEM(t)
	both, _ := asn1.Marshal(struct{ Seed, Expanded []byte }{l.Issue(t).PrivateKey.(*mldsa.PrivateKey).Bytes(), make([]byte, 2560)})
	der, _ := asn1.Marshal(struct {
		Version   int
		Algorithm pkix.AlgorithmIdentifier
		Private   []byte
	}{0, pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 3, 17}}, both})
	for _, key := range [][]byte{short, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})} {
		pairs, _, err := Read([]File{{"chain", chain}, {"key", key}}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		if info, _ := InfoOf(pairs[0].Chain); pairs[0].Algorithm != "mldsa" || !bytes.Equal(pairs[0].Key, short) || info.Key != "ML-DSA-44" {
			t.Errorf("got a pair for %s with %+v", pairs[0].Algorithm, info)
		}
	}
}

func TestAMerkleTreeCertificateIsAKindOfItsOwn(t *testing.T) {
	l := certtest.Leaf{Names: []string{"a.test"}, MTC: []byte{0x81, 0xfd, 0x59, 1}}
	chain, key := l.PEM(t)
	pairs, warnings, err := Read([]File{{"chain", chain}, {"key", key}}, time.Now())
	if err != nil || warnings != nil {
		t.Fatal(err, warnings)
	}
	if info, _ := InfoOf(pairs[0].Chain); pairs[0].Algorithm != "mtc" || info.Key != "MTC ECDSA P-256" || info.Issuer != "trust anchor 32473.1" {
		t.Errorf("got a pair for %s with %+v", pairs[0].Algorithm, info)
	}
	l.Relative = true
	chain, key = l.PEM(t)
	if _, _, err = Read([]File{{"chain", chain}, {"key", key}}, time.Now()); err == nil || !strings.Contains(err.Error(), "landmark-relative") {
		t.Errorf("a landmark-relative one: got %v", err)
	}
}
