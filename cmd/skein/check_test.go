package main

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
)

func TestCheckRecognisesANodeFile(t *testing.T) {
	t.Chdir(t.TempDir())
	w := &world{t: t}
	mustWrite(t, "edge.hcl", `site "http://a.test" { servers = "192.0.2.1:80" }`)
	mustWrite(t, "lb1.conf", ownNodeText)
	w.says("skein check lb1.conf", `is valid: node "lb1"`, "exit 0")
	mustWrite(t, "node.hcl", ownNodeText+"rolle = 1\n")
	w.says("skein check node.hcl", "has 1 error", "exit 1")
	w.says("skein check .", "node.hcl:4", "exit 1")
}

func TestCheckAndPlanReadTheHostsOwnFiles(t *testing.T) {
	enterFiles(t)
	dir, err := os.Getwd()
	if err == nil {
		err = os.Chmod("shop.key", 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	node := func(more string) {
		mustWrite(t, "own.hcl", strings.ReplaceAll(ownNodeText+"configuration = \"DIR/own-edge.hcl\"\n"+more, "DIR", dir))
	}
	const certificate = "certificate \"shop\" {\nchain = \"DIR/shop.pem\"\nkey = \"DIR/shop.key\"\n}\n"
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, nodeFile: "own.hcl"}
		w.says("skein check", "this host has no own.hcl")
		node("")
		w.says("skein check", "own.hcl:4", "exit 1")
		mustWrite(t, "own-edge.hcl", "site \"shop.example.com\" {\ncertificates = \"shop\"\nservers = \"192.0.2.1:80\"\n}\n")
		w.says("skein check", `files have no certificate "shop"`, "own-edge.hcl is valid", "exit 0")

		w.change("nodes lb1")
		w.says("skein check", "a reload would be refused", "exit 1")
		node(strings.Replace(certificate, "shop.pem", "weak.pem", 1))
		w.says("skein plan", "certificate shop: ", "exit 1")
		node(certificate)
		w.says("skein check", "exit 0")
		for _, line := range []string{"skein plan", "skein plan own-edge.hcl"} {
			w.says(line, "shop.example.com", "to apply it: skein reload", "exit 2")
		}
		if _, stored := w.cluster.Nodes["lb1"].View().Certificate("shop"); stored {
			t.Error("a plan has stored the certificate")
		}

		w.change("config edge.hcl")
		mustWrite(t, "own-edge.hcl", `site "http://a.test:81" { servers = "192.0.2.1:80" }`)
		w.says("skein check", "would take a service down", "exit 1")

		node(strings.Replace(certificate, "shop.pem", "weak.pem", 1))
		if named, own := w.run("skein plan own-edge.hcl"), w.run("skein plan"); named != own {
			t.Errorf("with the host's file:\n%swithout it:\n%s", named, own)
		}
	})
}
