package hostcheck

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/config"
)

// maxEntries bounds the search for links in a root that holds a great many files.
const maxEntries = 10_000

// OutsideLinks describes the symbolic links directly below a root that skein does not follow.
type OutsideLinks struct{ Root, Summary, Hint string }

// FindOutsideLinks looks into each root of conf that this host has. conf may be nil.
func FindOutsideLinks(conf *config.Config) (all []OutsideLinks) {
	if conf == nil {
		return nil
	}
	for _, b := range conf.Backends {
		if b.Files == nil {
			continue
		}
		names, dirs := outsideLinks(b.Files)
		if names == nil {
			continue
		}
		for i, dir := range dirs {
			dirs[i] = strconv.Quote(dir)
		}
		found := OutsideLinks{
			Root:    b.Files.Root,
			Summary: fmt.Sprintf("links that lead outside %s are not served: %s", b.Files.Root, strings.Join(names, ", ")),
			Hint:    fmt.Sprintf("if their files are public, write links = [%s] in each files block with this root", strings.Join(dirs, ", ")),
		}
		if !slices.Contains(all, found) {
			all = append(all, found)
		}
	}
	return all
}

// outsideLinks returns the names of such links, and the value of `links` that permits them.
func outsideLinks(f *config.Files) (names, dirs []string) {
	dirs = slices.Clone(f.Links)
	for _, name := range linksIn(f.Root) {
		if name[0] == '.' && name != ".well-known" && !f.DotFiles {
			continue // It is never served.
		}
		target, err := filepath.EvalSymlinks(filepath.Join(f.Root, name))
		if err != nil || liesIn(target, f.Root) || liesIn(target, f.Links...) {
			continue
		}
		if info, err := os.Stat(target); err == nil && !info.IsDir() {
			target = filepath.Dir(target)
		}
		names = append(names, name)
		if !liesIn(target, dirs...) {
			dirs = append(dirs, target)
		}
	}
	return names, dirs
}

// linksIn returns the sorted names of the links in a directory. Other checks report one that cannot
// be read.
func linksIn(path string) (names []string) {
	dir, err := os.Open(path + "/") // With the slash, a named pipe fails at once.
	if err != nil {
		return nil
	}
	defer func() { _ = dir.Close() }()
	entries, _ := dir.ReadDir(maxEntries)
	for _, e := range entries {
		if e.Type() == fs.ModeSymlink {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	return names
}

// liesIn reports whether a path without links is one of the directories, or below one.
func liesIn(path string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		dir, err := filepath.EvalSymlinks(dir)
		return err == nil && strings.HasPrefix(path+"/", dir+"/")
	})
}

func linkWarnings(file string, text []byte, conf *config.Config) (found config.Diagnostics) {
	for _, l := range FindOutsideLinks(conf) {
		d := WarningAt(file, text, l.Root)
		d.Summary, d.Hint = l.Summary, l.Hint
		found = append(found, d)
	}
	return found
}
