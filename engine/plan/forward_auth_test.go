package plan

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/config"
)

// HTTP/2 delivers the blanks around a value, and a server would trim them from the copied header.
func TestAServicesNameKeepsItsOuterBlanksOverHTTP2(t *testing.T) {
	service := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header()["X-User"] = []string{"admin ", "\tadmin", " ", "ann lee", ""}
	}))
	service.EnableHTTP2 = true
	service.StartTLS()
	defer service.Close()
	c := &config.Config{ForwardAuths: []*config.ForwardAuth{{Name: "sso", URL: service.URL, Timeout: time.Minute, CopyHeaders: []string{"X-User"}}}}
	f := compileForwardAuth(c, &Plan{})["sso"]
	f.client.DialTLSContext, f.client.TLSClientConfig = nil, service.Client().Transport.(*http.Transport).TLSClientConfig
	question, err := http.NewRequest(http.MethodGet, service.URL, nil)
	if err != nil {
		t.Fatal(err)
	}
	p, err := f.Ask(t.Context(), question)
	if err != nil {
		t.Fatal(err)
	}
	const want = "X-User: admin%20\r\nX-User: %09admin\r\nX-User: %20\r\nX-User: ann lee\r\nX-User: \r\n"
	if got := string(p.Lines); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
