package term

import (
	"slices"
	"strings"
)

// narrowestText is the least room to which text is wrapped.
const narrowestText = 20

// fitted returns t without the columns for which a terminal has no room, and their heads. The spare
// columns go first, then the others from the right. The first two and the last one stay.
func (t *Table) fitted(width int) (_ *Table, hidden []string) {
	for width > 0 && len(t.head) > 3 && t.leastWidth() > width {
		column := len(t.head) - 2
		for _, head := range slices.Backward(t.Spare) {
			if i := slices.Index(t.head, head); i >= 0 {
				column = i
			}
		}
		hidden, t = append(hidden, t.head[column]), t.without(column)
	}
	return t, hidden
}

// leastWidth is the width of t with its last column wrapped.
func (t *Table) leastWidth() (sum int) {
	widths := t.widths()
	last := len(widths) - 1
	wrapped := min(widths[last], narrowestText)
	for _, r := range t.rows {
		if len(r.cells) > last {
			for word := range strings.FieldsSeq(r.cells[last].Text) {
				wrapped = max(wrapped, TextWidth(word))
			}
		}
	}
	for _, n := range widths[:last] {
		sum += n + gap
	}
	return sum + wrapped
}

func (t *Table) without(column int) *Table {
	less := &Table{head: slices.Delete(slices.Clone(t.head), column, column+1), Spare: t.Spare}
	for _, r := range t.rows {
		if !r.note && column < len(r.cells) {
			r.cells = slices.Delete(slices.Clone(r.cells), column, column+1)
		}
		less.rows = append(less.rows, r)
	}
	return less
}

// Reflow wraps help to a width; 0 is unlimited. A line of prose that is too long flows into the
// next. An indented line continues below its second column.
func Reflow(text string, width int) string {
	if width <= 0 {
		return text
	}
	var out []string
	lines := strings.Split(text, "\n")
	isProse := func(line string) bool { return line != "" && line[0] != ' ' && line[0] != '\t' }
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		for isProse(line) && TextWidth(line) > width && i+1 < len(lines) && isProse(lines[i+1]) {
			i++
			line += " " + lines[i]
		}
		rest := strings.TrimLeft(line, " \t")
		if _, second, has := strings.Cut(rest, "  "); has && !isProse(line) && len(line)-len(strings.TrimLeft(second, " ")) <= width-narrowestText {
			rest = strings.TrimLeft(second, " ")
		}
		lead := line[:len(line)-len(rest)]
		for _, part := range Wrap(rest, max(width-len(lead), narrowestText)) {
			out, lead = append(out, lead+part), strings.Repeat(" ", len(lead))
		}
	}
	return strings.Join(out, "\n")
}
