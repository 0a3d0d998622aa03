package healthcheck

import (
	"bytes"
	"syscall"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
)

func TestAServerOfSeveralSitesIsProbedOnce(t *testing.T) {
	const server = "198.18.0.21:80"
	targets := func(hosts ...string) []Target {
		text := ""
		for _, host := range hosts {
			text += `site "http://` + host + `" { servers = "` + server + "\" }\n"
		}
		c, _ := config.Parse("test.hcl", []byte(text))
		return Targets(c)
	}
	run(t, targets("a", "b", "c"), func(t *testing.T, c *Checker, f *farm, _ *bytes.Buffer) {
		want := func(up bool, site string) {
			t.Helper()
			if v, known := c.Verdicts().Get().Lookup(Key{site, server}); !known || v.Up != up {
				t.Errorf("site %s: got %+v, want up = %v", site, v, up)
			}
		}
		f.set(server, syscall.ECONNREFUSED)
		time.Sleep(10 * time.Second)
		want(false, "c")
		c.Set(targets("b", "c", "d")) // The site under whose name it was probed goes.
		want(false, "d")
		f.set(server, nil)
		time.Sleep(10 * time.Second)
		want(true, "c")
		if n := len(f.seen(server)); n > 13 {
			t.Errorf("got %d probes in ten intervals", n)
		}
	})
}
