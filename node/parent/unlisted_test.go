package parent

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestUnlistedNamesWhatTheParentWouldRefuse(t *testing.T) {
	c, found := config.ParseFile("edge.hcl", []byte(`
log "b" { to = "/var/log/web/b.log" }
log "a" { to = "/var/log/web/a.log" }
log "own" { to = "/var/log/skein/access.log" }
log "stream" { to = "/dev/stdout" }
site "http://a.test" {
  files { root = "/srv/www" }
  page {
    status = 404
    file   = "/srv/pages/404.html"
  }
  page {
    status = 503
    file   = "/etc/skein/503.html"
  }
}
`))
	if found.HasErrors() {
		t.Fatal(found)
	}
	read, write := Unlisted(c)
	if !slices.Equal(read, []string{"/srv/pages/404.html"}) || !slices.Equal(write, []string{"/var/log/web/a.log", "/var/log/web/b.log"}) {
		t.Errorf("got %v to read and %v to write, want one page and two logs", read, write)
	}
}
