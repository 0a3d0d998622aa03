package matcher

import (
	"regexp"
	"regexp/syntax"
	"slices"
)

// IgnoringCase returns an expression that matches what re does, whatever the case of its ASCII
// letters. It returns nil if re names no capital, so that it is enough to lower the text.
//
// A class with all capitals, such as [A-Z], gets no small letters. It is about case itself, and a
// rule against capitals would otherwise refuse every path.
func IgnoringCase(re *regexp.Regexp) *regexp.Regexp {
	tree, _ := syntax.Parse(re.String(), syntax.Perl) // Package regexp has parsed the same text.
	if !foldCase(tree) {
		return nil
	}
	folded, err := regexp.Compile(tree.String())
	if err != nil { // The flags have taken an expression past the limit of size.
		return nil
	}
	return folded
}

// foldCase makes re ignore case, and reports whether it had a capital without its small letter.
func foldCase(re *syntax.Regexp) (capitals bool) {
	switch re.Op {
	case syntax.OpLiteral:
		capitals = re.Flags&syntax.FoldCase == 0 && slices.ContainsFunc(re.Rune, func(r rune) bool { return 'A' <= r && r <= 'Z' })
		re.Flags |= syntax.FoldCase
	case syntax.OpCharClass:
		re.Rune, capitals = foldClass(re.Rune)
	}
	for _, sub := range re.Sub {
		capitals = foldCase(sub) || capitals
	}
	return capitals
}

// foldClass is foldCase for the ranges of a class, which are pairs of first and last.
func foldClass(ranges []rune) (folded []rune, capitals bool) {
	has := func(r rune) bool {
		for i := 0; i < len(ranges); i += 2 {
			if ranges[i] <= r && r <= ranges[i+1] {
				return true
			}
		}
		return false
	}
	var added []rune
	allCapitals := true
	for upper := 'A'; upper <= 'Z'; upper++ {
		lower := upper | 0x20
		allCapitals = allCapitals && has(upper)
		if has(upper) != has(lower) {
			added = append(added, upper, upper, lower, lower)
			capitals = capitals || has(upper)
		}
	}
	if allCapitals || added == nil {
		return ranges, capitals
	}
	return merged(slices.Concat(ranges, added)), capitals
}

// merged returns ranges in order and without overlaps, as a class must have them to be printed.
func merged(ranges []rune) (out []rune) {
	pairs := slices.SortedFunc(slices.Chunk(ranges, 2), slices.Compare)
	for _, p := range pairs {
		if n := len(out); n > 0 && p[0] <= out[n-1]+1 {
			out[n-1] = max(out[n-1], p[1])
		} else {
			out = append(out, p...)
		}
	}
	return out
}
