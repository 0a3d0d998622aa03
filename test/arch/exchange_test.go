package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"testing"
)

// exchangeSource has the structs and the methods of the package exchange, by the type's name.
type exchangeSource struct {
	fset    *token.FileSet
	structs map[string]*ast.StructType
	methods map[string][]*ast.FuncDecl
}

func readExchange(t *testing.T) *exchangeSource {
	s := &exchangeSource{token.NewFileSet(), map[string]*ast.StructType{}, map[string][]*ast.FuncDecl{}}
	for _, f := range files(t) {
		if f.dir != "engine/internal/exchange" || f.test {
			continue
		}
		src, err := parser.ParseFile(s.fset, "../../"+f.path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(src, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.TypeSpec:
				if st, ok := n.Type.(*ast.StructType); ok {
					s.structs[n.Name.Name] = st
				}
			case *ast.FuncDecl:
				if n.Recv == nil {
					break
				}
				if star, ok := n.Recv.List[0].Type.(*ast.StarExpr); ok {
					name := star.X.(*ast.Ident).Name
					s.methods[name] = append(s.methods[name], n)
				}
			}
			return true
		})
	}
	return s
}

// fields returns the names of the fields of a struct, with those of the unexported ones it embeds.
func (s *exchangeSource) fields(name string) (all []string) {
	for _, f := range s.structs[name].Fields.List {
		if id, ok := f.Type.(*ast.Ident); ok && f.Names == nil && !id.IsExported() {
			all = append(all, s.fields(id.Name)...)
		} else if ok && f.Names == nil {
			all = append(all, id.Name)
		}
		for _, n := range f.Names {
			all = append(all, n.Name)
		}
	}
	return all
}

func TestAPartOfAnExchangeReadsNoOtherPartsFields(t *testing.T) {
	s := readExchange(t)
	typeOf := map[string]string{"Access": "access", "Body": "requestBody", "Attempt": "attempt", "reroute": "reroute"}
	for receiver, methods := range s.methods {
		for _, m := range methods {
			ast.Inspect(m, func(n ast.Node) bool {
				field, _ := n.(*ast.SelectorExpr)
				if field == nil || receiver == "Exchange" || field.Sel.Name == "x" {
					return true
				}
				part, _ := field.X.(*ast.SelectorExpr)
				if part == nil {
					return true
				}
				if owner := typeOf[part.Sel.Name]; owner != "" && slices.Contains(s.fields(owner), field.Sel.Name) {
					t.Errorf("%s: %s reads %s.%s; give that part a method", s.fset.Position(n.Pos()), receiver, owner, field.Sel.Name)
				}
				return true
			})
		}
	}
}
