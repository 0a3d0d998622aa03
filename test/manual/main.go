// Command manual makes a small website of the pages in docs/ and of the API's description. It reads the files of a clone and needs no network, neither do the
// pages. The one rule: a link that leads nowhere is an error.
package main

import (
	"embed"
	"flag"
	"fmt"
	"html/template"
	"os"
	"path"
	"path/filepath"
	"strings"
)

//go:embed assets
var assets embed.FS

// page is one page of the site.
type page struct {
	Path  string // in the clone
	Title string
	Body  template.HTML
	Heads []heading
}

// heading is what the search finds.
type heading struct {
	Level           int
	ID, Title, Text string
}

// Out is where the page lies in the site.
func (p *page) Out() string { return out(p.Path) }

func out(file string) string {
	if file == "README.md" {
		return "index.html"
	}
	return strings.TrimSuffix(strings.TrimPrefix(file, "docs/"), ".md") + ".html"
}

func main() {
	from := flag.String("from", ".", "the clone whose pages are read")
	to := flag.String("to", "dist/manual", "the directory to write; what is in it already stays")
	flag.Parse()
	n, err := build(*from, *to)
	if err != nil {
		fmt.Fprintln(os.Stderr, "manual:", err)
		os.Exit(1)
	}
	fmt.Printf("manual: %s has %d pages; open %s in a browser\n", *to, n, filepath.Join(*to, "index.html"))
}

// build writes the site and returns how many pages it has.
func build(from, to string) (int, error) {
	s, err := read(from)
	if err != nil {
		return 0, err
	}
	frame, err := template.New("page.html").Funcs(template.FuncMap{"up": up}).ParseFS(assets, "assets/page.html")
	if err != nil {
		return 0, err
	}
	for _, p := range s.pages {
		var b strings.Builder
		if err := frame.Execute(&b, map[string]any{"Page": p, "Site": s, "Up": up(p.Out())}); err != nil {
			return 0, err
		}
		if err := write(to, p.Out(), []byte(b.String())); err != nil {
			return 0, err
		}
	}
	index, err := indexScript(s.index())
	if err != nil {
		return 0, err
	}
	if err := write(to, "index.js", index); err != nil {
		return 0, err
	}
	for _, name := range []string{"manual.css", "manual.js", "search.js"} {
		b, err := assets.ReadFile("assets/" + name)
		if err != nil {
			return 0, err
		}
		if err := write(to, name, b); err != nil {
			return 0, err
		}
	}
	for file := range s.files {
		b, err := os.ReadFile(filepath.Join(from, file))
		if err != nil {
			return 0, err
		}
		if err := write(to, strings.TrimPrefix(file, "docs/"), b); err != nil {
			return 0, err
		}
	}
	return len(s.pages), nil
}

// up leads from a page to the site's root.
func up(file string) string { return strings.Repeat("../", strings.Count(path.Clean(file), "/")) }

func write(dir, name string, b []byte) error {
	file := filepath.Join(dir, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, b, 0o644)
}
