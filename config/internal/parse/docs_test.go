package parse_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config/internal/nodehcl"
	"github.com/skeinlb/skein/config/internal/parse"
)

// referencePages are the handwritten pages that describe settings.
func referencePages(t *testing.T) []string {
	const dir = "../../../docs/reference/"
	pages := glob(t, dir+"config*.md", 5)
	for _, name := range strings.Fields(`sites values authentication certificates acme content php-and-files
		http2 discovery logging notifications checked-changes haproxy-tools`) {
		pages = append(pages, dir+name+".md")
	}
	return pages
}

// Every word that the parser asks for is in the reference, and so is every word of the conditions.
func TestReferenceHasEveryWord(t *testing.T) {
	var doc []byte
	for _, page := range referencePages(t) {
		doc = append(doc, "\n"+readCase(t, page)...)
	}
	words := append(append([]string{"vip", "frontend", "backend", "defaults", "log", "cluster"}, parse.CondFields...), parse.CondFunctions...)
	for _, path := range []string{"testdata/good/everything.hcl", "testdata/good/defaults.hcl", "testdata/good/sites.hcl"} {
		p := newWordsParser(path, []byte(readCase(t, path)))
		p.Run()
		for _, kind := range p.Words {
			words = append(words, kind...)
		}
	}
	p := newWordsParser("node.hcl", []byte("hook \"h\" {}\ncheck \"c\" {}\nnotify \"n\" {}\n"))
	nodehcl.Read(p.Source)
	for _, kind := range p.Words {
		words = append(words, kind...)
	}
	if len(words) < 60 {
		t.Fatalf("only %d words", len(words))
	}
	for _, w := range words {
		if !regexp.MustCompile("`(check \"|sticky \"|## )?"+regexp.QuoteMeta(w)+"(\\(|\\[|`)").Match(doc) && !strings.Contains(string(doc), "# "+w+"\n") {
			t.Errorf("the reference does not explain %q", w)
		}
	}
}

// test/docs parses each of these examples.
func TestEachTableOfSettingsFollowsAnExample(t *testing.T) {
	for _, page := range referencePages(t) {
		for section := range strings.SplitSeq(readCase(t, page), "\n##") {
			before, _, hasSettings := strings.Cut(section, "\n| Setting")
			if hasSettings && !strings.Contains(before, "```hcl") {
				t.Errorf("%s: %.30q has no example", page, section)
			}
		}
	}
}

// newWordsParser returns a parser that notes the words which each kind of block takes.
func newWordsParser(file string, src []byte) *parse.Parser {
	p := parse.NewParser(file, src)
	p.Words = map[string][]string{}
	return p
}
