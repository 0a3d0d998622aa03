package syntax

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/config"
)

func treeOf(text []byte) *hclsyntax.Body {
	tree, _ := hclsyntax.ParseConfig(NewSource("", text).Fold(), "", hcl.InitialPos) // It returns a body also after errors.
	return tree.Body.(*hclsyntax.Body)
}

// Tokens returns bytes that are equal for texts which differ only in comments and layout.
func Tokens(text []byte) (all []byte) {
	tokens, _ := hclsyntax.LexConfig(text, "", hcl.InitialPos)
	for _, t := range tokens {
		if t.Type != hclsyntax.TokenComment && t.Type != hclsyntax.TokenNewline && t.Type != hclsyntax.TokenComma {
			all = append(append(all, t.Bytes...), 0)
		}
	}
	return all
}

// BlockTexts returns the blocks of a valid text at every depth, by names such as
// `site "a.test" route "/api/*"`. The texts of blocks with the same name are joined.
func BlockTexts(text []byte) map[string][]byte {
	all := map[string][]byte{}
	var walk func(outer string, body *hclsyntax.Body)
	walk = func(outer string, body *hclsyntax.Body) {
		for _, b := range body.Blocks {
			name := outer + b.Type
			for _, label := range b.Labels {
				name += " " + config.Quote(label)
			}
			all[name] = append(all[name], b.Range().SliceBytes(text)...)
			walk(name+" ", b.Body)
		}
	}
	walk("", treeOf(text))
	return all
}
