package syntax

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/config"
)

// Blocks returns the blocks at the top level of a valid text, in written order.
func Blocks(text []byte) []config.WrittenBlock {
	tree, _ := hclsyntax.ParseConfig(NewSource("", text).Fold(), "", hcl.InitialPos) // It returns a body also after errors.
	return writtenBlocks(text, tree.Body.(*hclsyntax.Body))
}

func writtenBlocks(text []byte, tree *hclsyntax.Body) (all []config.WrittenBlock) {
	for _, b := range tree.Blocks {
		one := config.WrittenBlock{Type: b.Type, Labels: b.Labels, Start: b.Range().Start.Byte, Text: b.Range().SliceBytes(text)}
		tokens, _ := hclsyntax.LexConfig(one.Text, "", hcl.InitialPos)
		for _, t := range tokens {
			if t.Type != hclsyntax.TokenComment && t.Type != hclsyntax.TokenNewline && t.Type != hclsyntax.TokenComma {
				one.Tokens = append(append(one.Tokens, t.Bytes...), 0)
			}
		}
		all = append(all, one)
	}
	return all
}
