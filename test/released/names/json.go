package names

import (
	"go/ast"
	"path/filepath"
	"reflect"
	"strings"
)

// jsonFields lists the fields of the API's documents by their names in JSON. The comparison of the
// Go API does not see those.
func jsonFields(root string) (names []string, err error) {
	files, err := parse(filepath.Join(root, "api", "document"))
	for _, f := range files {
		owner := ""
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.TypeSpec:
				owner = n.Name.Name
			case *ast.FuncDecl:
				return false
			case *ast.Field:
				if n.Tag == nil || !ast.IsExported(owner) {
					break
				}
				name, _, _ := strings.Cut(reflect.StructTag(strings.Trim(n.Tag.Value, "`")).Get("json"), ",")
				if name != "" && name != "-" {
					names = append(names, "json "+owner+"."+name)
				}
			}
			return true
		})
	}
	return names, err
}
