package syntax

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// shift copies the tree of a file to the file's place in the text of a directory.
type shift struct {
	file         string
	lines, bytes int
	failed       bool // The tree has an expression that the language has no use for.
}

func (s *shift) of(r hcl.Range) hcl.Range {
	if r == (hcl.Range{}) {
		return r
	}
	r.Filename = s.file
	r.Start.Line, r.Start.Byte = r.Start.Line+s.lines, r.Start.Byte+s.bytes
	r.End.Line, r.End.Byte = r.End.Line+s.lines, r.End.Byte+s.bytes
	return r
}

// each returns the results of f for all, which may be nil.
func each[S ~[]T, T any](all S, f func(T) T) S {
	if all == nil {
		return nil
	}
	next := make(S, len(all))
	for i, one := range all {
		next[i] = f(one)
	}
	return next
}

func (s *shift) block(b *hclsyntax.Block) *hclsyntax.Block {
	body := &hclsyntax.Body{
		Attributes: make(hclsyntax.Attributes, len(b.Body.Attributes)), Blocks: each(b.Body.Blocks, s.block),
		SrcRange: s.of(b.Body.SrcRange), EndRange: s.of(b.Body.EndRange),
	}
	for name, a := range b.Body.Attributes {
		body.Attributes[name] = &hclsyntax.Attribute{
			Name: a.Name, Expr: s.expression(a.Expr), SrcRange: s.of(a.SrcRange), NameRange: s.of(a.NameRange), EqualsRange: s.of(a.EqualsRange),
		}
	}
	return &hclsyntax.Block{
		Type: b.Type, Labels: each(b.Labels, func(label string) string { return label }), Body: body,
		TypeRange: s.of(b.TypeRange), LabelRanges: each(b.LabelRanges, s.of),
		OpenBraceRange: s.of(b.OpenBraceRange), CloseBraceRange: s.of(b.CloseBraceRange),
	}
}

func (s *shift) expression(e hclsyntax.Expression) hclsyntax.Expression {
	switch e := e.(type) {
	case *hclsyntax.LiteralValueExpr:
		return &hclsyntax.LiteralValueExpr{Val: e.Val, SrcRange: s.of(e.SrcRange)}
	case *hclsyntax.TemplateExpr:
		return &hclsyntax.TemplateExpr{Parts: each(e.Parts, s.expression), SrcRange: s.of(e.SrcRange)}
	case *hclsyntax.TemplateWrapExpr:
		return &hclsyntax.TemplateWrapExpr{Wrapped: s.expression(e.Wrapped), SrcRange: s.of(e.SrcRange)}
	case *hclsyntax.TupleConsExpr:
		return &hclsyntax.TupleConsExpr{Exprs: each(e.Exprs, s.expression), SrcRange: s.of(e.SrcRange), OpenRange: s.of(e.OpenRange)}
	case *hclsyntax.ObjectConsExpr:
		return &hclsyntax.ObjectConsExpr{Items: each(e.Items, s.item), SrcRange: s.of(e.SrcRange), OpenRange: s.of(e.OpenRange)}
	case *hclsyntax.ObjectConsKeyExpr:
		return &hclsyntax.ObjectConsKeyExpr{Wrapped: s.expression(e.Wrapped), ForceNonLiteral: e.ForceNonLiteral}
	case *hclsyntax.ParenthesesExpr:
		return &hclsyntax.ParenthesesExpr{Expression: s.expression(e.Expression), SrcRange: s.of(e.SrcRange)}
	case *hclsyntax.ScopeTraversalExpr:
		return &hclsyntax.ScopeTraversalExpr{Traversal: each(e.Traversal, s.step), SrcRange: s.of(e.SrcRange)}
	case *hclsyntax.RelativeTraversalExpr:
		return &hclsyntax.RelativeTraversalExpr{Source: s.expression(e.Source), Traversal: each(e.Traversal, s.step), SrcRange: s.of(e.SrcRange)}
	case *hclsyntax.UnaryOpExpr:
		return &hclsyntax.UnaryOpExpr{Op: e.Op, Val: s.expression(e.Val), SrcRange: s.of(e.SrcRange), SymbolRange: s.of(e.SymbolRange)}
	case *hclsyntax.BinaryOpExpr:
		return &hclsyntax.BinaryOpExpr{LHS: s.expression(e.LHS), Op: e.Op, RHS: s.expression(e.RHS), SrcRange: s.of(e.SrcRange)}
	case *hclsyntax.FunctionCallExpr:
		return &hclsyntax.FunctionCallExpr{
			Name: e.Name, Args: each(e.Args, s.expression), ExpandFinal: e.ExpandFinal,
			NameRange: s.of(e.NameRange), OpenParenRange: s.of(e.OpenParenRange), CloseParenRange: s.of(e.CloseParenRange),
		}
	}
	s.failed = true
	return e
}

func (s *shift) item(i hclsyntax.ObjectConsItem) hclsyntax.ObjectConsItem {
	return hclsyntax.ObjectConsItem{KeyExpr: s.expression(i.KeyExpr), ValueExpr: s.expression(i.ValueExpr)}
}

func (s *shift) step(t hcl.Traverser) hcl.Traverser {
	switch t := t.(type) {
	case hcl.TraverseRoot:
		return hcl.TraverseRoot{Name: t.Name, SrcRange: s.of(t.SrcRange)}
	case hcl.TraverseAttr:
		return hcl.TraverseAttr{Name: t.Name, SrcRange: s.of(t.SrcRange)}
	case hcl.TraverseIndex:
		return hcl.TraverseIndex{Key: t.Key, SrcRange: s.of(t.SrcRange)}
	}
	s.failed = true
	return t
}
