package admission_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// A path with capitals is tried in lower case too, but only against what it has not matched.
func BenchmarkDecideBesideGuardedRoutes(b *testing.B) {
	for _, n := range []int{4, 100} {
		var routes strings.Builder
		for i := range n {
			fmt.Fprintf(&routes, "route \"/closed%d/*\" {\nrespond { status = 403 }\n}\n", i)
		}
		f := siteWith(b, "", routes.String(), nil)
		for name, path := range map[string]string{"lower": "/shop/orders/17/items", "capitals": "/shop/Orders/17/Items"} {
			b.Run(fmt.Sprint(n, " routes, ", name), func(b *testing.B) {
				var q h1.Request
				var v admission.Verdict
				q.Parse(head("GET "+path), h1.Limits{})
				for b.Loop() {
					admission.Decide(f, stranger, &q, &v)
				}
			})
		}
	}
}
