package api

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// While a certificate is being ordered, the status names only the clients that are refused.
func TestStatusKnowsWhichNamesAnInterimCertificateServes(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name string
		left time.Duration
		want string
	}{
		{"*.example.com", time.Hour, "other certificates serve its names"},
		{"www.example.com", time.Hour, "clients of shop.example.com are refused"},
		{"*.example.com", -time.Hour, "clients that need it are refused"},
	} {
		s := &Status{AsOf: AsOf{At: now}, Certificates: []CertificateStatus{
			{Name: "acme:shop.example.com,www.example.com", UsedBy: []string{"web"}, Renewal: &RenewalStatus{}},
			{Name: "former", Chains: []ChainStatus{{Names: []string{c.name}, NotAfter: now.Add(c.left)}}},
		}}
		if s.judgeCertificates(); !strings.Contains(fmt.Sprint(s.Reasons), c.want) {
			t.Errorf("beside %s: got %v, want %q", c.name, s.Reasons, c.want)
		}
	}
}
