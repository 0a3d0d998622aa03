package parse_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestCertificatesThatLetsEncryptCannotIssueAreReported(t *testing.T) {
	hosts := func(n int) string {
		names := make([]string, n)
		for i := range names {
			names[i] = fmt.Sprintf("s%d.example.com", i)
		}
		return strings.Join(names, ",")
	}
	const webhook = `dns "webhook" { url = "http://127.0.0.1:8053/" }`
	for _, c := range []struct{ acme, names, backend, want string }{
		{names: hosts(26)},
		{acme: `profile = "tlsserver"`, names: hosts(25)},
		{acme: `profile = "tlsserver"`, names: hosts(26), want: "permits 25 names"},
		{acme: `profile = "shortlived"`, names: "192.0.2.10"},
		{acme: `directory = "https://ca.example.net/directory"`, names: "192.0.2.10"},
		{names: "192.0.2.10", want: "only in the profile"},
		{acme: `contact = "ops@Example.org"`, names: hosts(1), want: "refuses a contact at example.org"},
		{acme: `contact = "ops@shop.example.com"`, names: hosts(1)},
		{acme: "contact = \"ops@example.com\"\ndirectory = \"https://ca.example.net/\"", names: hosts(1)},
		{acme: webhook, names: "*.example.com,www.example.com", want: "both www.example.com and *.example.com"},
		{acme: webhook, names: "*.example.com,example.com,a.b.example.com"},
		{names: hosts(1), backend: `tls { certificate = "acme:s0.example.com" }`, want: "cannot be the name of a certificate"},
	} {
		_, found := config.ParseFile("edge.hcl", fmt.Appendf(nil, `acme {
%s
}
frontend "shop" {
  bind         = "127.0.0.1"
  https        = 443
  certificates = "acme:%s"
  backend      = "shop"
}
backend "shop" {
  %s
  server "s1" { address = "198.51.100.21:8080" }
}
`, c.acme, c.names, c.backend))
		if got := fmt.Sprintf("%+v", []config.Diagnostic(found)); (len(found) == 0) != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
