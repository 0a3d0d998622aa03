package acme

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

// inPlace answers all requests of the default transport, which the providers use.
type inPlace http.HandlerFunc

func (f inPlace) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	f(w, r)
	return w.Result(), nil
}

func (f inPlace) provider(t *testing.T, c config.DNS) provider {
	before := http.DefaultTransport
	http.DefaultTransport = f
	t.Cleanup(func() { http.DefaultTransport = before })
	p, err := providerOf(&c, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

var twoTexts = record{"shop.test.", "_acme-challenge.shop.test.", []string{"a", "b"}}

// Gandi returns texts in quotes, and refuses a short TTL.
func TestBothTextsComeAndGoAtGandi(t *testing.T) {
	var set struct {
		TTL    int      `json:"rrset_ttl"`
		Values []string `json:"rrset_values"`
	}
	p := inPlace(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !strings.HasSuffix(r.URL.Path, "/_acme-challenge/TXT"):
			fmt.Fprint(w, `{"domain_records_href": "https://gandi.test/records"}`)
		case r.Method == http.MethodPut:
			json.NewDecoder(r.Body).Decode(&set)
			for i, v := range set.Values {
				set.Values[i] = strconv.Quote(strings.Trim(v, `"`))
			}
			w.WriteHeader(http.StatusCreated)
		case r.Method == http.MethodDelete:
			set.Values = nil
			w.WriteHeader(http.StatusNoContent)
		case set.Values == nil:
			http.Error(w, `{"code": 404}`, http.StatusNotFound)
		default:
			json.NewEncoder(w).Encode(set)
		}
	}).provider(t, config.DNS{Provider: "gandi"})
	if err := p.add(t.Context(), twoTexts); err != nil || len(set.Values) != 2 || set.TTL < 300 {
		t.Errorf("after add: %+v, %v", set, err)
	}
	if err := p.remove(t.Context(), twoTexts); err != nil || set.Values != nil {
		t.Errorf("after remove: %+v, %v", set, err)
	}
}

func TestPorkbunGetsItsKeysAndErrorsHaveNone(t *testing.T) {
	conf := config.DNS{Provider: "porkbun", Token: "pk1_x", Key: "sk1_y"}
	p := inPlace(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		io.Copy(w, r.Body)
	}).provider(t, conf)
	err := p.add(t.Context(), twoTexts)
	if err == nil || !strings.Contains(err.Error(), `"apikey":"pk1_x","secretapikey":"sk1_y"`) {
		t.Fatalf("the echo of the request is %v", err)
	}
	if text := withoutSecrets(err, &conf).Error(); strings.Contains(text, "k1_") {
		t.Errorf("a key is in %s", text)
	}
}
