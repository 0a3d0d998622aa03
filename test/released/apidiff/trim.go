package main

import (
	"archive/zip"
	"bytes"
	"fmt"
	"go/token"
	"go/types"
	"os"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
)

// trim copies a file of `apidiff -m -w` without what nothing is promised for: other packages,
// source positions, and the types of unexported fields and methods. The entry of a promised package
// also describes all internal types that it still refers to.
func trim(from, to string) error {
	module, err := readModule(from)
	if err != nil {
		return err
	}
	hideUnexported(module)
	var trimmed bytes.Buffer
	archive := zip.NewWriter(&trimmed)
	entry, err := archive.Create("module")
	if err != nil {
		return err
	}
	if _, err := entry.Write([]byte(module.Path)); err != nil {
		return err
	}
	for _, pkg := range module.Packages {
		entry, err := archive.Create(pkg.Path() + ".x")
		if err != nil {
			return err
		}
		if err := gcexportdata.Write(entry, token.NewFileSet(), pkg); err != nil {
			return fmt.Errorf("write %s: %w", pkg.Path(), err)
		}
	}
	if err := archive.Close(); err != nil {
		return err
	}
	return os.WriteFile(to, trimmed.Bytes(), 0o644)
}

// hideUnexported replaces the types of unexported fields and methods, which lead to most of the
// program. It keeps what importers can observe: whether a struct is comparable, and which
// interfaces a type implements.
func hideUnexported(m *apidiff.Module) {
	all := reachableFrom(m)
	required := map[string]bool{} // Interfaces have methods of these names.
	for named := range all {
		if i, ok := named.Underlying().(*types.Interface); ok {
			for method := range i.Methods() {
				required[method.Name()] = true
			}
		}
	}
	for named := range all {
		if named.TypeParams().Len() > 0 { // Its arguments decide whether it is comparable.
			continue
		}
		for f := range named.Methods() {
			if !f.Exported() && !required[f.Name()] {
				empty := types.NewSignatureType(f.Signature().Recv(), nil, nil, nil, nil, false)
				*f = *types.NewFunc(token.NoPos, f.Pkg(), f.Name(), empty)
			}
		}
		if s, ok := named.Underlying().(*types.Struct); ok {
			for f := range s.Fields() {
				if !f.Exported() && !f.Embedded() {
					*f = *types.NewField(token.NoPos, f.Pkg(), f.Name(), placeholder(f.Type()), false)
				}
			}
		}
	}
}

// placeholder returns a small type that is comparable if t is.
func placeholder(t types.Type) types.Type {
	if types.Comparable(t) {
		return types.Typ[types.Int]
	}
	return types.NewSlice(types.Typ[types.Int])
}
