package revisions_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
	"github.com/skeinlb/skein/internal/base/limits"
)

func siteWithVIPs(n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, "vip \"v%d\" { address = \"198.19.%d.%d/16\" }\n", i, 1+i/250, 1+i%250)
	}
	return text.String() + `
frontend "web" {
  vip     = "v0"
  http    = 80
  backend = "shop"
  request_headers { set = { X-Key = secret("key") } }
}
backend "shop" {
  server "s1" { address = "192.0.2.1:80" }
}
`
}

// A cluster that has stored too much can be changed, rolled back and restored, but it cannot grow.
func TestAClusterAboveALimitStaysUsable(t *testing.T) {
	const refusal = "the limit is 256"
	cluster := apitest.New(t, "lb1", "w1")
	s := api.New(cluster.Nodes["lb1"].Options())
	do := func(route, body string, want int, words string) string {
		t.Helper()
		code, answer := kit.Call(s, route, body)
		if code != want || !strings.Contains(answer, words) {
			t.Fatalf("%s: got %d %.300s, want %d with %q", route, code, answer, want, words)
		}
		return answer
	}
	current := func() *uint64 { return &cluster.Nodes["lb1"].View().Revision.Number }
	apply := func(file string, vips int) string {
		return kit.JSONOf(document.ApplyRequest{File: file, Text: siteWithVIPs(vips), BasedOn: current()})
	}
	stored := limits.VIPs + 40
	do("PUT /v1/secrets/key", `{"value":"one"}`, 200, "")
	cluster.Must(t, kit.SetConfig(t, cluster, siteWithVIPs(stored)))
	backup := do("GET /v1/backup", "", 200, "")

	do("PUT /v1/secrets/key", `{"value":"two"}`, 200, "")
	do("PUT /v1/servers/shop/s2", `{"address":"192.0.2.2:80"}`, 200, "")
	do("PUT /v1/config", apply("edge.hcl", stored+1), 422, refusal)
	do("PUT /v1/config", apply("edge.hcl", stored-10), 200, "committed")
	do("PUT /v1/config", apply("edge.hcl", stored-9), 422, refusal)
	do("PUT /v1/config", apply("edge.hcl", 1), 200, "committed")
	do("PUT /v1/config", apply("revision 1", stored-1), 422, refusal)
	do("PUT /v1/config", apply("revision 1", stored), 200, "committed")
	do("PUT /v1/config", apply("edge.hcl", 1), 200, "committed")
	do("POST /v1/restore", fmt.Sprintf(`{"backup":%s,"based_on":%d}`, backup, *current()), 200, "")
	if got := len(cluster.Nodes["lb1"].View().Config.VIPs); got != stored {
		t.Errorf("the restore has brought %d vips, want %d", got, stored)
	}
}
