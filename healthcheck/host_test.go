package healthcheck

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

func TestTheHostOfACheckIsItsNameInTLS(t *testing.T) {
	for want, settings := range map[string]config.BackendTLS{"shop.test": {ByHost: true}, "own.test": {Name: "own.test"}, "": {}} {
		if _, got := byName(&config.Server{}, &config.Check{Host: "shop.test:8443"}, &settings); got.Name != want {
			t.Errorf("%+v: the name is %q, want %q", settings, got.Name, want)
		}
	}
}

func TestARefusedHostGetsAHint(t *testing.T) {
	for status, want := range map[int]bool{400: true, 421: true, 404: false} {
		if _, err := judge(&h1.Response{Status: status}, strings.NewReader(""), config.Expect{}); strings.Contains(err.Error(), "set host") != want {
			t.Errorf("%d: %v", status, err)
		}
	}
}
