package config

import (
	"path"
	"slices"
	"strings"
)

// CertificatesIn returns the certificates of a directory whose files have these sorted names. The
// rules are those of HAProxy's `crt`, so that both programs can use one directory.
func CertificatesIn(dir string, files []string) (all []CertificateSource) {
	for _, file := range files {
		ending := path.Ext(file)
		if strings.HasPrefix(file, ".") || slices.Contains([]string{".key", ".issuer", ".ocsp", ".sctl"}, ending) {
			continue
		}
		key := file
		for _, beside := range []string{strings.TrimSuffix(file, ending) + ".key", file + ".key"} {
			if _, found := slices.BinarySearch(files, beside); found {
				key = beside
			}
		}
		all = append(all, CertificateSource{certificateName(file), path.Join(dir, file), path.Join(dir, key)})
	}
	return all
}

// certificateName names a certificate after its file. A name cannot begin with the signs that
// stand for a wildcard, and without them it would be that of the domain's own certificate.
func certificateName(file string) string {
	if ending := path.Ext(file); ending == ".pem" || ending == ".crt" || ending == ".cer" {
		file = strings.TrimSuffix(file, ending)
	}
	if strings.HasPrefix(file, "*.") || strings.HasPrefix(file, "_.") {
		file = "wildcard" + file[1:]
	}
	return AsName(file)
}
