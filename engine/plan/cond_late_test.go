package plan

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// ended is a request with its response, in the simplest terms.
type ended struct {
	variable.Source
	method, path, kind string // An empty kind is an absent header.
	status             int    // 0: there was no response.
	totalMs            float64
}

func (e ended) Value(k variable.Key) []byte {
	switch {
	case k == variable.TotalMs:
		return fmt.Appendf(nil, "%.3f", e.totalMs)
	case e.status == 0:
		return nil
	}
	return fmt.Append(nil, e.status)
}

func (e ended) ResponseHeader(string) []byte { return append([]byte(nil), e.kind...) }

// randomLateCond returns the text of a condition, and whether it holds for e.
func randomLateCond(r *rand.Rand, depth int, e ended) (string, bool) {
	if depth > 0 && r.IntN(4) > 0 {
		a, x := randomLateCond(r, depth-1, e)
		b, y := randomLateCond(r, depth-1, e)
		i := r.IntN(3)
		return []string{"!(" + a + ")", "(" + a + " && " + b + ")", "(" + a + " || " + b + ")"}[i], []bool{!x, x && y, x || y}[i]
	}
	leaves := []struct {
		text  string
		holds bool
	}{
		{`method == "POST"`, e.method == "POST"}, {`path != "/a"`, e.path != "/a"}, {`starts_with(path, "/b")`, e.path == "/b"},
		{`status == 404`, e.status == 404}, {`one_of(status, [200, 500])`, e.status == 200 || e.status == 500},
		{`status >= 404`, e.status >= 404}, {`404 < status`, e.status > 404}, {`status < 404`, e.status == 200},
		{`total_ms <= 1.5`, e.totalMs <= 1.5}, {`1 >= total_ms`, e.totalMs <= 1}, {`port > 79`, true},
		{`present(response_header["k"])`, e.kind != ""}, {`lower(response_header["k"]) == "x"`, strings.EqualFold(e.kind, "x")},
		{`response_header["k"] > 5`, e.kind == "10"},
	}
	leaf := leaves[r.IntN(len(leaves))]
	return leaf.text, leaf.holds
}

func TestLateConditionsAgreeWithAPlainEvaluator(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		e := ended{
			method: []string{"GET", "POST"}[r.IntN(2)], path: []string{"/a", "/b"}[r.IntN(2)], kind: []string{"", "x", "X", "10"}[r.IntN(4)],
			status: []int{0, 200, 404, 500}[r.IntN(4)], totalMs: float64(r.IntN(5)) / 2,
		}
		text, want := randomLateCond(r, 4, e)
		c, found := config.Parse("edge.hcl", []byte("log {\nto = \"stdout\"\nwhen = "+text+"\n}"))
		if c == nil {
			t.Fatal(text, found)
		}
		var v Values
		when, err := v.addCond(&Plan{}, c.Log.When)
		if err != nil {
			t.Fatal(text, err)
		}
		var q h1.Request
		q.Parse(fmt.Appendf(nil, "%s /x/..%s HTTP/1.1\r\nHost: h\r\n\r\n", e.method, e.path), h1.Limits{})
		note := v.Note(nil, &q, &Asked{Client: netip.IPv6Loopback()}, &Scratch{Port: 80})
		if got := when.isTrue(note, e); got != want {
			t.Fatalf("%s is %v for %+v", text, got, e)
		}
	}
}
