package draw

import (
	"errors"
	"fmt"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state/cert"
)

// CertificateHint is what to do about a refused certificate, for a hint that goes on; "" for any other error.
func CertificateHint(err error) string {
	if no := (*cert.Error)(nil); errors.As(err, &no) && no.Hint != "" {
		return term.Clean(no.Hint) + "; "
	}
	return ""
}

// CertificateFailed is failed for what may be a refused certificate, which says what to do.
func CertificateFailed(err error, outcome string) error {
	if no := (*cert.Error)(nil); errors.As(err, &no) {
		return advice.Errorf(term.Clean(no.Hint), "%s%s", term.Clean(err.Error()), outcome) // names in certificates are text of others
	}
	return advice.Explain(err)
}

// RefuseFile shows the errors in a file, and returns the command's error.
func (c *Drawer) RefuseFile(name string, found config.Diagnostics) error {
	refused := &term.Error{Code: term.ExitFailed, What: Mistakes(name, found) + "; nothing was changed"}
	if c.Output == "json" {
		refused.Diagnostics = document.Diagnostics(found)
	} else {
		c.PrintFound(found)
	}
	return refused
}

// Mistakes is the last line below a list of mistakes: "edge.hcl has 3 mistakes".
func Mistakes(name string, found config.Diagnostics) string {
	errs := 0
	for _, d := range found {
		if d.Severity == config.Error {
			errs++
		}
	}
	if errs > config.MaxFindings {
		return fmt.Sprintf("%s has more than %d errors", name, config.MaxFindings)
	}
	return fmt.Sprintf("%s has %s", name, term.Count(errs, "error"))
}

// Contents counts what a configuration holds.
func Contents(conf *config.Config) string {
	servers := 0
	for _, b := range conf.Backends {
		servers += len(b.Servers)
	}
	all := fmt.Sprintf("%s, %s, %s, %s", term.Count(len(conf.VIPs), "vip"), term.Count(len(conf.Frontends), "frontend"),
		term.Count(len(conf.Backends), "backend"), term.Count(servers, "server"))
	if len(conf.Tests) > 0 {
		all += ", " + term.Count(len(conf.Tests), "test")
	}
	return all
}

const ExpandedUsage = "print the long form of short sites"
