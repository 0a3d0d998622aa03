package growth

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// construct is a line of an example file, with the block or section that it begins.
type construct struct {
	language string
	name     string
	lines    []string // of the whole file
	from, to int
	beside   map[string]string // The file names these files.
}

// examples returns the files that the other tests have for each language.
func examples(t testing.TB) (all []construct) {
	read := func(pattern string, each func(text string)) {
		names, _ := filepath.Glob(pattern)
		if len(names) == 0 {
			t.Fatalf("no file matches %s", pattern)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			each(string(text))
		}
	}
	read("../../config/internal/parse/testdata/good/*.hcl", func(text string) {
		all = append(all, construct{language: "skein", lines: strings.Split(text, "\n")})
	})
	languages := map[string]string{"haproxy.cfg": "haproxy", "nginx.conf": "nginx", "keepalived.conf": "keepalived"}
	read("../importer/testdata/*.txt", func(text string) {
		beside := map[string]string{}
		for part := range strings.SplitSeq("\n"+text, "\n==== ") {
			title, body, _ := strings.Cut(part, "\n")
			if name, is := strings.CutPrefix(title, "beside "); is {
				beside[name] = body
			} else if language := languages[title]; language != "" {
				all = append(all, construct{language: language, lines: strings.Split(body, "\n"), beside: beside})
			}
		}
	})
	return all
}

// constructs returns each construct once, from the shortest example that has it.
func constructs(t testing.TB) (all []construct) {
	files := examples(t)
	slices.SortStableFunc(files, func(a, b construct) int { return len(a.lines) - len(b.lines) })
	seen := map[string]bool{}
	for _, c := range files {
		for i, line := range c.lines {
			words := strings.Fields(line)
			if len(words) == 0 || !keyword.MatchString(words[0]) {
				continue
			}
			c.name = c.language + "/" + words[0]
			if c.language == "haproxy" && len(words) > 1 && hasSubcommand.MatchString(words[0]) {
				c.name += "_" + keyword.FindString(strings.Split(words[1], "(")[0])
			}
			if !seen[c.name] {
				seen[c.name], c.from, c.to = true, i, c.end(i)
				all = append(all, c)
			}
		}
	}
	return all
}

var (
	keyword       = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9_-]*$`)
	hasSubcommand = regexp.MustCompile(`^(option|stats|stick|timeout|redirect|(http|tcp)-[a-z-]+)$`)
	address       = regexp.MustCompile(`\d+\.\d+\.\d+\.\d+`)
	lastName      = regexp.MustCompile(`^(.*[a-zA-Z0-9/])(.*)$`)
)

// end returns the line after the construct that begins in line i.
func (c construct) end(i int) int {
	indented := func(line string) bool { return strings.HasPrefix(line, " ") || strings.HasPrefix(line, "\t") }
	depth := 0
	for n, line := range c.lines[i:] {
		if c.language == "haproxy" {
			if n > 0 && (indented(c.lines[i]) || !indented(line)) {
				return i + n
			}
		} else if depth += strings.Count(line, "{") - strings.Count(line, "}"); depth <= 0 {
			return i + n + 1
		}
	}
	return len(c.lines)
}

// with returns the file with text in the place of the construct.
func (c construct) with(text string) string {
	return strings.Join(slices.Concat(c.lines[:c.from], []string{text}, c.lines[c.to:]), "\n")
}

// varied returns a word that differs for each i.
func varied(word string, i int) string {
	if address.MatchString(word) {
		return address.ReplaceAllString(word, fmt.Sprintf("198.18.%d.%d", i/120, 1+2*(i%120)))
	}
	return lastName.ReplaceAllString(word, fmt.Sprintf("${1}%d${2}", i))
}

// argument draws one of the words behind the keyword, or returns 0 if there is none.
func argument(words []string, seed uint64) int {
	var all []int
	for i, word := range words {
		if i > 0 && lastName.MatchString(word) {
			all = append(all, i)
		}
	}
	if all == nil {
		return 0
	}
	return all[rand.New(rand.NewPCG(seed, uint64(len(words)))).IntN(len(all))]
}

// repeated returns the file with n more copies of the construct, which differ in one word.
func (c construct) repeated(seed uint64, n int) string {
	words := strings.Split(c.lines[c.from], " ")
	indent := slices.IndexFunc(words, func(word string) bool { return word != "" })
	at := indent + argument(words[indent:], seed)
	copies := slices.Clone(c.lines[c.from:c.to])
	for i := range n {
		first := slices.Clone(words)
		if at > indent {
			first[at] = varied(words[at], i)
		}
		copies = append(append(copies, strings.Join(first, " ")), c.lines[c.from+1:c.to]...)
	}
	return c.with(strings.Join(copies, "\n"))
}

// changed returns the file in which change has replaced one word of the construct's first line.
func (c construct) changed(seed uint64, change func(word string) string) string {
	line := strings.TrimLeft(c.lines[c.from], " \t")
	words := strings.Split(line, " ")
	if at := argument(words, seed); at > 0 {
		word, end := strings.CutSuffix(words[at], ";")
		if words[at] = change(word); end {
			words[at] += ";"
		}
	}
	first := strings.TrimSuffix(c.lines[c.from], line) + strings.Join(words, " ")
	return c.with(strings.Join(append([]string{first}, c.lines[c.from+1:c.to]...), "\n"))
}

// listed returns the file in which one word of the construct has become a list of n.
func (c construct) listed(seed uint64, n int) string {
	return c.changed(seed, func(word string) string {
		inner := word
		if c.language == "skein" {
			inner = strings.Trim(word, "[],")
		}
		all := []string{inner}
		for i := range n {
			all = append(all, varied(inner, i))
		}
		if c.language != "skein" {
			return strings.Join(all, " ")
		} else if inner != word {
			return strings.Replace(word, inner, strings.Join(all, ", "), 1)
		}
		return "[" + strings.Join(all, ", ") + "]"
	})
}
