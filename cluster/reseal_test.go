package cluster

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"slices"
	"testing"

	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// A node has missed a rotation, so it has only the first seal key. An attacker has a snapshot, and
// has broken the node's key.
func TestANodesKeyAloneOpensNoSealKey(t *testing.T) {
	for _, curve := range []elliptic.Curve{elliptic.P256(), elliptic.P384()} {
		key, _ := ecdsa.GenerateKey(curve, rand.Reader)
		request, _ := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
		admitted, err := requestKey(request)
		if err != nil {
			t.Fatalf("%s: %v", curve.Params().Name, err)
		}
		first := cert.NewSealKey()
		former := slices.Concat(cert.NewSealKey(), first)
		for _, wrap := range []bool{false, true} {
			id, seals, err := nextSeals(former, []state.Node{{PublicKey: admitted.der}}, wrap)
			if err != nil {
				t.Fatal(err)
			}
			keys, err := openSeals(key, first, seals[admitted.fingerprint])
			if err != nil || !hasSealKey(keys, id) || !bytes.HasSuffix(keys, former) {
				t.Errorf("wrapped: %v; the node gets %d bytes, %v", wrap, len(keys), err)
			}
			if _, err := openSeals(key, nil, seals[admitted.fingerprint]); (err != nil) != wrap {
				t.Errorf("wrapped: %v; the attacker gets %v", wrap, err)
			}
		}
	}
}

func TestARotationWrapsItsSealKey(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		a, b, c := w.three()
		if a.view().Level() < state.PostQuantumLevel {
			if err := a.propose(soon(t), state.Raise{To: state.PostQuantumLevel, Members: []string{"a", "b", "c"}}); err != nil {
				t.Fatal(err)
			}
		}
		rotateAll(t, a, b, c)
		id, r := b.identity.Load(), b.view().Rotation
		if _, err := openSeals(id.key, nil, r.Seals[id.fingerprint]); !errors.Is(err, cert.ErrNoSealKey) || !hasSealKey(b.SealKey(), r.SealID) {
			t.Errorf("the node's key alone gives %v; the node has the new seal key: %v", err, hasSealKey(b.SealKey(), r.SealID))
		}
	})
}
