package state

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestRoomIsMadeOfTheOldestCertificatesThatNoRevisionNames(t *testing.T) {
	v := &View{Scope: Scope{Certificates: []string{"4094"}}}
	for i := range maxCertificates - 1 { // The last is the oldest.
		v.Certificates = append(v.Certificates, Certificate{Name: fmt.Sprintf("%04d", i), At: time.Unix(int64(-i), 0), Withdrawn: i > 4088 && i != 4092})
	}
	v.Revisions = []ConfigRevision{{Text: []byte("site \"a.test\" {\ncertificates = \"4093\"\nservers = \"192.0.2.1:80\"\n}\n")}}
	var room Room
	for n, want := range [][]string{nil, nil, {"4091"}, {"4091", "4090"}, {"4091", "4090", "4089"}, {"4091", "4090", "4089"}} {
		if got := room.For(v, n, func(c *Certificate) bool { return c.Withdrawn }); !slices.Equal(got, want) {
			t.Errorf("for %d more: got %v, want %v", n, got, want)
		}
	}
}

func TestPostQuantumChainsNeedTheirLevel(t *testing.T) {
	v := &View{}
	v.Cluster.Level = PostQuantumLevel - 1
	pairs := func(algorithm string) []CertificatePair {
		return []CertificatePair{{Algorithm: "rsa"}, {Algorithm: algorithm}}
	}
	for i, cmd := range []Command{
		PutCertificate{Pairs: pairs("mldsa")},
		PutCertificate{Pairs: pairs("mtc")},
		AddCertificates{Each: []NewCertificate{{Pairs: pairs("mldsa")}, {Pairs: pairs("ecdsa")}}},
		PutManaged{Managed: Managed{Name: "acme-pq:a.test"}},
		SetConfig{Scope: Scope{Managed: []string{"acme-pq:a.test"}}},
	} {
		if err := v.Allows(Encode(cmd)); !errors.Is(err, ErrTooEarly) {
			t.Errorf("command %d: got %v", i, err)
		}
	}
	if err := v.Allows(Encode(PutCertificate{Pairs: pairs("ecdsa")})); err != nil {
		t.Error(err)
	}
}
