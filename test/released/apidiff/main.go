// Command apidiff prints the incompatible changes between two files that `apidiff -m -w` of
// golang.org/x/exp has written. Unlike that command, it follows a type that has moved to another
// package and left an alias behind, and compares the internal types that importers can reach.
// With the verb trim, it reduces such a file to the promised packages.
package main

import (
	"archive/zip"
	"bytes"
	"fmt"
	"go/token"
	"go/types"
	"io/fs"
	"log"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
)

func main() {
	if len(os.Args) == 4 && os.Args[1] == "trim" {
		if err := trim(os.Args[2], os.Args[3]); err != nil {
			log.Fatal(err)
		}
		return
	}
	if len(os.Args) != 3 {
		log.Fatal("usage: apidiff RELEASED CURRENT, or apidiff trim FROM TO")
	}
	released, err := readModule(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	current, err := readModule(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	for _, message := range incompatible(released, current) {
		fmt.Println("-", message)
	}
}

const modulePath = "github.com/skeinlb/skein"

// promised are the packages that are meant for other programs.
var promised = []string{"api/client", "api/document", "config"}

// readModule returns the promised packages in a file. They share their imports, so a type is the
// same object in all packages that mention it.
func readModule(file string) (*apidiff.Module, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	module, imports := &apidiff.Module{}, map[string]*types.Package{}
	for _, entry := range archive.File {
		data, err := fs.ReadFile(archive, entry.Name)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", file, err)
		}
		switch path := strings.TrimSuffix(entry.Name, ".x"); {
		case entry.Name == "module":
			module.Path = string(data)
		case slices.Contains(promised, strings.TrimPrefix(path, modulePath+"/")):
			pkg, err := gcexportdata.Read(bytes.NewReader(data), token.NewFileSet(), imports, path)
			if err != nil {
				return nil, fmt.Errorf("read %s of %s: %w", path, file, err)
			}
			module.Packages = append(module.Packages, pkg)
		}
	}
	return module, nil
}

// incompatible compares two versions of a module. It changes the types of both.
func incompatible(released, current *apidiff.Module) (messages []string) {
	for _, old := range released.Packages {
		for _, pkg := range current.Packages {
			if pkg.Path() == old.Path() {
				moveBack(old, pkg)
			}
		}
	}
	exposeInternal(released)
	exposeInternal(current)
	for _, c := range apidiff.ModuleChanges(released, current).Changes {
		if !c.Compatible {
			messages = append(messages, c.Message)
		}
	}
	return messages
}

// moveBack gives each type that old declared, and that is an alias in pkg, its previous name and
// package. The library compares fields and methods only of types in the same package.
func moveBack(old, pkg *types.Package) {
	for _, name := range old.Scope().Names() {
		was, _ := old.Scope().Lookup(name).(*types.TypeName)
		is, _ := pkg.Scope().Lookup(name).(*types.TypeName)
		if was == nil || is == nil || was.IsAlias() {
			continue
		}
		if named, ok := types.Unalias(is.Type()).(*types.Named); ok && named.Obj().Pkg() != pkg {
			*named.Obj() = *types.NewTypeName(token.NoPos, pkg, name, named)
		}
	}
}
