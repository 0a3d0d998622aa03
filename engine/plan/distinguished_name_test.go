package plan

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"net/url"
	"testing"
)

func TestACertificatesNamesKeepTheirPartsAndOrder(t *testing.T) {
	part := func(value string, oid ...int) pkix.AttributeTypeAndValue {
		return pkix.AttributeTypeAndValue{Type: oid, Value: value}
	}
	dc := []int{0, 9, 2342, 19200300, 100, 1, 25}
	der, err := asn1.Marshal(pkix.RDNSequence{
		{part("test", dc...)}, {part("corp", dc...)}, {part("Users", 2, 5, 4, 3)}, {part("x", 1, 2, 3)}, {part(" Müller, A+B\n", 2, 5, 4, 3)},
	})
	if err != nil {
		t.Fatal(err)
	}
	c := NewCertificate(&x509.Certificate{
		RawSubject: der, SerialNumber: big.NewInt(1), DNSNames: []string{"a.test", "b.test"},
		URIs: []*url.URL{{Scheme: "spiffe", Host: "corp.test", Path: "/a,b"}},
	})
	for word, want := range map[string]string{
		"subject":   `CN=\ Müller\, A\+B\0A,1.2.3=#130178,CN=Users,DC=corp,DC=test`,
		"dns_names": "a.test,b.test", "uris": "spiffe://corp.test/a%2Cb", "emails": "",
	} {
		if got := string(c.Value(word)); got != want {
			t.Errorf("%s: got %s, want %s", word, got, want)
		}
	}
}

func TestTheSerialNumberZeroIsNotEmpty(t *testing.T) {
	if got := NewCertificate(&x509.Certificate{SerialNumber: new(big.Int)}).Value("serial"); string(got) != "00" {
		t.Errorf("got %q", got)
	}
}
