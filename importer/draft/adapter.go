package draft

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// adapter returns the haproxy block with the original names and maps of the written blocks. It is
// nil if there is nothing to say.
func (d *Draft) adapter(written []*Block, backends map[string]*Backend) *Block {
	if d.Adapter == nil {
		return nil
	}
	var guarded []string
	for _, name := range slices.Sorted(maps.Keys(backends)) {
		if b := backends[name]; len(b.Rules)+len(b.Choices) > 0 || b.Serverless {
			guarded = append(guarded, name)
		}
	}
	out, pairs := *d.Adapter, map[string]string{}
	rename := func(word, key string, b *Block) {
		if b.Original != "" && b.Original != b.Name {
			pairs[word] += Quote(key) + " = " + Quote(b.Original) + "\n"
		}
	}
	for _, b := range written {
		rename(b.Kind+"s", b.Name, b)
		for _, i := range b.Items {
			if s := i.Block; s != nil && s.Kind == "server" {
				rename("servers", b.Name+"/"+s.Name, s)
				if s.Disabled > 0 {
					pairs["disabled"] += fmt.Sprintf("%s = %d\n", Quote(b.Name+"/"+s.Name), s.Disabled)
				}
			}
		}
		if m := b.mapped; m != nil && m.File != "" {
			file := &Block{Kind: "map", Name: m.Name}
			file.Set("file", Quote(m.File))
			if m.Match != "" {
				file.Set("match", Quote(m.Match))
			}
			if guarded != nil {
				file.Set("except", OneOrList(guarded))
			}
			out.Add(file)
		}
	}
	for _, word := range []string{"frontends", "backends", "servers", "disabled"} {
		if strings.Count(pairs[word], "\n") == 1 {
			out.Set(word, "{ "+strings.TrimSpace(pairs[word])+" }")
		} else if pairs[word] != "" {
			out.Set(word, "{\n"+pairs[word]+"}")
		}
	}
	if out.Items == nil {
		return nil
	}
	return &out
}
