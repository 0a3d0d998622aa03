package state

import (
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state/cert"
)

// WithdrawCertificates says that the files of certificates have left a host, so that
// certificates = "*" no longer chooses them. They stay stored, for a configuration that names them.
// With Undo, their files are back. Names that the store lacks are ignored.
type WithdrawCertificates struct {
	Names []string
	Undo  bool `json:",omitempty"`
	By    string
	At    time.Time
}

func (WithdrawCertificates) isCommand() {}

func (v *View) withdrawCertificates(c WithdrawCertificates) Result {
	if len(c.Names) == 0 {
		return refuse(Invalid, "the command names no certificate")
	}
	v.Certificates = slices.Clone(v.Certificates)
	for _, name := range c.Names {
		if i, known := v.certificate(name); known {
			v.Certificates[i].Withdrawn = !c.Undo
		}
	}
	return Result{}
}

func withdrawalWords(c WithdrawCertificates) string {
	const named = 3
	words := "certificate " + strings.Join(c.Names[:min(len(c.Names), named)], ", ")
	if len(c.Names) > named {
		words += " and others"
	}
	if c.Undo {
		return words + `: the file is back, so "*" chooses it again`
	}
	return words + `: the file is gone, so "*" no longer chooses it`
}

// ServesUnnamed reports whether certificates = "*" stands for c.
func (c *Certificate) ServesUnnamed() bool {
	imported := config.ManagedNames(c.Name) == nil
	return imported && !c.Withdrawn && !slices.ContainsFunc(c.Pairs, func(p CertificatePair) bool { return cert.CheckServer(p.Chain) != nil })
}

// unnamedCertificates returns the sorted names for which certificates = "*" stands.
func (v *View) unnamedCertificates() (names []string) {
	for i := range v.Certificates {
		if v.Certificates[i].ServesUnnamed() {
			names = append(names, v.Certificates[i].Name)
		}
	}
	return names
}
