package settings

import (
	"bytes"
	"iter"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// Repeated returns the changes from good to bad that next still has, except those that one of
// accepted has too. accepted is read only if there are any.
//
// A setting that next has with its good value or a third one is not repeated. Three rules say what
// one setting is:
//
//   - Each member of a list of values counts by itself, so an unrelated address corrects nothing.
//   - A block that bad adds is one setting. Any edit in it corrects it, except further members.
//     What it inherits, as from a defaults block, is no edit in it.
//   - Where bad replaces members or blocks by others, a new replacement corrects the removal.
func Repeated(good, bad, next *config.Config, accepted iter.Seq[*config.Config]) (all []config.Repetition) {
	g, b, n := outlineOf(good), outlineOf(bad), outlineOf(next)
	found := repeats(g, b, n)
	if len(found) == 0 {
		return nil
	}
	for c := range accepted {
		again := map[repeat]bool{}
		for _, r := range repeats(g, b, outlineOf(c)) {
			again[r] = true
		}
		found = slices.DeleteFunc(found, func(r repeat) bool { return again[r] })
	}
	listed := map[config.Repetition]bool{}
	for _, r := range found {
		one := config.Repetition{Kind: r.kind, Object: r.written, Setting: r.setting}
		if !listed[one] {
			listed[one] = true
			one.Pos = n.locate(r)
			all = append(all, one)
		}
	}
	return all
}

// repeat is one repeated change.
type repeat struct {
	kind            config.ChangeKind
	written         string
	setting, member string
}

func repeats(good, bad, next *outline) (all []repeat) {
	// A group is the blocks of one type in one place, such as the servers of a backend.
	corrected, grown, replaced := correctedBlocks(good, bad, next), map[string]bool{}, map[string]bool{}
	for _, o := range bad.objects {
		g, inGood := good.byName[o.Name]
		n, inNext := next.byName[o.Name]
		if !inGood && !bad.implied(o) {
			block := bad.blockBeyond(o, good)
			grown[groupOf(block)] = true
			if inNext && !corrected[block] {
				all = append(all, repeat{kind: config.Added, written: block})
			}
		} else if inGood && inNext && !slices.Equal(g.Attrs, o.Attrs) {
			all = append(all, repeatedSettings(good, bad, g, o, n)...)
		}
	}
	for _, o := range next.objects {
		if _, inGood := good.byName[o.Name]; !inGood && !next.implied(o) {
			block := next.blockBeyond(o, good)
			if group := groupOf(block); grown[group] && (!bad.blocks[block] || corrected[block]) {
				replaced[group] = true
			}
		}
	}
	for _, o := range good.objects {
		_, inBad := bad.byName[o.Name]
		_, inNext := next.byName[o.Name]
		if inBad || inNext || good.implied(o) {
			continue
		}
		block := good.blockBeyond(o, bad)
		returned := next.blocks[block] && !bad.blocks[block]
		if !returned && !replaced[groupOf(block)] {
			all = append(all, repeat{kind: config.Removed, written: block})
		}
	}
	return all
}

// correctedBlocks returns the blocks that bad has added, and that next has edited.
func correctedBlocks(good, bad, next *outline) map[string]bool {
	corrected := map[string]bool{}
	for _, o := range bad.objects {
		if _, inGood := good.byName[o.Name]; inGood {
			continue
		}
		n, inNext := next.byName[o.Name]
		lostMember := func(a attribute) bool {
			value, _ := n.value(a.Name)
			return value != a.Value && len(without(members(a.Value), members(value))) > 0
		}
		if !inNext || slices.ContainsFunc(o.Attrs, lostMember) || slices.ContainsFunc(n.Attrs, o.lacks) {
			corrected[bad.blockBeyond(o, good)] = true
		}
	}
	for _, o := range next.objects {
		if _, inBad := bad.byName[o.Name]; !inBad && !next.servers[o.Name] {
			corrected[next.blockBeyond(o, good)] = true
		}
	}
	compared := map[string]bool{}
	for _, o := range bad.objects {
		n, inNext := next.byName[o.Name]
		if _, inGood := good.byName[o.Name]; inGood || !inNext {
			continue
		}
		if block := bad.blockBeyond(o, good); corrected[block] && !compared[block] {
			compared[block] = true
			corrected[block] = !sameWords(bad.textOf(block, o), next.textOf(block, n))
		}
	}
	return corrected
}

// sameWords reports whether two texts exist, and differ at most in comments and layout.
func sameWords(a, b []byte) bool {
	return a != nil && (bytes.Equal(a, b) || bytes.Equal(syntax.Tokens(a), syntax.Tokens(b)))
}

// lacks reports whether a is a setting that o does not have. A further entry of a map is none.
func (o object) lacks(a attribute) bool {
	_, has := o.value(a.Name)
	return !has && a.Value != "" && !strings.HasPrefix(a.Name, entryPrefix)
}

// repeatedSettings compares three versions of one object.
func repeatedSettings(good, bad *outline, g, b, n object) (all []repeat) {
	was, wrong, is := g.values(), b.values(), n.values()
	inBoth := func(rule string) bool { return rule == "" || good.blocks[rule] && bad.blocks[rule] }
	for _, a := range slices.Concat(b.Attrs, g.Attrs) {
		name := a.Name
		// These settings only reflect blocks that are compared themselves.
		derived := name == "follows" && (!inBoth(was[name]) || !inBoth(wrong[name])) ||
			bad.implied(b) && (name == "ports" || name == "certificates")
		if was[name] == wrong[name] || derived {
			continue
		}
		r := repeat{kind: config.Changed, written: bad.written(b), setting: name}
		if strings.HasPrefix(name, entryPrefix) {
			if r.setting, r.member = "entries", name; is[name] == wrong[name] {
				all = append(all, r)
			}
			continue
		}
		x, y, z := members(was[name]), members(wrong[name]), members(is[name])
		if repeatsOrder(x, y, z) {
			all = append(all, r)
		}
		if name == "routes" || name == serverOrder {
			continue
		}
		for _, r.member = range repeatedMembers(x, y, z) {
			all = append(all, r)
		}
	}
	return all
}

func (o object) values() map[string]string {
	all := make(map[string]string, len(o.Attrs))
	for _, a := range o.Attrs {
		all[a.Name] = a.Value
	}
	return all
}

// repeatedMembers returns the members that both bad and next add to good, or remove from it.
func repeatedMembers(good, bad, next []string) []string {
	added := without(bad, good)
	stillAdded := without(added, without(added, next))
	if len(added) > 0 && len(without(without(next, bad), good)) > 0 {
		return stillAdded
	}
	return append(stillAdded, without(without(good, bad), next)...)
}

// repeatsOrder reports whether the members that all three have are in the bad order in next.
func repeatsOrder(good, bad, next []string) bool {
	others := slices.Concat(without(good, bad), without(bad, next), without(next, good))
	order := without(bad, others)
	return !slices.Equal(without(good, others), order) && slices.Equal(without(next, others), order)
}

func without(all, others []string) []string {
	gone := make(map[string]bool, len(others))
	for _, s := range others {
		gone[s] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return gone[s] })
}

// memberEnd finds the separators in a described value, and the quoted texts and checksums in which
// they do not count. The first group is a separator, and the second the blank before `word=`.
var memberEnd = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|, crc |([,;\[\]])|( )\w+=`)

// members splits a value as Diff describes it. An unset value has one member, so that setting and
// unsetting are replacements.
func members(value string) (all []string) {
	from := 0
	cut := func(end int) {
		if m := strings.TrimSpace(value[from:end]); m != "" {
			all = append(all, m)
		}
		from = end + 1
	}
	for _, at := range memberEnd.FindAllStringSubmatchIndex(value, -1) {
		if at[2] >= 0 || at[4] >= 0 {
			cut(at[0])
		}
	}
	cut(len(value))
	if all == nil {
		return []string{""}
	}
	return all
}
