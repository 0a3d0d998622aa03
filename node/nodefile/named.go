package nodefile

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/skeinlb/skein/admin/inputfile"
	"github.com/skeinlb/skein/config"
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
	listed := map[string]bool{".": true}
	for _, f := range config.SplitFiles(text) {
		for name := f.Name; !listed[name]; name = filepath.Dir(name) {
			paths, listed[name] = append(paths, filepath.Join(path, name)), true
		}
	}
	return text, paths, err
}

// Certificate is the content of the files of a certificate.
type Certificate struct {
	Pair     cert.Pair
	PEM      []byte // the chain and the key
	Warnings []string

	sum   [sha256.Size]byte // of the files
	valid [2]time.Time      // Between these times, all certificates in them are valid.
}

// ReadCertificate reads and checks the files of s, which must have exactly one key. It returns
// checked itself, which may be nil, if the files are as they were then and have not expired since.
// A reload would otherwise verify every signature again.
func ReadCertificate(s config.CertificateSource, checked *Certificate) (*Certificate, error) {
	c, err := readCertificate(s, checked)
	if err == nil || s.Key == s.Chain {
		return c, err
	}
	// As in HAProxy, the file's own key outranks an old one beside it.
	if chain, _ := inputfile.Reread(s.Chain); bytes.Contains(chain, []byte("PRIVATE KEY-----")) {
		s.Key = s.Chain
		if own, ownErr := readCertificate(s, checked); ownErr == nil {
			return own, nil
		}
	}
	return nil, err
}

func readCertificate(s config.CertificateSource, checked *Certificate) (*Certificate, error) {
	var files []cert.File
	for _, path := range slices.Compact([]string{s.Chain, s.Key}) {
		text, err := inputfile.Reread(path)
		if err != nil {
			return nil, err
		}
		files = append(files, cert.File{Name: path, PEM: text})
	}
	if err := private.Check(s.Key); err != nil {
		return nil, err
	}
	c := &Certificate{sum: sha256.Sum256(slices.Concat(files[0].PEM, []byte{0}, files[len(files)-1].PEM))}
	if now := time.Now(); checked != nil && checked.sum == c.sum && now.After(checked.valid[0]) && now.Before(checked.valid[1]) {
		return checked, nil
	}
	// A certificate that suits a server is imported as such, and need not suit a client.
	pairs, warnings, err := cert.Read(files, time.Now())
	if err != nil {
		pairs, warnings, err = cert.ReadClient(files, time.Now())
	}
	if err != nil {
		return nil, err
	}
	if len(pairs) != 1 {
		return nil, fmt.Errorf("%s has %d keys: write a certificate block for each", s.Key, len(pairs))
	}
	c.Pair, c.Warnings, c.valid = pairs[0], warnings, validity(pairs[0].Chain)
	for _, f := range files {
		c.PEM = append(c.PEM, f.Plain()...)
	}
	return c, nil
}

// validity returns the times between which all certificates of a checked chain are valid.
func validity(chain []byte) (valid [2]time.Time) {
	for block, rest := pem.Decode(chain); block != nil; block, rest = pem.Decode(rest) {
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return [2]time.Time{}
		}
		if c.NotBefore.After(valid[0]) {
			valid[0] = c.NotBefore
		}
		if valid[1].IsZero() || c.NotAfter.Before(valid[1]) {
			valid[1] = c.NotAfter
		}
	}
	return valid
}

// ErrEmptySecret is the error of ReadSecret for a file without a value.
var ErrEmptySecret = errors.New("it is empty")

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
		return value, warnings, ErrEmptySecret
	}
	return value, warnings, private.Check(path)
}

// LockedUsers returns the names that a password file locks. ReadSecret reports why it is unreadable.
func LockedUsers(path string) []string {
	text, _ := inputfile.Reread(path)
	return plaintext.LockedUsers(text)
}
