package importer

import (
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/node/parent"
)

// permitPaths gives node.hcl the logs, sockets and other files of the text that the agent could not
// open. Each entry is one file, because the parent opens all below a directory as root.
func (res *Result) permitPaths(d *draft.Draft, check draft.Check, files []draft.File, mode func(path string) (fs.FileMode, error)) {
	name := "edge.hcl"
	if config.SplitFiles(res.Text) != nil {
		name = ""
	}
	c, _ := config.ParseFile(name, res.Text) // The report has its errors.
	read, write := parent.Unlisted(c)
	res.ReadPaths = slices.DeleteFunc(read, func(path string) bool { return isPublic(path, mode) })
	res.WritePaths = write
	d.PermitPaths(check, files, res.ReadPaths, res.WritePaths)
}

// isPublic reports whether every user of this host can read a file. mode may be nil.
func isPublic(path string, mode func(path string) (fs.FileMode, error)) bool {
	for need := fs.FileMode(0o004); mode != nil; path, need = filepath.Dir(path), 0o001 {
		if m, err := mode(path); err != nil || m&need == 0 {
			return false
		}
		if path == "/" {
			return true
		}
	}
	return false
}
