package term

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/skeinlb/skein/admin/advice"
)

var outputs = []string{"table", "wide", "json", "yaml", "name"}

// CheckOutput refuses an unknown output format.
func (c *Terminal) CheckOutput() error {
	if c.Output == "" || slices.Contains(outputs, c.Output) {
		return nil
	}
	return Usagef("use one of "+strings.Join(outputs, ", "), "unknown output format %q", c.Output)
}

// OutputIn finds the output format in a command line that could not be parsed.
func OutputIn(args []string) string {
	for i, arg := range args {
		for _, flag := range []string{"--output=", "-o=", "--output", "-o"} {
			if value, ok := strings.CutPrefix(arg, flag); ok && value != "" {
				return value
			} else if ok && i+1 < len(args) {
				return args[i+1]
			}
		}
	}
	return ""
}

// Sink is standard output. It remembers that something could not be written: on a full disk, `skein
// show > edge.hcl` is no success.
type Sink struct {
	io.Writer
	err error
}

func (s *Sink) Write(b []byte) (int, error) {
	n, err := s.Writer.Write(b)
	if err != nil && s.err == nil {
		s.err = err
	}
	return n, err
}

// Stdout is standard output itself, for a process that is given it: through anything else a shell
// would see no terminal.
func (c *Terminal) Stdout() io.Writer {
	if s, ok := c.Out.(*Sink); ok {
		return s.Writer
	}
	return c.Out
}

// Result returns how a command that ended with err has ended, given what became of its output.
func (s *Sink) Result(err error) error {
	var said Silent
	if s.err == nil || err != nil && !errors.As(err, &said) {
		return err
	}
	return advice.Errorf("the command was carried out, but its output is lost", "write to standard output: %v", s.err)
}

// View is a document in its three forms: itself for machines, a drawing for people, names for
// pipes.
type View struct {
	Doc   any
	Draw  func(wide bool)
	Names func() []string

	IsState bool // draw shows a state and reports no change, so it is right also if nothing was changed
}

// Show writes v in the form that -o asks for.
func (c *Terminal) Show(v View) error {
	switch c.Output {
	case "json":
		return c.WriteJSON(v.Doc)
	case "yaml":
		return c.WriteYAML(v.Doc)
	case "name":
		for _, n := range v.Names() {
			fmt.Fprintln(c.Out, Clean(n))
		}
		return nil
	}
	v.Draw(c.Output == "wide")
	return nil
}

// Machine says whether the output is for a program: then nothing but the document is written to it.
func (c *Terminal) Machine() bool {
	return c.Output == "json" || c.Output == "yaml" || c.Output == "name"
}

// WriteJSON writes a document to standard output.
func (c *Terminal) WriteJSON(doc any) error {
	enc := json.NewEncoder(c.Out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(doc); err != nil {
		return fmt.Errorf("write JSON: %w", err)
	}
	return nil
}

// WriteYAML goes through JSON, so that both have the same names in the same order: JSON is YAML in
// another style.
func (c *Terminal) WriteYAML(doc any) error {
	b, err := json.Marshal(doc)
	if err != nil {
		return fmt.Errorf("write YAML: %w", err)
	}
	var n yaml.Node
	if err := yaml.Unmarshal(escapeForYAML(b), &n); err != nil {
		return fmt.Errorf("write YAML: %w", err)
	}
	unstyle(&n)
	text, err := yaml.Dump(&n, yaml.WithV3Defaults(), yaml.WithIndent(2), yaml.WithLineWidth(-1))
	if err != nil {
		return fmt.Errorf("write YAML: %w", err)
	}
	_, err = c.Out.Write(text)
	return err
}

// escapeForYAML escapes the characters that JSON permits in strings and YAML forbids, or reads as a
// line end.
func escapeForYAML(doc []byte) []byte {
	out := make([]byte, 0, len(doc))
	for _, r := range string(doc) {
		if unicode.IsControl(r) || r == 0xfffe || r == 0xffff {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = utf8.AppendRune(out, r)
		}
	}
	return out
}

func unstyle(n *yaml.Node) {
	n.Style = 0
	if n.Kind == yaml.ScalarNode && n.Tag == "!!str" {
		var plain yaml.Node
		plain.SetString(n.Value) // quotes what would be read as a number or a bool, blocks what has lines
		n.Style = plain.Style
	}
	for _, k := range n.Content {
		unstyle(k)
	}
}

// DrawTable writes t to standard output.
func (c *Terminal) DrawTable(t *Table) {
	for _, row := range t.rows {
		for i, cell := range row.cells {
			row.cells[i].Text = c.Display(cell.Text)
		}
	}
	if c.Output != "wide" {
		var hidden []string
		if t, hidden = t.fitted(c.OutWidth()); hidden != nil {
			t.Note(Dim, "-o wide also shows "+List(hidden))
		}
	}
	t.write(c.Out, c.OutWidth(), Painter(c.Color(c.OutTTY)))
}
