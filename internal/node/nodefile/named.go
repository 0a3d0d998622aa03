package nodefile

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/admin/inputfile"
	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/internal/base/private"
	"github.com/skeinlb/skein/state/cert"
)

// ReadConfiguration returns the text of the configuration in a file or a directory. A change of the
// text changes the stamp of one of paths, which it also returns with an error.
func ReadConfiguration(path string) (text []byte, paths []string, err error) {
	paths = []string{path}
	if !inputfile.IsDirectory(path) {
		text, err = inputfile.Reread(path)
		return text, paths, err
	}
	text, err = inputfile.ReadDirectory(path)
	for _, f := range config.SplitFiles(text) {
		for name := f.Name; name != "."; name = filepath.Dir(name) {
			paths = append(paths, filepath.Join(path, name))
		}
	}
	return text, paths, err
}

// Certificate is the content of the files of a certificate.
type Certificate struct {
	Pair     cert.Pair
	PEM      []byte // the chain and the key
	Warnings []string
}

// ReadCertificate reads and checks the files of s, which must have exactly one key.
func ReadCertificate(s config.CertificateSource) (c Certificate, err error) {
	var files []cert.File
	for _, path := range []string{s.Chain, s.Key} {
		text, err := inputfile.Reread(path)
		if err != nil {
			return c, err
		}
		if files == nil || s.Key != s.Chain {
			files = append(files, cert.File{Name: path, PEM: text})
		}
	}
	if err := private.Check(s.Key); err != nil {
		return c, err
	}
	pairs, warnings, err := cert.ReadClient(files, time.Now())
	if err != nil {
		return c, err
	}
	if len(pairs) != 1 {
		return c, fmt.Errorf("%s has %d keys: write a certificate block for each", s.Key, len(pairs))
	}
	c.Pair, c.Warnings = pairs[0], warnings
	// A certificate that suits a server is imported as such, and need not suit a client.
	if _, asServer, err := cert.Read(files, time.Now()); err == nil {
		c.Warnings = asServer
	}
	for _, f := range files {
		c.PEM = append(c.PEM, f.Plain()...)
	}
	return c, nil
}

// ReadSecret reads and checks the file of a secret block. If only its mode is wrong, it also
// returns the value. The warnings never show the value.
func ReadSecret(path string) (value []byte, warnings config.Diagnostics, err error) {
	text, err := inputfile.Reread(path)
	if err != nil {
		return nil, nil, err
	}
	value, dropped, err := plaintext.Secret(text)
	if err != nil {
		return nil, nil, err
	}
	for _, line := range dropped {
		d := config.Diagnostic{Severity: config.Warning, Pos: config.Pos{File: path, Line: line.Number, Column: 1}}
		d.Summary, d.Hint = line.Warning()
		warnings = append(warnings, d)
	}
	if len(value) == 0 {
		return value, warnings, errors.New("it is empty")
	}
	return value, warnings, private.Check(path)
}
