package importer

import (
	"errors"
	"slices"
	"time"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/state/cert"
)

// noteUnusableCertificates makes a decision of each certificate that skein would refuse to load.
// The other programs also accept one that has expired, or that has only a common name.
func noteUnusableCertificates(d *draft.Draft, read func(path string) ([]byte, error)) {
	for _, use := range d.Node.CertificateUses {
		if refusal, ok := errors.AsType[*cert.Error](loadCertificate(use.Certificate, read)); ok {
			d.Notes.Add(draft.Note{
				Place: use.Place, Kind: draft.Decide, What: use.What,
				Why: "skein refuses " + use.Chain + ": " + refusal.What, Way: refusal.Hint,
			})
		}
	}
}

// loadCertificate checks c as a node does. Without access to the key, it checks only the purpose.
func loadCertificate(c draft.Certificate, read func(path string) ([]byte, error)) error {
	var files []cert.File
	for _, path := range slices.Compact([]string{c.Chain, c.Key}) {
		text, err := read(path)
		if err != nil && files != nil && !c.Client {
			return cert.CheckServer(files[0].PEM)
		} else if err != nil {
			return err
		}
		files = append(files, cert.File{Name: path, PEM: text})
	}
	load := cert.Read
	if c.Client {
		load = cert.ReadClient
	}
	_, _, err := load(files, time.Now())
	return err
}
