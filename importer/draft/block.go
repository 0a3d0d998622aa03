package draft

import (
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Block is a block of the text that is written, and what stands in it, in order.
type Block struct {
	Place  Place // of the original; zero: that of the block around it
	Kind   string
	Name   string   // "": it has none
	Above  []string // comments, without their sign
	Remark string   // a comment at the end of its first line
	Items  []Item
	Bare   bool // it says something without anything in it

	// These are for the haproxy block.
	Original string // the name in HAProxy
	Disabled int    // It is the weight of a server that has 0 because it is disabled.
	mapped   *Map

	Only []string // A log is only for the frontends with these names in HAProxy; nil: for all.

	lists  []string // A list also has the networks of these.
	closed bool     // repair has made it respond with 503.

	// These are for WriteSites.
	route        *route   // A route was written from it.
	edits        Headers  // A block of headers was written from them.
	ofFiles      bool     // A rule was written from a FileRule.
	http         bool     // A frontend or backend is for HTTP.
	hosts        []string // of a route
	sites        []Site   // of a frontend
	certificates []string // of a frontend or a site
	frontends    []string // of a site
	same         string   // A site with this text is the same.
}

// Item is an attribute or a block within a block.
type Item struct {
	Above []string
	Word  string // of an attribute
	Value string // as the language writes it
	Block *Block
}

// Set adds an attribute.
func (b *Block) Set(word, value string, above ...string) {
	b.Items = append(b.Items, Item{Above: above, Word: word, Value: value})
}

// Replace is Set for an attribute of which only the last value counts.
func (b *Block) Replace(word, value string) {
	b.remove(word)
	b.Set(word, value)
}

// Number adds an attribute whose value the file has as text, unless it is no number.
func (b *Block) Number(word, value string) {
	if n, err := strconv.ParseUint(value, 10, 31); err == nil {
		b.Set(word, strconv.FormatUint(n, 10))
	}
}

// Add adds a block, unless there is none, or nothing in it.
func (b *Block) Add(inner *Block) {
	if inner != nil && (len(inner.Items) > 0 || inner.Name != "" || inner.Bare) {
		b.Items = append(b.Items, Item{Block: inner})
	}
}

// Has reports whether b has an attribute. nil has none.
func (b *Block) Has(word string) bool {
	return b != nil && slices.ContainsFunc(b.Items, func(i Item) bool { return i.Word == word })
}

// Text is b as it is written; nil is nothing.
func (b *Block) Text() string {
	var s strings.Builder
	if b != nil {
		b.write(&s, "")
	}
	return s.String()
}

func (b *Block) write(w *strings.Builder, indent string) {
	comment(w, indent, b.Above)
	w.WriteString(indent + b.Kind)
	if b.Name != "" {
		w.WriteString(" " + Quote(b.Name))
	}
	endLine := func(text string) {
		if b.Remark == "" {
			w.WriteString(text + "\n")
		} else {
			comment(w, text+" ", []string{b.Remark})
		}
	}
	if len(b.Items) == 0 {
		endLine(" {}")
		return
	}
	if i := b.Items[0]; len(b.Items) == 1 && i.Block == nil && len(i.Above) == 0 && !strings.Contains(i.Value, "\n") {
		endLine(" { " + i.Word + " = " + i.Value + " }")
		return
	}
	endLine(" {")
	for _, i := range b.Items {
		if i.Block != nil {
			i.Block.write(w, indent+"  ")
			continue
		}
		comment(w, indent+"  ", i.Above)
		if i.Word != "" {
			w.WriteString(indent + "  " + i.Word + " = " + i.Value + "\n")
		}
	}
	w.WriteString(indent + "}\n")
}

func comment(w *strings.Builder, indent string, lines []string) {
	for _, l := range lines {
		seen := strings.Map(func(r rune) rune {
			if unicode.IsControl(r) {
				return ' '
			}
			return r
		}, l)
		w.WriteString(strings.TrimRight(indent+"# "+seen, " ") + "\n")
	}
}
