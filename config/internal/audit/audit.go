// Package audit checks a finished configuration for what its author probably did not mean: a route
// that bypasses an access rule, a certificate that no client would get, a cache that nobody shares.
//
// It reads no block of the text. It completes the model only where that takes the same view of the
// whole: the identity headers that a site withholds, and the content types that a text may get.
//
// The tests are in package parse, because they begin with a text.
package audit

import (
	"github.com/hashicorp/hcl/v2"

	"github.com/skeinlb/skein/config/internal/expand"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// MaxComparedRoutes bounds the routes of a frontend or a site that are compared with one another.
const MaxComparedRoutes = 2000

// Audit has a configuration, and what the checks need to know of its text. The findings go to
// Source.
type Audit struct {
	*syntax.Source
	Config    *config.Config
	Ranges    map[any]hcl.Range // The header of each object, by its pointer.
	Sites     []Site            // They are in the order of the text.
	Expansion *expand.Expansion
	Managed   []syntax.Text // The names of the certificates that are to be ordered.
	Contacts  []syntax.Text // The mail addresses of the acme block.

	// Refuse reports an error in a new text, and a warning in one that a cluster has stored.
	Refuse func(rng hcl.Range, hint, format string, args ...any)
}

// Site is what a site's own block demands of all its clients.
type Site struct {
	Name             string
	Auth             string
	NeedsCertificate bool
}

// Run makes all checks except Texts. The configuration must have no error, because a route with a
// wrong condition would seem to match everything.
func (a *Audit) Run() {
	a.warnCoalescing()
	a.validateBoundaries()
	a.validateHiddenRules()
	a.validateRules()
	a.validateCacheKeys()
	certificateCheck{a}.validate()
	a.warnOfLetsEncryptRules()
}
