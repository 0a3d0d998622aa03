package status

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

func TestCredentialsRaiseAnAlarmBeforeTheyEnd(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	token := func(id string, life, left time.Duration) *state.View {
		one := state.UserToken{ID: id, At: now.Add(left - life), Ends: now.Add(left)}
		return &state.View{Users: []state.User{{Name: "ci", Tokens: []state.UserToken{one}}}}
	}
	ca := func(left time.Duration) *state.View {
		public, key, _ := ed25519.GenerateKey(nil)
		c := &x509.Certificate{NotAfter: now.Add(left)}
		der, err := x509.CreateCertificate(rand.Reader, c, c, public, key)
		if err != nil {
			t.Fatal(err)
		}
		return &state.View{CA: state.CA{CertPEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})}}
	}
	for i, c := range []struct {
		view *state.View
		want string
	}{
		{token("a", 365*day, 31*day), ""},
		{token("a", 365*day, 29*day), "token a of user ci expires in 29 days, on 2026-06-30"},
		{token("cert-a", 20*day, 6*day), ""},
		{token("cert-a", 20*day, 4*day), "certificate cert-a of user ci expires in 4 days, on 2026-06-05"},
		{token("a", 20*day, -day), "token a of user ci expired on 2026-05-31"},
		{token("a", 20*day, -8*day), ""},
		{token("a", time.Hour, time.Minute), ""},
		{ca(400 * day), ""},
		{ca(10 * day), "the cluster's CA expires in 10 days, on 2026-06-11"},
	} {
		s := summary{Status: document.Status{AsOf: document.AsOf{At: now}}}
		s.judgeCredentials(c.view)
		var got []string
		for _, a := range s.Alarms {
			got = append(got, a.What)
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("case %d: alarms %q, want %q", i, got, c.want)
		}
	}
}
