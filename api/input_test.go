package api_test

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
)

func TestASecretThatIsNoTextIsRefused(t *testing.T) {
	_, err := apitest.New(t, "lb1").Client(t, "lb1").SetSecret(t.Context(), "key", document.SecretRequest{Value: "p\xe4ss"})
	if err == nil || !strings.Contains(err.Error(), "not UTF-8") {
		t.Errorf("got %v", err)
	}
}

func TestAnObjectMayHaveTheNameOfARoute(t *testing.T) {
	var o client.Outcome
	_, err := apitest.New(t, "lb1").Client(t, "lb1").SetSecret(client.WithOutcome(t.Context(), &o), "export", document.SecretRequest{Value: "x"})
	if err != nil || !o.Changed {
		t.Errorf("got %+v, %v", o, err)
	}
}

func TestAnUnknownAlgorithmRemovesNoCertificate(t *testing.T) {
	_, err := apitest.New(t, "lb1").Client(t, "lb1").RemoveCertificate(t.Context(), "acme:a.example.com", "RSA")
	if err == nil || !strings.Contains(err.Error(), "unknown algorithm") {
		t.Errorf("got %v", err)
	}
}

func TestAServerAtASimilarSocketIsAnotherOne(t *testing.T) {
	c := apitest.New(t, "lb1")
	c.Must(t, setConfig(t, c, strings.Replace(smallSite, "192.0.2.1:80", "unix:/run/app/1.sock", 1)))
	for address, same := range map[string]bool{"unix:/run/app/1.sock": true, "unix:/run/app-1.sock": false} {
		if _, err := c.Client(t, "lb1").AddServer(t.Context(), "b", "s1", document.NewServer{Address: address}); (err == nil) != same {
			t.Errorf("%s: %v", address, err)
		}
	}
}
