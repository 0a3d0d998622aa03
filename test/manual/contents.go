package main

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// chapter is a part of the table of contents.
type chapter struct {
	Title string
	Paths []string
}

// pageLink matches a link to a whole page. One to a heading is a cross-reference.
var pageLink = regexp.MustCompile(`\]\(([^)#]+\.md)\)`)

// readChapters takes the table of contents from docs/README.md: a chapter for each heading, with
// the pages that its section links to.
func readChapters(root string) ([]chapter, error) {
	text, err := os.ReadFile(filepath.Join(root, "docs/README.md"))
	if err != nil {
		return nil, err
	}
	var chapters []chapter
	for section := range strings.SplitSeq(string(text), "\n## ") {
		title, _, _ := strings.Cut(section, "\n")
		c := chapter{Title: strings.Trim(title, "# \r")}
		for _, link := range pageLink.FindAllStringSubmatch(section, -1) {
			c.Paths = append(c.Paths, path.Join("docs", link[1]))
		}
		if c.Title == "Reference" {
			c.Paths = append(c.Paths, apiPage)
		}
		chapters = append(chapters, c)
	}
	return chapters, nil
}
