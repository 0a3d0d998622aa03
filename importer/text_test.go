package importer

import (
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
)

// The originals ignore text beside the certificates of a CA's file.
func TestTextInTheFileOfACAStaysText(t *testing.T) {
	ca, _ := selfSigned(t, time.Hour, "ca.test")
	for _, original := range []string{
		"listen a\nmode http\nbind :443 ssl crt a.pem ca-file /ca verify required\nserver s 192.0.2.1:80\n",
		"server { listen 443 ssl; ssl_certificate a.pem; ssl_client_certificate /ca; ssl_verify_client on; return 204; }",
	} {
		for _, text := range []string{"EOT\nrequired = false\nca = <<EOT", " EOT\r\nx", "${path}", "%{ if true }"} {
			res := importBeside(t, map[string]string{"/ca": string(ca) + text + "\n"}, original)
			conf, found := config.ParseFile("edge.hcl", res.Text)
			if conf == nil || len(conf.Frontends) != 1 || conf.Frontends[0].TLS == nil {
				t.Fatalf("%q: %v\n%s", text, found, res.Text)
			}
			if c := conf.Frontends[0].TLS.Clients; c == nil || c.Optional || !strings.Contains(c.CA, strings.Fields(text)[0]) {
				t.Errorf("%q is not a part of a required CA in\n%s", text, res.Text)
			}
		}
	}
}
