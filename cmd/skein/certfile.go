package main

import (
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/advice"
	"github.com/skeinlb/skein/internal/base/inputfile"
	"github.com/skeinlb/skein/state/cert"
)

// certificateRequest reads the files of a certificate. What is wrong with them is said here, before anything is sent, as `skein run` says it.
func (c *cli) certificateRequest(paths []string, client bool) (req document.CertificateRequest, err error) {
	var files []cert.File
	for _, path := range paths {
		name, text, err := c.readText(path, "certificate")
		if err != nil {
			return req, err
		}
		files = append(files, cert.File{Name: name, PEM: text})
	}
	_, _, err = cert.ReadClient(files, c.now())
	if err == nil && !client {
		_, _, err = cert.Read(files, c.now())
		if no, ok := errors.AsType[*cert.Error](err); ok {
			no.Hint += "; or add --client if a backend is to show it to servers"
		}
	}
	if err != nil {
		return req, certificateFailed(err, "; nothing was imported")
	}
	req.Client = client
	for _, f := range files {
		if plain := f.Plain(); len(plain) > 0 {
			req.Files = append(req.Files, document.CertificateFile{Name: f.Name, PEM: string(plain)})
		}
	}
	return req, nil
}

// certificateHint is what to do about a refused certificate, for a hint that goes on; "" for any other error.
func certificateHint(err error) string {
	if no := (*cert.Error)(nil); errors.As(err, &no) && no.Hint != "" {
		return term.Clean(no.Hint) + "; "
	}
	return ""
}

// certificateFailed is failed for what may be a refused certificate, which says what to do.
func certificateFailed(err error, outcome string) error {
	if no := (*cert.Error)(nil); errors.As(err, &no) {
		return advice.Errorf(term.Clean(no.Hint), "%s%s", term.Clean(err.Error()), outcome) // names in certificates are text of others
	}
	return advice.Explain(err)
}

// readRoots reads the file of --ca-file, in any form in which certificates are imported.
func (c *cli) readRoots() (*x509.CertPool, error) {
	text, err := inputfile.Read(c.caAt)
	if err != nil {
		return nil, advice.Explain(fmt.Errorf("read the CA: %w", err))
	}
	roots := x509.NewCertPool()
	asItIs := roots.AppendCertsFromPEM(text) // also of a large store with one damaged entry
	file := cert.File{Name: c.caAt, PEM: text}
	if !roots.AppendCertsFromPEM(file.Plain()) && !asItIs {
		return nil, advice.Errorf("copy cluster/ca.crt from the data_dir of a node", "read the CA: %s holds no certificate", c.caAt)
	}
	return roots, nil
}
