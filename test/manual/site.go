package main

import (
	"bytes"
	"errors"
	"fmt"
	"html/template"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer/html"
	"github.com/yuin/goldmark/v2/text"
)

// site is all pages, with what they need beside them.
type site struct {
	chapters []chapter
	pages    []*page
	byPath   map[string]*page
	files    map[string]bool // pictures and examples, by their path in the clone
}

// Chapters are the table of contents.
func (s *site) Chapters() (all []struct {
	Title string
	Pages []*page
}) {
	for _, c := range s.chapters {
		part := struct {
			Title string
			Pages []*page
		}{Title: c.Title}
		for _, file := range c.Paths {
			part.Pages = append(part.Pages, s.byPath[file])
		}
		all = append(all, part)
	}
	return all
}

// found is an entry of the search.
type found struct {
	Page  string `json:"page"`
	Title string `json:"title"`
	In    string `json:"in"`
	Text  string `json:"text"`
	Minor bool   `json:"minor,omitempty"` // It is for developers, and ranks lower.
}

func (s *site) index() (all []found) {
	for _, p := range s.pages {
		minor := p.Path == apiPage || slices.ContainsFunc(s.chapters, func(c chapter) bool {
			return c.Title == "Development" && slices.Contains(c.Paths, p.Path)
		})
		for _, h := range p.Heads {
			all = append(all, found{
				Page: p.Out() + "#" + h.ID, Title: h.Title, In: p.Title, Text: h.Text, Minor: minor,
			})
		}
	}
	return all
}

// read makes the pages of a clone.
func read(root string) (*site, error) {
	chapters, err := readChapters(root)
	if err != nil {
		return nil, err
	}
	s := &site{chapters: chapters, byPath: map[string]*page{}, files: map[string]bool{}}
	sources := map[string][]byte{}
	for _, c := range s.chapters {
		for _, file := range c.Paths {
			text, err := source(root, file)
			if err != nil {
				return nil, err
			}
			p := &page{Path: file}
			text = s.pictures(p, text)
			sources[file], s.byPath[file] = text, p
			s.pages = append(s.pages, p)
		}
	}
	var wrong []error
	trees := map[*page]ast.Node{}
	markdown := parser.New(parser.WithExtensions(extension.NewGFMParser()), parser.WithAutoHeadingID(), parser.WithIDGenerator(githubIDs{}))
	renderer := html.New(html.WithExtensions(extension.NewGFMHTMLRenderer()), html.WithUnsafe())
	for _, p := range s.pages { // headings first: links lead to them
		tree := markdown.Parse(sources[p.Path])
		trees[p] = tree
		p.Heads = headings(tree, sources[p.Path])
		if p.Title = strings.TrimSuffix(path.Base(p.Path), ".md"); len(p.Heads) > 0 {
			p.Title = p.Heads[0].Title
		}
	}
	for _, p := range s.pages {
		wrong = append(wrong, s.link(root, p, trees[p], sources[p.Path])...)
		var b bytes.Buffer
		if err := renderer.Render(&b, sources[p.Path], trees[p]); err != nil {
			return nil, err
		}
		p.Body = template.HTML(b.String()) // the pages are our own, and have pictures in HTML
	}
	return s, errors.Join(wrong...)
}

// source is the Markdown of a page, which stands in a file or is made.
func source(root, file string) ([]byte, error) {
	if file == apiPage {
		return apiReference()
	}
	return os.ReadFile(filepath.Join(root, filepath.FromSlash(file)))
}

var picture = regexp.MustCompile(`<img src="([^":]+)"`)

// pictures has those that a page shows by HTML lie where the site has them.
func (s *site) pictures(p *page, text []byte) []byte {
	return picture.ReplaceAllFunc(text, func(m []byte) []byte {
		file := path.Join(path.Dir(p.Path), string(picture.FindSubmatch(m)[1]))
		s.files[file] = true
		return fmt.Appendf(nil, `<img src="%s%s"`, up(p.Out()), strings.TrimPrefix(file, "docs/"))
	})
}

