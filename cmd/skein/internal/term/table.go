package term

import (
	"fmt"
	"io"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// Tone is what a colour underlines. Every cell says the same in words.
type Tone uint8

const (
	Plain Tone = iota
	Good
	Warn
	Bad
	Dim
	Strong
)

var toneCodes = [...]string{Good: "32", Warn: "33", Bad: "31;1", Dim: "2", Strong: "1"}

// Painter colours text, or leaves it alone when false.
type Painter bool

// Paint returns s in the colour of a tone.
func (p Painter) Paint(t Tone, s string) string {
	if !p || t == Plain || s == "" {
		return s
	}
	return "\x1b[" + toneCodes[t] + "m" + s + "\x1b[0m"
}

// Cell is one field of a table.
type Cell struct {
	Text string
	Tone Tone
}

// Toned returns a coloured cell.
func Toned(t Tone, s string) Cell { return Cell{Text: s, Tone: t} }

// Table draws aligned columns. The last column is wrapped when a terminal is too narrow, never cut;
// the zero width is unlimited.
type Table struct {
	head  []string
	rows  []line
	Spare []string // A narrow terminal loses these columns first, in this order.
}

// line is a row, or a note below one: text of its own, indented, that spans all columns.
type line struct {
	cells []Cell
	note  bool
}

// NewTable returns an empty table with these column heads.
func NewTable(head ...string) *Table { return &Table{head: head} }

// Len returns the number of rows and notes.
func (t *Table) Len() int { return len(t.rows) }

// Row adds a row; a cell is a string, a cell, or anything that prints itself. Empty cells are drawn
// as "-".
func (t *Table) Row(cells ...any) {
	row := make([]Cell, len(cells))
	for i, v := range cells {
		switch v := v.(type) {
		case Cell:
			row[i] = v
		default:
			row[i] = Cell{Text: fmt.Sprint(v)}
		}
		if row[i].Text == "" {
			row[i] = Toned(Dim, "-")
		}
	}
	t.rows = append(t.rows, line{cells: row})
}

// Note adds a line that belongs to the row above it.
func (t *Table) Note(tn Tone, text string) {
	t.rows = append(t.rows, line{cells: []Cell{{Text: text, Tone: tn}}, note: true})
}

// gap is the space between columns.
const gap = 2

// widths returns the width of each column.
func (t *Table) widths() []int {
	widths := make([]int, len(t.head))
	for i, h := range t.head {
		widths[i] = TextWidth(h)
	}
	for _, r := range t.rows {
		if r.note {
			continue
		}
		for i, c := range r.cells {
			widths[i] = max(widths[i], TextWidth(c.Text))
		}
	}
	return widths
}

// write draws the table.
func (t *Table) write(w io.Writer, width int, p Painter) {
	widths := t.widths()
	last := len(widths) - 1
	before := 0
	for _, n := range widths[:last] {
		before += n + gap
	}
	room := 0
	if width > 0 {
		room = max(width-before, narrowestText)
	}

	head := make([]Cell, len(t.head))
	for i, h := range t.head {
		head[i] = Toned(Dim, h)
	}
	writeRow(w, head, widths, before, room, p)
	for _, r := range t.rows {
		if !r.note {
			writeRow(w, r.cells, widths, before, room, p)
			continue
		}
		noteRoom := 0
		if width > 0 {
			noteRoom = max(width-4, narrowestText)
		}
		for i, s := range Wrap(r.cells[0].Text, noteRoom) {
			indent := "  "
			if i > 0 {
				indent = "    "
			}
			fmt.Fprintf(w, "%s%s\n", indent, p.Paint(r.cells[0].Tone, s))
		}
	}
}

func writeRow(w io.Writer, cells []Cell, widths []int, before, room int, p Painter) {
	var b strings.Builder
	last := len(cells) - 1
	for i, c := range cells[:last] {
		b.WriteString(p.Paint(c.Tone, c.Text))
		b.WriteString(strings.Repeat(" ", widths[i]-TextWidth(c.Text)+gap))
	}
	for i, s := range Wrap(cells[last].Text, room) {
		if i > 0 {
			b.WriteString("\n" + strings.Repeat(" ", before))
		}
		b.WriteString(p.Paint(cells[last].Tone, s))
	}
	fmt.Fprintln(w, strings.TrimRight(b.String(), " "))
}

// Wrap breaks s between words into lines of at most room columns; a longer word stays whole. Room 0
// is unlimited.
func Wrap(s string, room int) []string {
	if room <= 0 || TextWidth(s) <= room {
		return []string{s}
	}
	var lines []string
	cur, n := "", 0
	for word := range strings.FieldsSeq(s) {
		k := TextWidth(word)
		if cur != "" && n+1+k > room {
			lines = append(lines, cur)
			cur, n = "", 0
		}
		if cur != "" {
			cur, n = cur+" ", n+1
		}
		cur, n = cur+word, n+k
	}
	return append(lines, cur)
}

// TextWidth is the number of terminal columns that s takes: combining marks take none, East Asian
// wide characters and emoji two.
func TextWidth(s string) int {
	n := 0
	for _, r := range s {
		switch {
		case r < 0x7f:
			n++
		case unicode.In(r, unicode.Mn, unicode.Me, unicode.Cf):
		case wide(r):
			n += 2
		default:
			n++
		}
	}
	return n
}

// wide reports whether r takes two columns, by UAX #11.
func wide(r rune) bool {
	kind := width.LookupRune(r).Kind()
	return kind == width.EastAsianWide || kind == width.EastAsianFullwidth
}

// Clean makes text from elsewhere fit to be printed: control characters, with which a server's
// banner could repaint a terminal, become spaces.
func Clean(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, s)
}
