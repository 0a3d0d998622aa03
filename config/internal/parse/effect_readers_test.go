package parse_test

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

// This file finds out from the source for which modes each field is read. A function runs in the
// modes of its callers, unless ownModes knows better. Branches are not followed, so a function that
// several modes share counts for all of them.

const module = "github.com/skeinlb/skein/"

// servingPackages act on the words of frontends and backends.
var servingPackages = []string{
	"../../...", "../../../internal/config",
	"../../../engine/...", "../../../healthcheck", "../../../internal/proto/...",
	"../../../node/dataplane", "../../../node/internal/forwarding", "../../../state",
}

type modeSet uint8

func only(m config.Mode) modeSet { return 1 << m }

// function is a function or method of servingPackages.
type function struct {
	modes  modeSet
	fixed  bool // Its callers do not change its modes.
	calls  []string
	fields []string
}

var httpMessage = regexp.MustCompile(`/(internal/proto/h1|engine/internal/(message|h2|h3|cache|files))\.`)

// ownModes returns the modes of a function in a file. Unless they are fixed, they count only if the
// source shows no caller.
func ownModes(f *types.Func, file string) (modes modeSet, fixed bool) {
	streams := only(config.HTTP) | only(config.TCP)
	switch pkg := f.Pkg().Name(); {
	case pkg == "plan" && f.Name() == "compilePlan", pkg == "parse" && f.Name() == "Run":
		return 0, true // The compiler and the parser only pass values on.
	case pkg == "config", pkg == "plan", strings.HasPrefix(f.Pkg().Path(), module+"config/"):
		return 0, false
	case httpMessage.MatchString(f.String()), strings.HasPrefix(file, "h2_"):
		return only(config.HTTP), true
	case strings.HasPrefix(file, "datagram"):
		return only(config.UDP), true
	case pkg == "proxy", pkg == "exchange":
		return streams, false
	}
	return streams | only(config.UDP), false
}

// fieldReaders returns the modes in which each field is read, by "package.Type.Field".
func fieldReaders(t *testing.T) map[string]modeSet {
	functions := loadFunctions(t)
	for _, f := range functions {
		for _, name := range f.calls {
			if callee := functions[name]; callee != nil && callee != f && !callee.fixed {
				callee.modes = 0
			}
		}
	}
	readers := map[string]modeSet{}
	var visit func(*function)
	visit = func(f *function) {
		for _, field := range f.fields {
			readers[field] |= f.modes
		}
		for _, name := range f.calls {
			if callee := functions[name]; callee != nil && !callee.fixed && f.modes&^callee.modes != 0 {
				callee.modes |= f.modes
				visit(callee)
			}
		}
	}
	for _, f := range functions {
		visit(f)
	}
	return readers
}

// loadFunctions returns the functions of servingPackages by their full names.
func loadFunctions(t *testing.T) map[string]*function {
	args := []string{"list", "-export", "-deps", "-json=ImportPath,Dir,Export,GoFiles,DepOnly"}
	out, err := exec.Command("go", append(args, servingPackages...)...).Output()
	if err != nil {
		t.Fatal(err)
	}
	functions, exports, positions := map[string]*function{}, map[string]string{}, token.NewFileSet()
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	checker := types.Config{Importer: importer.ForCompiler(positions, "gc", open)}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); { // Dependencies come first.
		var p struct {
			ImportPath, Dir, Export string
			GoFiles                 []string
			DepOnly                 bool
		}
		if err := list.Decode(&p); err != nil {
			t.Fatal(err)
		}
		exports[p.ImportPath] = p.Export
		if p.DepOnly || p.ImportPath == module+"engine/internal/kit" {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
		info := &types.Info{
			Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
			Selections: map[*ast.SelectorExpr]*types.Selection{},
		}
		if _, err := checker.Check(p.ImportPath, positions, files, info); err != nil {
			t.Fatal(err)
		}
		for i, file := range files {
			for _, decl := range file.Decls {
				if decl, ok := decl.(*ast.FuncDecl); ok {
					object, f := info.Defs[decl.Name].(*types.Func), readFunction(decl, info)
					f.modes, f.fixed = ownModes(object, p.GoFiles[i])
					functions[object.FullName()] = f
				}
			}
		}
	}
	return functions
}

func readFunction(decl *ast.FuncDecl, info *types.Info) *function {
	f := &function{}
	for node := range ast.Preorder(decl) {
		switch node := node.(type) {
		case *ast.Ident:
			if callee, ok := info.Uses[node].(*types.Func); ok {
				f.calls = append(f.calls, callee.Origin().FullName())
			}
		case *ast.SelectorExpr:
			if s := info.Selections[node]; s != nil && s.Kind() == types.FieldVal {
				f.fields = append(f.fields, declaringType(s).String()+"."+s.Obj().Name())
			}
		}
	}
	return f
}

// declaringType returns the struct that has the selected field, which may be an embedded one.
func declaringType(s *types.Selection) (owner types.Type) {
	next := s.Recv()
	for _, i := range s.Index() {
		if p, ok := next.Underlying().(*types.Pointer); ok {
			next = p.Elem()
		}
		owner, next = types.Unalias(next), next.Underlying().(*types.Struct).Field(i).Type()
	}
	return owner
}
