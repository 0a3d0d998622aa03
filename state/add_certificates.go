package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/base/subject"
)

// AddCertificates stores certificates in one step, and as one entry of the history. It skips those
// that the store has, because two hosts may start with the same files at the same time. So it never
// replaces a certificate. If one of the others is refused, nothing changes.
type AddCertificates struct {
	Each []NewCertificate
	By   string
	At   time.Time
}

// NewCertificate is one certificate of AddCertificates.
type NewCertificate struct {
	Name  string
	Pairs []CertificatePair
}

func (AddCertificates) isCommand() {}

func (v *View) addCertificates(c AddCertificates) Result {
	var added []Certificate
	seen := map[string]bool{}
	for _, one := range c.Each {
		if _, known := v.certificate(one.Name); known || seen[one.Name] {
			continue
		}
		next, r := v.imported(PutCertificate{one.Name, one.Pairs, c.By, c.At}, len(v.Certificates)+len(added))
		if r.Code != OK {
			return r
		}
		added, seen[one.Name] = append(added, next), true
	}
	if len(added) == 0 {
		return refuse(Exists, "the command has no new certificate")
	}
	v.Certificates = slices.Concat(v.Certificates, added)
	slices.SortFunc(v.Certificates, func(a, b Certificate) int { return cmp.Compare(a.Name, b.Name) })
	return Result{}
}

// addedCertificates returns the entry of the history for c. It begins as that of a single import
// does, because events take their kind and name from the first two words.
func (t transition) addedCertificates(c AddCertificates) Past {
	const named = 3
	var names []string
	for _, stored := range t.after.Certificates {
		if stored.Index == t.after.Index {
			names = append(names, stored.Name)
		}
	}
	words := "certificate " + names[0] + " imported"
	if len(names) > 1 {
		words += ", with " + strings.Join(names[1:min(len(names), named)], ", ")
	}
	if len(names) > named {
		words += fmt.Sprintf(" and %d more", len(names)-named)
	}
	return Past{At: c.At, By: c.By, What: words, About: subject.SetOf(subject.Certificate, names...)}
}
