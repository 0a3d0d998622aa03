package draft

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// This file writes the short forms of the language. Their rules of inheritance belong to package
// config, so each step here is only a proposal: it is kept if the text gets shorter, and if the
// parser finds the same configuration in it.

// maxShortened bounds the texts that are parsed once for each step. Nobody edits larger ones.
const maxShortened = 256 << 10

// shortFile is the blocks of a file while a step changes them.
type shortFile struct {
	blocks   []*Block
	defaults *Block // It is among them, and may be empty.
}

// shorten returns the blocks in their shortest form. same is as in WriteSites.
func shorten(all []*Block, same func(text string) bool) []*Block {
	text := textOf(all)
	if len(text) > maxShortened || !same(text) {
		return all
	}
	for _, step := range []func(*shortFile){
		(*shortFile).trimChecks,
		(*shortFile).shareCheck,
		(*shortFile).shareBalance,
		(*shortFile).shareQueue,
		func(f *shortFile) { f.share(f.servers(), "server", "weight") },
		func(f *shortFile) { f.share(f.servers(), "server", "max_connections") },
		func(f *shortFile) { f.shareTimeout("frontend", "client") },
		func(f *shortFile) { f.shareTimeout("backend", "server") },
		(*shortFile).mergeBackends,
	} {
		f := copyOf(all)
		step(f)
		next := except(f.blocks, func(b *Block) bool { return b == f.defaults && len(b.Items) == 0 })
		if short := textOf(next); strings.Count(short, "\n") < strings.Count(text, "\n") && same(short) {
			all, text = next, short
		}
	}
	return all
}

func copyOf(all []*Block) *shortFile {
	f := &shortFile{}
	for _, b := range all {
		f.blocks = append(f.blocks, b.clone())
	}
	if f.ofKind("defaults") == nil {
		f.blocks = slices.Insert(f.blocks, 0, &Block{Kind: "defaults"})
	}
	f.defaults = f.ofKind("defaults")[0]
	return f
}

// clone returns a copy of b that shares no block with it.
func (b *Block) clone() *Block {
	c := *b
	c.Items = slices.Clone(b.Items)
	for n, i := range c.Items {
		if i.Block != nil {
			c.Items[n].Block = i.Block.clone()
		}
	}
	return &c
}

// inner returns the blocks of a kind that stand directly in the given ones.
func inner(kind string, blocks ...*Block) (all []*Block) {
	for _, b := range blocks {
		for _, i := range b.Items {
			if i.Block != nil && i.Block.Kind == kind {
				all = append(all, i.Block)
			}
		}
	}
	return all
}

// value returns that of an attribute, or "".
func (b *Block) value(word string) string { return append(b.itemsOf(word), Item{})[0].Value }

// ofKind returns the blocks of a kind, except for backends without servers.
func (f *shortFile) ofKind(kind string) (all []*Block) {
	for _, b := range f.blocks {
		if b.Kind == kind && len(b.itemsOf("files", "haproxy")) == 0 {
			all = append(all, b)
		}
	}
	return all
}

func (f *shortFile) servers() []*Block { return inner("server", f.ofKind("backend")...) }

// share moves the commonest value of an attribute into a block of the defaults.
func (f *shortFile) share(blocks []*Block, kind, word string) {
	most := majority(blocks, word)
	if len(most) < 2 {
		return
	}
	if inner(kind, f.defaults) == nil {
		f.defaults.Add(&Block{Kind: kind, Bare: true})
	}
	shared := inner(kind, f.defaults)[0]
	shared.remove(word)
	shared.Items = append(shared.Items, takeShared(most, word)...)
}

func (f *shortFile) shareTimeout(kind, word string) {
	f.share(except(inner("timeouts", f.ofKind(kind)...), func(t *Block) bool { return !t.Has(word) }), "timeouts", word)
	for _, b := range f.ofKind(kind) {
		if t := inner("timeouts", b); t != nil && len(t[0].Items) == 0 {
			b.remove("timeouts")
		}
	}
}

func (f *shortFile) shareQueue() {
	f.defaults.Items = append(f.defaults.Items, takeShared(f.ofKind("backend"), "queue")...)
}

