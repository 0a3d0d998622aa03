package probe

import (
	"net/netip"
	"strings"
	"testing"
)

// table reads routes such as "10.0.0.0/8>192.0.2.1". One that ends in "!" is a daemon's.
func table(text string) (all []route) {
	for word := range strings.FieldsSeq(text) {
		word, learned := strings.CutSuffix(word, "!")
		to, via, _ := strings.Cut(word, ">")
		gateway, _ := netip.ParseAddr(via)
		all = append(all, route{netip.MustParsePrefix(to), gateway, !learned})
	}
	return all
}

func TestRoutesThatAStandbyLacks(t *testing.T) {
	const usual, office = "192.0.2.0/24 0.0.0.0/0>192.0.2.1 ", "10.1.0.0/16>192.0.2.2"
	for name, c := range map[string]struct {
		own, holder string
		missing     int
	}{
		"no default route":             {"192.0.2.0/24", usual, 1},
		"only one of the other family": {"::/0>fe80::1", usual, 1},
		"another gateway":              {"0.0.0.0/0>198.51.100.1", usual, 0},
		"a route added by hand":        {usual, usual + office, 1},
		"a wider one":                  {usual + "10.0.0.0/8>192.0.2.3", usual + office, 0},
		"a narrower one":               {usual + "10.1.0.0/24>192.0.2.2", usual + office, 1},
		"its own network":              {usual + "10.1.0.0/16", usual + office, 0},
		"a daemon's":                   {usual, usual + office + "!", 0},
		"a bridge of containers":       {usual, usual + "172.17.0.0/16", 0},
		"one that adds nothing":        {"0.0.0.0/0>198.51.100.1", usual + "10.1.0.0/16>192.0.2.1", 0},
	} {
		if got := missingRoutes(table(c.own), table(c.holder)); len(got) != c.missing {
			t.Errorf("%s: got %v, want %d", name, got, c.missing)
		}
	}
}
