package settings

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// These name the attributes that only an outline has.
const (
	entryPrefix = "entry "
	serverOrder = "order of servers"
)

// outline is the objects of a configuration, with the blocks in which they are written.
type outline struct {
	conf    *config.Config
	objects []object
	byName  map[string]object
	servers map[string]bool // by the name of the object
	blocks  map[string]bool // as written, as in `site "a.test"` and `site "a.test" route "/api/*"`

	texts map[string][]byte // by block; only textOf fills it

	// Only locate fills these.
	places map[string]config.Pos // by block
	lines  map[string][]string   // by file
}

// outlineOf describes c as Diff does, but with all members of the values that Diff abbreviates.
func outlineOf(c *config.Config) *outline {
	o := &outline{conf: c, objects: Objects(c, nil), byName: map[string]object{}, servers: map[string]bool{}, blocks: map[string]bool{}}
	index := map[string]int{}
	for i, one := range o.objects {
		index[one.Name] = i
	}
	set := func(name string, attrs ...attribute) {
		one := &o.objects[index[name]]
		known := len(one.Attrs)
		for _, a := range attrs {
			if i := slices.IndexFunc(one.Attrs[:known], func(b attribute) bool { return b.Name == a.Name }); i >= 0 {
				one.Attrs[i] = a
			} else {
				one.Attrs = append(one.Attrs, a)
			}
		}
	}
	for _, l := range c.Lists {
		set("list "+config.Quote(l.Name), attribute{"cidrs", Join(l.CIDRs)}, attribute{"except", Join(l.Except)})
	}
	for _, l := range c.Userlists {
		var users []string
		for _, u := range l.Users {
			users = append(users, fmt.Sprintf("%s %08x", config.Quote(u.Name), crc32.ChecksumIEEE([]byte(u.Hash))))
		}
		set("userlist "+config.Quote(l.Name), attribute{"users", Join(users)})
	}
	for name, entries := range mapEntries(c) {
		var attrs []attribute
		for _, e := range entries {
			attrs = append(attrs, attribute{entryPrefix + e.Key, config.Quote(e.Backend)})
		}
		set(name, attrs...)
	}
	for _, b := range c.Backends {
		var order []string
		for _, s := range b.Servers {
			o.servers[config.ServerObject(b.Name, s.Name)] = true
			if b.Balance == config.First || b.Balance == config.Single || s.Backup && b.FirstBackup {
				order = append(order, config.Quote(s.Name))
			}
		}
		set("backend "+config.Quote(b.Name), attribute{"check", DescribeCheck(b.Check)}, attribute{serverOrder, Join(order)})
	}
	for _, one := range o.objects {
		o.byName[one.Name] = one
		for _, block := range enclosing(o.written(one)) {
			o.blocks[block] = true
		}
	}
	return o
}

func (o *outline) written(one object) string { return cmp.Or(o.conf.WrittenAs[one.Name], one.Name) }

func (o *outline) implied(one object) bool { return config.NotesOfConfig(o.conf).Implied[one.Name] }

// blockBeyond returns the outermost block around an object that other lacks, or else its own.
func (o *outline) blockBeyond(one object, other *outline) string {
	for _, block := range enclosing(o.written(one)) {
		if !other.blocks[block] {
			return block
		}
	}
	return o.written(one)
}

// textOf returns what is written in the block around an object, or nil if that is not known.
func (o *outline) textOf(block string, one object) []byte {
	if o.texts == nil {
		o.texts = syntax.BlockTexts(o.conf.Text)
	}
	if o.texts[block] != nil || !o.servers[one.Name] || o.written(one) != block {
		return o.texts[block]
	}
	// The server is a member of a list, a servers block, or written in a frontend.
	label, text := block[len(groupOf(block)):], []byte(config.Quote(one.Summary))
	var names []string
	for name := range o.texts {
		if strings.HasSuffix(name, " server "+label) || strings.HasSuffix(name, " servers "+label) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		text = append(text, o.texts[name]...)
	}
	return text
}

var quotedLabel = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// enclosing returns the blocks around a block, the outermost first, and then the block itself.
func enclosing(block string) (all []string) {
	for _, label := range quotedLabel.FindAllStringIndex(block, -1) {
		if label[1] < len(block) {
			all = append(all, block[:label[1]])
		}
	}
	return append(all, block)
}

// groupOf returns the name of a block without its label.
func groupOf(block string) string {
	labels := quotedLabel.FindAllStringIndex(block, -1)
	if labels == nil {
		return block
	}
	return block[:labels[len(labels)-1][0]]
}

// locate returns the line of a setting, or else that of the innermost block around it that o has.
func (o *outline) locate(r repeat) config.Pos {
	if o.places == nil {
		o.index()
	}
	for _, block := range slices.Backward(enclosing(r.written)) {
		at, known := o.places[block]
		if !known {
			continue
		}
		word, _, _ := strings.Cut(r.setting, " ")
		lines := o.linesOf(at.File)
		for i := at.Line; word != "" && i < len(lines) && isIndented(lines[i]); i++ {
			if first := strings.Fields(strings.ReplaceAll(lines[i], "=", " ")); len(first) > 0 && first[0] == word {
				return config.Pos{File: at.File, Line: i + 1, Column: 1}
			}
		}
		return at
	}
	return config.Pos{}
}

// isIndented reports whether a line seems to be inside of a block.
func isIndented(line string) bool { return line == "" || line[0] == ' ' || line[0] == '\t' }

// linesOf returns the lines of the file that a position names.
func (o *outline) linesOf(file string) []string {
	for {
		_, rest, more := strings.Cut(file, "/")
		if lines, known := o.lines[file]; known {
			return lines
		} else if !more {
			return o.lines[""]
		}
		file = rest
	}
}

// index finds the place of each block. A short form has that of its first object.
func (o *outline) index() {
	c := o.conf
	o.places, o.lines = map[string]config.Pos{}, map[string][]string{}
	note := func(name string, at config.Pos) {
		if block := o.written(object{Name: name}); o.places[block].Line == 0 {
			o.places[block] = at
		}
	}
	for _, f := range c.Frontends {
		note("frontend "+config.Quote(f.Name), f.Pos)
		for _, s := range f.Sites() {
			note("site "+config.Quote(s.Name), s.Pos)
		}
		for _, r := range f.Rules {
			note(r.Title, r.Pos)
		}
		for _, r := range f.Routes {
			note(config.RouteObject(f.Name, r.Name), r.Pos)
		}
	}
	for _, b := range c.Backends {
		note("backend "+config.Quote(b.Name), b.Pos)
		for _, s := range b.Servers {
			note(config.ServerObject(b.Name, s.Name), s.Pos)
		}
	}
	files := config.SplitFiles(c.Text)
	if files == nil {
		files = []config.File{{Text: c.Text}}
	}
	for _, f := range files { // All other blocks are at the top level, and are named as they are written.
		o.lines[f.Name] = strings.Split(string(f.Text), "\n")
		for i, line := range o.lines[f.Name] {
			if header, _, opens := strings.Cut(line, "{"); opens && !isIndented(line) {
				note(strings.TrimSpace(header), config.Pos{File: f.Name, Line: i + 1, Column: 1})
			}
		}
	}
}
