package importer

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

func selfSigned(t *testing.T, lasts time.Duration, names ...string) (chain, key []byte) {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: "shop.test"}, DNSNames: names,
		NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: time.Now().Add(lasts),
	}
	chain, err := x509.CreateCertificate(rand.Reader, c, c, public, private)
	if err != nil {
		t.Fatal(err)
	}
	key, _ = x509.MarshalPKCS8PrivateKey(private)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: chain}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
}

// The originals start with certificates that would stop skein. The import must not pass those.
func TestACertificateThatSkeinRefusesIsADecision(t *testing.T) {
	disk := map[string][]byte{}
	disk["/good.crt"], disk["/good.key"] = selfSigned(t, time.Hour, "shop.test")
	disk["/old.crt"], disk["/old.key"] = selfSigned(t, -time.Hour, "shop.test")
	disk["/cn.crt"], disk["/cn.key"] = selfSigned(t, time.Hour)
	disk["/cn.pem"] = slices.Concat(disk["/cn.crt"], disk["/cn.key"])
	read := func(path string) ([]byte, error) {
		if disk[path] == nil {
			return nil, os.ErrPermission
		}
		return disk[path], nil
	}
	const (
		bind     = "listen a\nserver s 192.0.2.1:80\nbind :443 ssl crt "
		client   = "listen b\nbind :80\nserver s 192.0.2.1:443 ssl verify none crt /cn.pem\n"
		site     = "server {\nlisten 443 ssl;\nreturn 204;\nssl_certificate "
		upstream = "server {\nlisten 80;\nlocation / {\nproxy_pass https://192.0.2.1;\nproxy_ssl_certificate /cn.crt;\n"
	)
	for _, c := range []struct{ text, decision, task string }{
		{bind + "/good.crt", "", "good /good.crt /good.key\n"},
		{bind + "/hidden.pem", "", ""},
		{bind + "/cn.pem", "subjectAltName", ""},
		{bind + "/old.crt", "expired", ""},
		{client, "", "/cn.pem --client\n"},
		{client + bind + "/cn.pem", "has no name", ""},
		{site + "/good.crt;\nssl_certificate_key /old.key;\n}", "does not belong", ""},
		{site + "/good.crt;\nssl_certificate_key /hidden.key;\n}", "", ""},
		{site + "/cn.crt;\nssl_certificate_key /hidden.key;\n}", "has no name", ""},
		{upstream + "proxy_ssl_certificate_key /hidden.key;\n}\n}", "", "--client\n"},
	} {
		res, err := Import([]File{{"some.cfg", []byte(c.text)}}, Options{Read: read})
		if err != nil {
			t.Fatal(err)
		}
		if got := notesOf(res, draft.Decide); !strings.Contains(got, c.decision) || (got == "") != (c.decision == "") {
			t.Errorf("%s\ngot the decisions %q, want %q", c.text, got, c.decision)
		}
		if got := strings.Join(res.Tasks, "\n") + "\n"; !strings.Contains(got, c.task) {
			t.Errorf("%s\ngot the tasks %q, want %q", c.text, got, c.task)
		}
	}
}

func notesOf(res *Result, kind draft.Kind) (text string) {
	for _, n := range res.Notes {
		if n.Kind == kind {
			text += n.What + ": " + n.Why + "; " + n.Way + "\n"
		}
	}
	return text
}
