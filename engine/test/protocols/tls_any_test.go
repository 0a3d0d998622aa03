package protocols_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

func TestAStarChoosesAmongTheCertificatesOfTheStore(t *testing.T) {
	t.Parallel()
	server := kit.ServeHTTP(t, mirror)
	r := kit.Start(t, engine.Options{Loops: 1}, func(port int) string {
		return fmt.Sprintf("frontend \"f\" {\n bind = \"127.0.0.1\"\n https = %d\n certificates = \"*\"\n backend = \"b\"\n}\n"+
			"backend \"b\" {\n server \"s\" { address = %q }\n}\n", port, server)
	})
	shown := func(host string) string {
		conn := tls.Client(r.Dial(), &tls.Config{InsecureSkipVerify: true, ServerName: host})
		if conn.Handshake() != nil {
			return "an alert"
		}
		return conn.ConnectionState().PeerCertificates[0].DNSNames[0]
	}
	if got := shown("shop.test"); got != "an alert" {
		t.Errorf("without certificates: got %s", got)
	}
	shop, blog, old := kit.Cert(t, "shop", "shop.test"), kit.Cert(t, "blog", "blog.test"), kit.Cert(t, "a-withdrawn", "old.test")
	shop.Unnamed, blog.Unnamed = true, true
	if err := r.Engine.SetCertificates([]*engine.Certificate{shop, blog, old}); err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]string{"shop.test": "shop.test", "blog.test": "blog.test", "old.test": "blog.test", "": "blog.test"} {
		if got := shown(host); got != want {
			t.Errorf("%q: got %s, want %s", host, got, want)
		}
	}
}

// A backend's client certificate has the site's name, and comes first by alphabet.
func TestAStarChoosesTheCertificateOfABackendLast(t *testing.T) {
	t.Parallel()
	server := kit.ServeHTTP(t, mirror)
	text := func(port int, tls string) string {
		return fmt.Sprintf("frontend \"f\" {\n bind = \"127.0.0.1\"\n https = %d\n certificates = \"*\"\n backend = \"b\"\n}\n"+
			"backend \"b\" {\n server \"s\" { address = %q }\n%s\n}\n", port, server, tls)
	}
	var port int
	r := kit.Start(t, engine.Options{Loops: 1}, func(p int) string { port = p; return text(p, "") })
	client, public := kit.Cert(t, "client", "www.shop.test"), kit.Cert(t, "public", "*.shop.test")
	client.Unnamed, public.Unnamed = true, true
	conf, _ := config.Parse("edge.hcl", []byte(text(port, `tls { certificate = "client" }`)))
	if err := errors.Join(r.Engine.SetCertificates([]*engine.Certificate{client, public}), r.Engine.Apply(conf)); err != nil {
		t.Fatal(err)
	}
	for _, host := range []string{"www.shop.test", ""} {
		conn := tls.Client(r.Dial(), &tls.Config{InsecureSkipVerify: true, ServerName: host})
		if err := conn.Handshake(); err != nil || !conn.ConnectionState().PeerCertificates[0].Equal(public.Chains[0].Leaf) {
			t.Errorf("%q does not get the public certificate: %v", host, err)
		}
	}
}