// link has the links of a page lead to pages of the site. What else there is in the clone is no part of it, and its name stays as text.
func (s *site) link(root string, p *page, tree ast.Node, source []byte) (wrong []error) {
	target := func(to string) (string, bool) {
		if strings.Contains(to, "://") || strings.HasPrefix(to, "mailto:") {
			return to, true
		}
		file, anchor, anchored := strings.Cut(to, "#")
		at := p
		if file != "" {
			full := path.Clean(path.Join(path.Dir(p.Path), file))
			if _, err := os.Stat(filepath.Join(root, filepath.FromSlash(full))); err != nil {
				wrong = append(wrong, fmt.Errorf("%s: link to %q, which is not there", p.Path, to))
				return "", false
			}
			if ext := path.Ext(full); ext == ".svg" || ext == ".png" || isExample(full) {
				s.files[full] = true
				return up(p.Out()) + strings.TrimPrefix(full, "docs/"), true
			}
			if at = s.byPath[full]; at == nil {
				return "", false
			}
		}
		if !anchored {
			return up(p.Out()) + at.Out(), true
		}
		for _, h := range at.Heads {
			if h.ID == anchor {
				return up(p.Out()) + at.Out() + "#" + anchor, true
			}
		}
		wrong = append(wrong, fmt.Errorf("%s: link to %q: %s has no such heading", p.Path, to, at.Path))
		return "", false
	}
	var bare []*ast.Link
	ast.Walk(tree, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.Link:
			if to, ok := target(n.Destination.Value(source)); ok {
				n.Destination = text.NewSingleLineValueFromString(to, text.IdentityDecoder)
			} else {
				bare = append(bare, n)
			}
		case *ast.Image:
			if to, ok := target(n.Destination.Value(source)); ok {
				n.Destination = text.NewSingleLineValueFromString(to, text.IdentityDecoder)
			}
		}
		return ast.WalkContinue, nil
	})
	for _, n := range bare {
		for c := n.FirstChild(); c != nil; c = n.FirstChild() {
			n.Parent().InsertBefore(n, c)
		}
		n.Parent().RemoveChild(n)
	}
	return wrong
}

func isExample(file string) bool {
	return strings.HasPrefix(file, "docs/examples/") && path.Ext(file) == ".hcl"
}

// headings are those of a page, each with the beginning of what follows it.
func headings(tree ast.Node, source []byte) (all []heading) {
	for n := tree.FirstChild(); n != nil; n = n.NextSibling() {
		h, ok := n.(*ast.Heading)
		if !ok {
			if len(all) > 0 {
				last := &all[len(all)-1]
				last.Text = strings.TrimSpace(last.Text + " " + words(n, source))
			}
			continue
		}
		id, _ := h.Attribute("id")
		all = append(all, heading{Level: h.Level, ID: id.Value(source), Title: words(h, source)})
	}
	return all
}

// words is the text below a node.
func words(n ast.Node, source []byte) string {
	var b strings.Builder
	ast.Walk(n, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.Text:
			b.WriteString(n.Value.Value(source))
			if n.SoftLineBreak() || n.HardLineBreak() {
				b.WriteByte(' ')
			}
		case *ast.CodeSpan:
			b.WriteString(n.Value.Value(source))
		case *ast.CodeBlock:
			b.Write(n.Value.Bytes(source))
		}
		if _, isBlock := n.(ast.BlockNode); isBlock {
			b.WriteByte(' ')
		}
		return ast.WalkContinue, nil
	})
	return strings.Join(strings.Fields(b.String()), " ")
}

// githubIDs names headings as GitHub does, so that the links of the pages lead to them. The parser
// numbers those that repeat.
type githubIDs struct{}

func (githubIDs) Generate(title []byte, _ ast.NodeKind) []byte {
	var b strings.Builder
	for _, r := range strings.ToLower(strings.TrimSpace(string(title))) {
		switch {
		case r == ' ':
			b.WriteByte('-')
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			b.WriteRune(r)
		}
	}
	return []byte(b.String())
}