func (f *shortFile) shareBalance() {
	for _, b := range f.ofKind("backend") {
		if !b.Has("balance") {
			b.Items = slices.Insert(b.Items, 0, Item{Word: "balance", Value: `"round_robin"`})
		}
	}
	f.defaults.Items = concat(takeShared(majority(f.ofKind("backend"), "balance"), "balance"), f.defaults.Items)
}

// trimChecks deletes the path that an HTTP check has by default.
func (f *shortFile) trimChecks() {
	for _, c := range inner("check", f.ofKind("backend")...) {
		if c.value("path") == `"/"` {
			c.remove("path")
		}
	}
}

// checkPace has the settings that every check inherits, with skein's defaults.
var checkPace = []Item{{Word: "interval", Value: `"2s"`}, {Word: "timeout", Value: `"1s"`}, {Word: "rise", Value: "2"}, {Word: "fall", Value: "3"}}

// shareCheck makes the commonest check the default, and leaves the others what differs from it.
func (f *shortFile) shareCheck() {
	var shared *Block
	count := map[string]int{}
	for _, c := range inner("check", f.ofKind("backend")...) {
		count[c.Text()]++
		if count[c.Text()] > count[shared.Text()] {
			shared = c
		}
	}
	f.defaults.Add(shared)
	for _, b := range f.ofKind("backend") {
		switch own := cmp.Or(inner("check", b)...); {
		case own.Text() == shared.Text():
			b.remove("check")
		case own == nil:
			b.Add(&Block{Kind: "check", Name: "none"})
		default:
			for _, usual := range checkPace {
				if own.value(usual.Word) == shared.value(usual.Word) {
					own.remove(usual.Word)
				} else if !own.Has(usual.Word) {
					own.Items = append(own.Items, usual)
				}
			}
		}
	}
}

// mergeBackends moves each backend into the frontend of the same name, if only that uses it. An
// implied backend has the name of its frontend, so no other one can move.
func (f *shortFile) mergeBackends() {
	text, backends := textOf(f.blocks), f.ofKind("backend")
	for _, front := range f.ofKind("frontend") {
		name := Quote(front.Name)
		i := slices.IndexFunc(backends, func(b *Block) bool { return b.Name == front.Name })
		if i < 0 || front.value("backend") != name || strings.Count(text, "backend = "+name) > 1 || !f.canMerge(front, backends[i]) {
			continue
		}
		back := backends[i]
		if inner("check", back, f.defaults) == nil && !front.Has("udp") { // It would get a TCP check.
			back.Add(&Block{Kind: "check", Name: "none"})
		}
		if t := inner("timeouts", front, back); len(t) == 2 {
			t[0].Items = append(t[0].Items, t[1].Items...)
			back.remove("timeouts")
		}
		front.remove("backend")
		front.Items = slices.Concat(front.Items, []Item{{Above: back.Above}}, back.Items)
		f.blocks = except(f.blocks, func(b *Block) bool { return b == back })
	}
}

// canMerge excludes the pairs whose meaning would change, so that the others are still merged.
func (f *shortFile) canMerge(front, back *Block) bool {
	ambiguous := back.Has("http2") || hasIdleTimeout(back) || back.Has("proxy_protocol") && front.Has("proxy_protocol")
	boundsTunnels := slices.ContainsFunc(inner("timeouts", front, back, f.defaults), func(t *Block) bool {
		return len(t.itemsOf("client", "server", "tunnel")) > 0
	})
	return !ambiguous && (boundsTunnels || front.Has("udp"))
}

// listServers writes the servers of a backend as a list, if each is only an address. A list names
// servers by their addresses, so those with a name in the original stay blocks.
func listServers(b *Block) {
	var addresses []string
	for _, s := range inner("server", b) {
		if s.Original != "" || len(s.Items) != 1 || s.Above != nil || slices.Contains(addresses, s.value("address")) {
			return
		}
		if _, err := netip.ParseAddrPort(strings.Trim(s.value("address"), `"`)); err != nil {
			return
		}
		addresses = append(addresses, s.value("address"))
	}
	if isBackend(b) && addresses != nil && inner("servers", b) == nil {
		b.remove("server")
		b.Set("servers", "["+strings.Join(addresses, ", ")+"]")
	}
}
