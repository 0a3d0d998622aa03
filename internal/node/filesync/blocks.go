package filesync

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// block is a block at the top level of a configuration.
type block struct {
	name string // as in `site "shop"`; it is unique in the configuration
	sum  string // of its tokens, so that comments and layout make no other version
	file string // in a directory
	text []byte

	kind, label string // as in `site` and `shop`
	start, line int    // of text in its file
}

// blocks are those of one configuration, in written order.
type blocks struct {
	files  []config.File // A single file has no name.
	all    []block
	byName map[string]block // The zero block stands for an absent one.
}

func blocksOf(parses *config.Parses, text []byte) blocks {
	bs := blocks{files: config.SplitFiles(text), byName: map[string]block{}}
	if bs.files == nil {
		bs.files = []config.File{{Text: text}}
	}
	seen := map[string]int{}
	for _, f := range bs.files {
		line, counted := 1, 0
		for _, b := range parses.Blocks(f.Text) {
			line, counted = line+bytes.Count(f.Text[counted:b.Start], []byte("\n")), b.Start
			name := b.Type
			for _, label := range b.Labels {
				name += " " + strconv.Quote(label)
			}
			if len(b.Labels) == 0 && f.Name != "" {
				name += " in " + f.Name
			}
			seen[name]++
			if n := seen[name]; n > 1 {
				name += fmt.Sprintf(" (number %d)", n)
			}
			one := block{name: name, sum: state.Fingerprint(b.Tokens), file: f.Name, text: b.Text, start: b.Start}
			one.kind, one.label, one.line = b.Type, strings.Join(b.Labels, " "), line
			bs.all, bs.byName[name] = append(bs.all, one), one
		}
	}
	return bs
}

// differing returns the sorted names of the blocks that bs and other do not have in the same
// version.
func (bs blocks) differing(other blocks) (names []string) {
	for _, b := range slices.Concat(bs.all, other.all) {
		if bs.byName[b.name].sum != other.byName[b.name].sum {
			names = append(names, b.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// splice replaces n bytes of a file from an offset on.
type splice struct {
	at, n int
	text  []byte
}

// taking returns the text of bs with the named blocks as other has them. One that bs lacks follows
// the block that it follows in other.
func (bs blocks) taking(other blocks, names []string) []byte {
	splices := map[string][]splice{} // by file
	for _, name := range names {
		if own := bs.byName[name]; own.sum != "" {
			splices[own.file] = append(splices[own.file], splice{own.start, len(own.text), other.byName[name].text})
		}
	}
	files := slices.Clone(bs.files)
	after := map[string]int{} // by file, the end of the last block of other that bs has there too
	for _, b := range other.all {
		file := b.file
		if file == "" || files[0].Name == "" { // One of the two is no directory.
			file = files[0].Name
		}
		switch own := bs.byName[b.name]; {
		case own.sum != "" && own.file == file:
			after[file] = own.start + len(own.text)
		case own.sum == "" && slices.Contains(names, b.name):
			if !slices.ContainsFunc(files, func(f config.File) bool { return f.Name == file }) {
				files = append(files, config.File{Name: file})
			}
			splices[file] = append(splices[file], splice{after[file], 0, slices.Concat([]byte("\n"), b.text, []byte("\n"))})
		}
	}
	for i, f := range files {
		files[i].Text = spliced(f.Text, splices[f.Name])
	}
	if files[0].Name == "" {
		return files[0].Text
	}
	if len(files) > len(bs.files) {
		slices.SortFunc(files, func(a, b config.File) int { return strings.Compare(a.Name, b.Name) })
	}
	text, _ := config.JoinFiles(files) // All of them have been joined before.
	return text
}

func spliced(text []byte, splices []splice) []byte {
	slices.SortStableFunc(splices, func(a, b splice) int { return (2*a.at + min(a.n, 1)) - (2*b.at + min(b.n, 1)) })
	var out bytes.Buffer
	at := 0
	for _, s := range splices {
		out.Write(text[at:s.at])
		out.Write(s.text)
		at = s.at + s.n
	}
	out.Write(text[at:])
	return out.Bytes()
}
