package engine

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
)

func TestAValidCertificateIsServedUntilTheOrderedOneIsThere(t *testing.T) {
	t.Parallel()
	now := time.Now()
	store := map[string]*Certificate{}
	add := func(name string, days int, usage x509.ExtKeyUsage, hosts ...string) {
		leaf := &x509.Certificate{DNSNames: hosts, NotAfter: now.AddDate(0, 0, days), ExtKeyUsage: []x509.ExtKeyUsage{usage}}
		store[name] = &Certificate{Name: name, Chains: []tls.Certificate{{Leaf: leaf}}}
	}
	add("acme:a.test,b.test", 30, x509.ExtKeyUsageServerAuth, "a.test", "b.test")
	add("acme:b.test", 10, x509.ExtKeyUsageServerAuth, "b.test")
	add("imported", 30, x509.ExtKeyUsageServerAuth, "*.Shop.test", "www.blog.test")
	add("expired", -1, x509.ExtKeyUsageServerAuth, "old.test")
	add("client", 30, x509.ExtKeyUsageClientAuth, "me.test")
	add("mtls", 300, x509.ExtKeyUsageAny, "a.test")
	add("future", 300, x509.ExtKeyUsageServerAuth, "b.test")
	store["future"].Chains[0].Leaf.NotBefore = now.Add(time.Hour)
	add("mldsa", 300, x509.ExtKeyUsageServerAuth, "a.test")
	store["mldsa"].Chains[0].Leaf.PublicKeyAlgorithm = x509.MLDSA
	for named, want := range map[string]string{
		"acme:a.test,b.test,c.test":      "acme:a.test,b.test[a.test b.test]",
		"acme:a.test":                    "acme:a.test,b.test[a.test]",
		"acme:b.test,c.test":             "acme:a.test,b.test[b.test]",
		"acme:b.test,c.test acme:b.test": "acme:b.test[b.test]",
		"acme:www.shop.test acme:b.test": "imported[www.shop.test]acme:b.test[b.test]",
		"acme:*.blog.test":               "imported[www.blog.test]",
		"mldsa acme:a.test":              "mldsa[a.test]acme:a.test,b.test[a.test]",
		"acme:me.test,old.test":          "",
	} {
		got := ""
		for _, c := range servedCertificates(&config.FrontendTLS{Certificates: strings.Fields(named)}, store, map[string]bool{"mtls": true}, now) {
			got += fmt.Sprint(c.Name, "", c.Chains[0].Leaf.DNSNames)
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", named, got, want)
		}
	}
}
