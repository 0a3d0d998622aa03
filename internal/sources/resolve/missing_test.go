package resolve

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/dnstest"
)

func TestOnlyANewNameThatIsDeniedIsMissing(t *testing.T) {
	t.Parallel()
	dns, other, silent := dnstest.Start(t), dnstest.Start(t), dnstest.Start(t)
	dns.Host("app.test", "127.0.0.1")
	dns.Fail("broken.test")
	silent.Silent(true)
	// The backends are named 0, 1 and so on.
	with := func(resolver *dnstest.Server, addresses ...string) *config.Config {
		text := fmt.Appendf(nil, "resolver { servers = %q }\n", resolver.Addr)
		for i, address := range addresses {
			text = fmt.Appendf(text, "backend \"%d\" {\nservers \"s\" { address = %q }\n}\n", i, address)
		}
		c, found := config.Parse("edge.hcl", text)
		if c == nil {
			t.Fatal(found)
		}
		return c
	}
	const good, typo = "app.test.:80", "apq.test.:80"
	for name, c := range map[string]struct {
		active, next *config.Config
		backend      string
	}{
		"a typo":             {with(dns, good), with(dns, typo), "0"},
		"no cluster":         {nil, with(dns, good, typo), "1"},
		"no SRV record":      {nil, with(dns, "_http._tcp.app.test."), "0"},
		"missing before":     {with(dns, typo), with(dns, typo), ""},
		"in another backend": {with(dns, typo, good), with(dns, typo, typo), "1"},
		"another resolver":   {with(dns, good), with(other, good), "0"},
		"a failing resolver": {nil, with(dns, "broken.test.:80"), ""},
		"a silent resolver":  {nil, with(silent, typo), ""},
	} {
		var want []string
		if c.backend != "" {
			want = []string{config.ServerObject(c.backend, "s")}
		}
		if got := Missing(t.Context(), c.active, c.next); !slices.Equal(slices.Sorted(maps.Keys(got)), want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
