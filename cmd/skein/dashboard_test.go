package main

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
)

func TestDashboardOnAllAddressesCanBeRepeated(t *testing.T) {
	enterFiles(t)
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		w.change("nodes lb1")
		w.cluster.Nodes["lb1"].Set(func(n *apitest.World) {
			n.Edit = func(r *document.NodeReport) { r.Page = "https://127.0.0.1:7943/" }
		})
		for admin, want := range map[string]string{"0.0.0.0:7943": "#login=", "127.0.0.1:7943": "already at"} {
			mustWrite(t, "own.hcl", ownNodeText+"admin = \""+admin+"\"\n")
			if got := w.run("skein dashboard --config own.hcl --listen 0.0.0.0:7943"); !strings.Contains(got, want) {
				t.Errorf("with admin = %q: %s", admin, got)
			}
		}
	})
}
