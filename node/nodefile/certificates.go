package nodefile

import (
	"cmp"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/skeinlb/skein/admin/inputfile"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/privsep"
)

// Unusable is a directory of certificates that cannot be listed, or a file in it that has no name
// of its own.
type Unusable struct {
	Path string
	Err  error
}

// Certificates returns the certificates of the blocks of n, and then those in its directories. A
// file that a block names belongs to that block.
func Certificates(n *config.Node) (all []config.CertificateSource, unusable []Unusable) {
	all = slices.Clip(n.Certificates)
	if len(n.CertificateDirectories) == 0 {
		return all, nil
	}
	named, files := map[string]bool{}, map[string][]string{} // by path; by the certificate's name
	for _, c := range n.Certificates {
		named[c.Chain], named[c.Key], files[c.Name] = true, true, []string{c.Chain}
	}
	var found []config.CertificateSource
	for _, dir := range n.CertificateDirectories {
		names, err := filesIn(dir)
		if err != nil {
			unusable = append(unusable, Unusable{dir, err})
		}
		for _, c := range config.CertificatesIn(dir, names) {
			if !named[c.Chain] {
				named[c.Chain], files[c.Name] = true, append(files[c.Name], c.Chain)
				found = append(found, c)
			}
		}
	}
	// Neither of two files with one name counts, or a stray copy could replace a site's certificate.
	for _, c := range found {
		other := cmp.Or(slices.DeleteFunc(slices.Clone(files[c.Name]), func(path string) bool { return path == c.Chain })...)
		if other == "" {
			all = append(all, c)
			continue
		}
		err := fmt.Errorf("%s would be the certificate %q too: rename one of them, or write a certificate block for it", other, c.Name)
		unusable = append(unusable, Unusable{c.Chain, err})
	}
	return all, unusable
}

// filesIn returns the sorted names of what is in dir, except for directories and links to them.
func filesIn(dir string) (names []string, err error) {
	entries, err := privsep.ReadDir(dir)
	for _, e := range entries {
		isDirectory := e.IsDir() || e.Type()&fs.ModeSymlink != 0 && inputfile.IsDirectory(filepath.Join(dir, e.Name()))
		if !isDirectory {
			names = append(names, e.Name())
		}
	}
	return names, err
}
