package decision_test

import (
	"fmt"
	"testing"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/config"
)

// decide returns the decision of a configuration on a GET of url.
func decide(t *testing.T, text, url string) *decision.Decision {
	t.Helper()
	conf, found := config.Parse("edge.hcl", []byte(text))
	if conf == nil {
		t.Fatal(found)
	}
	r, bad := decision.NewRequest(url, "GET", decision.DefaultClient, "", nil)
	if bad != nil {
		t.Fatal(bad)
	}
	d, err := decision.Of(conf, r)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestValuesInTheTextsOfABackend(t *testing.T) {
	const text = `
frontend "f" {
  bind = "127.0.0.1"
  http = 80
  route "closed" {
    path = "/admin/*"
    respond { status = 403 }
  }
  backend = "site"
}
backend "site" {
  files {
    root      = "/srv/www"
    try_files = ["/${query["d"]}${path}"]
    otherwise = "php"
  }
}
backend "php" {
  fastcgi {
    root   = "/srv/www"
    params = { X = "${query["x"]}" }
  }
  server "s" { address = "127.0.0.1:9000" }
}`
	if got, want := fmt.Sprint(decide(t, text, "http://x/a?d=admin").Files), "[{/admin/a closed 403 }]"; got != want {
		t.Errorf("got the files %s, want %s", got, want)
	}
	if got := decide(t, text, "http://x/a?x=%0A").Status; got != 400 {
		t.Errorf("a line end in a parameter gets %d, want 400", got)
	}
}
