package nginx

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

// Random lists of `allow` and `deny` are made of few addresses, so that their lines overlap. For
// each client, the conditions must name the first line that matches, as nginx does.
func TestTheFirstMatchingAccessLineDecides(t *testing.T) {
	var clients []netip.Addr
	for n := range 17 {
		clients = append(clients, netip.MustParseAddr(fmt.Sprint("192.0.2.", n)), netip.MustParseAddr(fmt.Sprintf("2001:db8::%x", n)))
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		block := randomAccessLines(random, clients)
		for _, name := range []string{"allow", "deny"} {
			var conditions []draft.Cond
			decided(block, name, func(_ verdict, c draft.Cond) { conditions = append(conditions, c) })
			all := draft.Or(conditions...)
			for _, client := range clients {
				first := slices.IndexFunc(block.inner, func(d directive) bool { return d.arg(1) == "all" || contains(d.arg(1), client) })
				want := first >= 0 && block.inner[first].name() == name
				if got := holdsFor(t, all, client); got != want {
					t.Fatalf("%s for %v: got %v, want %v\nlines: %v\ncondition: %v", name, client, got, want, block.inner, all)
				}
			}
		}
	}
}

func randomAccessLines(random *rand.Rand, addresses []netip.Addr) (block directive) {
	for range 1 + random.IntN(12) {
		address := addresses[random.IntN(len(addresses))]
		network := address.String()
		switch kind := random.IntN(20); {
		case kind == 0:
			network = "all"
		case kind == 1:
			network = netip.PrefixFrom(address, 0).Masked().String()
		case kind < 14: // nginx accepts host bits in a network.
			network = netip.PrefixFrom(address, address.BitLen()-random.IntN(5)).String()
		}
		block.inner = append(block.inner, directive{words: []string{[]string{"allow", "deny"}[random.IntN(2)], network}})
	}
	return block
}

func contains(network string, client netip.Addr) bool {
	return network == client.String() || strings.Contains(network, "/") && netip.MustParsePrefix(network).Contains(client)
}

var (
	networkTest = regexp.MustCompile(`in_cidr\([^)]*\)`)
	quotedText  = regexp.MustCompile(`"([^"]*)"`)
)

// holdsFor evaluates a condition that tests only the client's address. Its operators are Go's.
func holdsFor(t *testing.T, c draft.Cond, client netip.Addr) bool {
	if c.IsAlways() || c.IsNever() {
		return c.IsAlways()
	}
	expression := networkTest.ReplaceAllStringFunc(c.String(), func(test string) string {
		networks := quotedText.FindAllStringSubmatch(test, -1)
		return fmt.Sprint(slices.ContainsFunc(networks, func(m []string) bool { return contains(m[1], client) }))
	})
	result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, expression)
	if err != nil {
		t.Fatalf("evaluate %s: %v", expression, err)
	}
	return constant.BoolVal(result.Value)
}
