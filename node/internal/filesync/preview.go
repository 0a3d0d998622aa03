package filesync

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/nodefile"
)

// Preview reads the certificates and secrets of a host as a reload does, and returns them for a plan,
// with warnings.
// It calls refused for each that a reload would refuse. A missing one may be on another host.
func Preview(n *config.Node, refused func(path string, err error)) (all *document.PlanObjects, warnings config.Diagnostics) {
	all = &document.PlanObjects{Certificates: map[string]string{}, Secrets: map[string]string{}}
	conf := sync.OnceValue(func() *config.Config { // The check of the configuration reports its errors.
		text, _, _ := nodefile.ReadConfiguration(n.Configuration)
		c, _ := config.Parse(n.Configuration, text)
		return cmp.Or(c, &config.Config{})
	})
	read := func(s source, name string, into map[string]string) {
		object, path, _ := s.names()
		if c, err := s.read(content{}); err == nil {
			into[name], warnings = string(c.text), append(warnings, c.found...)
		} else if expired := expiredWarning(path, err); expired != nil && !usesCertificate(conf(), name) {
			warnings = append(warnings, expired...)
		} else if !errors.Is(err, fs.ErrNotExist) {
			refused(path, fmt.Errorf("%s: %w", object, err))
		}
	}
	for _, s := range n.Secrets {
		read(secret{SecretSource: s, keys: &Keys{}}, s.Name, all.Secrets)
	}
	certificates, unusable := nodefile.Certificates(n)
	for _, c := range certificates {
		read(certificate{c}, c.Name, all.Certificates)
	}
	for _, u := range unusable {
		refused(u.Path, fmt.Errorf("certificate_directory: %w", u.Err))
	}
	return all, warnings
}

// IsOutdated reports whether a host has loaded this text, and the cluster has moved on since. A
// reload leaves such a file alone.
func IsOutdated(reported []document.FileReport, text []byte) bool {
	sum := textSum(text)
	return slices.ContainsFunc(reported, func(f document.FileReport) bool { return f.Sum == sum && f.Differs && !f.Pending })
}
