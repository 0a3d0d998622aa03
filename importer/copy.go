package importer

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// installed matches a path in a directory where packages keep a configuration. Its groups are that
// directory and the rest.
var installed = regexp.MustCompile(
	`^(.*/etc/(?:nginx|openresty|haproxy|keepalived)|.*/nginx/conf)(/.*|$)`)

// copied is where the given files lie. A file outside of /etc/nginx that names a path in there was
// copied from another host. It means the copy's file, and never that of the importing host.
type copied struct {
	dirs []string
}

// fromCopy returns opts with functions that read a copied configuration from the copy alone.
func fromCopy(files []File, opts Options) Options {
	var c copied
	for _, f := range files {
		if dir := filepath.Dir(f.Name); !slices.Contains(c.dirs, dir) {
			c.dirs = append(c.dirs, dir)
		}
	}
	host := opts
	opts.Read = func(path string) ([]byte, error) {
		for _, p := range c.places(path) {
			if b, err := host.Read(c.follow(p)); !os.IsNotExist(err) {
				return b, err
			}
		}
		return nil, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
	}
	opts.Glob, opts.List = c.first(host.Glob), c.first(host.List)
	return opts
}

// places returns where a path is looked for. The file of one site lies one level below the top of
// its copy.
func (c copied) places(path string) (all []string) {
	m := installed.FindStringSubmatch(filepath.Clean(path))
	if m == nil || !filepath.IsAbs(path) {
		return []string{path}
	}
	for _, dir := range c.dirs {
		whole, _ := filepath.Abs(dir) // Without a working directory, no relative file was read.
		if strings.HasPrefix(whole+"/", m[1]+"/") {
			return []string{path}
		}
		all = append(all, filepath.Join(dir, m[2]))
		if name := filepath.Base(whole); name == "conf.d" || strings.HasPrefix(name, "sites-") {
			all = append(all, filepath.Join(dir, "..", m[2]))
		}
	}
	return all
}

// follow keeps a link of the copy, as those in sites-enabled are, from leading to the host's file.
func (c copied) follow(path string) string {
	target, err := os.Readlink(path)
	if err != nil || !filepath.IsAbs(target) {
		return path
	}
	return c.places(target)[0]
}

// first returns a function that gives the first result of find among the places of a path.
func (c copied) first(find func(string) []string) func(string) []string {
	if find == nil {
		return nil
	}
	return func(path string) []string {
		for _, p := range c.places(path) {
			if found := find(p); found != nil {
				return found
			}
		}
		return nil
	}
}
