package main

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/skeinlb/skein/api/apitest"
)

func TestApplyNamesTheNodeThatLacksTheScriptOfAProvider(t *testing.T) {
	t.Chdir(t.TempDir())
	mustWrite(t, "cloud.hcl", `vip "public" {
  address  = "203.0.113.10"
  announce = "provider"
  provider "script" { script = "cloud" }
}
`)
	for flags, want := range map[string]string{"": "lb2 does not have a usable script", " -o json": `"provider_error"`} {
		synctest.Test(t, func(t *testing.T) {
			w := &world{t: t}
			w.change("nodes lb2")
			w.cluster.Nodes["lb2"].Set(func(n *apitest.World) {
				n.AcceptsEmpty, n.ProviderError = true, errors.New("node.hcl has no script")
			})
			w.says("skein apply --yes cloud.hcl"+flags, want, "node.hcl has no script", "exit 2")
		})
	}
}
