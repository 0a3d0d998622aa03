package matcher

import (
	"encoding/binary"
	"regexp/syntax"
	"slices"
	"unicode"
)

// builder adds expressions to an nfa.
//
// A node stands for the texts that lead to it. Those never change once add has returned the node,
// because links lead only to the nodes that the same call has made. So expressions with the same
// beginning can share its nodes, and a list of names becomes a trie with few active nodes.
type builder struct {
	*nfa
	sets map[string]*runeSet // by their ranges
	ends map[part]int32
}

// part is an expression that follows a node.
type part struct {
	from int32
	text string
}

func newBuilder() *builder {
	b := &builder{nfa: new(nfa), sets: map[string]*runeSet{}, ends: map[part]int32{}}
	b.newNode()
	return b
}

func (b *builder) newNode() int32 {
	b.nodes = append(b.nodes, node{matched: noMatch})
	return int32(len(b.nodes) - 1)
}

func (b *builder) link(from, to int32, needs syntax.EmptyOp) int32 {
	b.nodes[from].links = append(b.nodes[from].links, link{needs, to})
	b.assertions |= needs
	return to
}

// addExpression adds a simplified expression, which has no counted repetitions.
func (b *builder) addExpression(re *syntax.Regexp, index int32) {
	end := b.add(root, re)
	b.nodes[end].matched = min(b.nodes[end].matched, index)
	n := &b.nodes[root]
	b.anchored = n.edges == nil && len(n.links) == 1 && n.links[0].needs == syntax.EmptyBeginText
}

// add returns the node that a text reaches from another one if it matches re.
func (b *builder) add(from int32, re *syntax.Regexp) int32 {
	switch re.Op {
	case syntax.OpLiteral:
		for _, r := range re.Rune {
			from = b.addSet(from, casesOf(r, re.Flags))
		}
		return from
	case syntax.OpCharClass, syntax.OpNoMatch:
		return b.addSet(from, re.Rune)
	case syntax.OpAnyChar:
		return b.addSet(from, []rune{0, unicode.MaxRune})
	case syntax.OpAnyCharNotNL:
		return b.addSet(from, []rune{0, '\n' - 1, '\n' + 1, unicode.MaxRune})
	case syntax.OpConcat, syntax.OpCapture, syntax.OpEmptyMatch:
		for _, sub := range re.Sub {
			from = b.add(from, sub)
		}
		return from
	}
	// The entries of a list often begin alike, with \b, .* or (^|/). Printing a nested expression
	// at each of its levels would take quadratic time.
	if slices.ContainsFunc(re.Sub, func(sub *syntax.Regexp) bool { return len(sub.Sub) > 0 }) {
		return b.addOperator(from, re)
	}
	p := part{from, re.String()}
	if _, known := b.ends[p]; !known {
		b.ends[p] = b.addOperator(from, re)
	}
	return b.ends[p]
}

var assertionOf = map[syntax.Op]syntax.EmptyOp{
	syntax.OpBeginLine: syntax.EmptyBeginLine, syntax.OpEndLine: syntax.EmptyEndLine,
	syntax.OpBeginText: syntax.EmptyBeginText, syntax.OpEndText: syntax.EmptyEndText,
	syntax.OpWordBoundary: syntax.EmptyWordBoundary, syntax.OpNoWordBoundary: syntax.EmptyNoWordBoundary,
}

func (b *builder) addOperator(from int32, re *syntax.Regexp) int32 {
	own := b.newNode()
	switch re.Op {
	case syntax.OpStar, syntax.OpPlus:
		end := b.add(b.link(from, own, 0), re.Sub[0])
		b.link(end, own, 0)
		if re.Op == syntax.OpPlus {
			return end
		}
	case syntax.OpQuest:
		b.link(from, own, 0)
		fallthrough
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			b.link(b.add(from, sub), own, 0)
		}
	default:
		b.link(from, own, assertionOf[re.Op])
	}
	return own
}

func (b *builder) addSet(from int32, ranges []rune) int32 {
	set := b.set(ranges)
	for _, e := range b.nodes[from].edges {
		if e.set == set {
			return e.to
		}
	}
	to := b.newNode()
	b.nodes[from].edges = append(b.nodes[from].edges, edge{set, to})
	return to
}

func (b *builder) set(ranges []rune) *runeSet {
	key := make([]byte, 0, 64)
	for _, r := range ranges {
		key = binary.LittleEndian.AppendUint32(key, uint32(r))
	}
	if b.sets[string(key)] == nil {
		b.sets[string(key)] = newRuneSet(ranges)
	}
	return b.sets[string(key)]
}

// casesOf returns the ranges of the characters that a literal one matches.
func casesOf(r rune, flags syntax.Flags) []rune {
	ranges := []rune{r, r}
	for other := unicode.SimpleFold(r); flags&syntax.FoldCase != 0 && other != r; other = unicode.SimpleFold(other) {
		ranges = append(ranges, other, other)
	}
	slices.Sort(ranges)
	return ranges
}
