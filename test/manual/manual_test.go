package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Every page of docs/ has its place, and each link of the site leads somewhere.
func TestTheManualIsWhole(t *testing.T) {
	dir := t.TempDir()
	if _, err := build("../..", dir); err != nil {
		t.Fatal(err)
	}
	pages, err := filepath.Glob("../../docs/*/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatal(pages, err)
	}
	for _, file := range pages {
		name := strings.TrimPrefix(file, "../../")
		if _, err := os.Stat(filepath.Join(dir, out(name))); err != nil {
			t.Errorf("%s is not listed in docs/README.md", name)
		}
	}
	for file, want := range map[string]string{
		"index.html":            `<img src="images/dashboard.png"`,
		"images/overview.svg":   "<svg",
		"handbook/install.html": `href="../reference/privileges.html`,
		"guides/php.html":       `href="../examples/php/edge.hcl"`,
		"examples/php/node.hcl": "members",
		"engine/DESIGN.html":    `href="../manual.css"`,
		"reference/api.html":    `<h3 id="status">Status</h3>`,
		"index.js":              `"page":"reference/config-frontend.html#proxy_protocol"`,
	} {
		b, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil || !strings.Contains(string(b), want) {
			t.Errorf("%s has no %s: %v", file, want, err)
		}
	}
}

// A page with a link that leads nowhere is named, with the link.
func TestALinkThatLeadsNowhereIsAnError(t *testing.T) {
	clone := t.TempDir()
	if err := os.CopyFS(filepath.Join(clone, "docs"), os.DirFS("../../docs")); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"engine", "vip", "cluster", "state", "internal", "admin", "importer", "node", "test/bench"} {
		if err := write(clone, dir+"/DESIGN.md", []byte("# "+dir+"\n")); err != nil {
			t.Fatal(err)
		}
	}
	for file, text := range map[string]string{"README.md": "# skein\n\n[there](docs/guides/php.md#nowhere) [not there](docs/gone.md)\n", "CONTRIBUTING.md": "# a\n", "CHANGELOG.md": "# b\n", "SECURITY.md": "# c\n"} {
		if err := write(clone, file, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	_, err := build(clone, t.TempDir())
	for _, want := range []string{`README.md: link to "docs/guides/php.md#nowhere": docs/guides/php.md has no such heading`, `README.md: link to "docs/gone.md", which is not there`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
