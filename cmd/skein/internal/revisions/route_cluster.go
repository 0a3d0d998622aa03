package revisions

import (
	"cmp"
	"context"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
)

// askedCluster is a decision.Cluster that asks the agent only for what the decision needs.
type askedCluster struct {
	ctx   context.Context
	agent *client.Client
	err   error // the first request that has failed

	byBackend    map[string]*document.Status
	askedOne     bool
	certificates map[string][]string // nil until all were asked for
}

func (c *askedCluster) ServersOf(frontend, backend string) (healthy int, serves, known bool) {
	if c.byBackend[backend] == nil {
		ctx, cancel := context.WithTimeout(c.ctx, session.ChangeTimeout)
		defer cancel()
		s, err := c.agent.StatusOf(ctx, document.Selection{Backends: []string{backend}})
		if err != nil {
			c.err = cmp.Or(c.err, err)
			return 0, false, false
		}
		c.byBackend[backend] = s
	}
	return c.byBackend[backend].ServersOf(frontend, backend)
}

// CertificateNames asks for the first certificate alone, which usually is the right one.
func (c *askedCluster) CertificateNames(certificate string) (names []string, known bool) {
	ctx, cancel := context.WithTimeout(c.ctx, session.ChangeTimeout)
	defer cancel()
	if !c.askedOne {
		c.askedOne = true
		if one, err := c.agent.Certificate(ctx, certificate); err == nil { // The list reports a failure.
			return one.Names(), one.Names() != nil
		}
	}
	if c.certificates == nil {
		list, err := c.agent.Certificates(ctx)
		if err != nil {
			c.err = cmp.Or(c.err, err)
			return nil, false
		}
		c.certificates = map[string][]string{}
		for _, one := range list.Certificates {
			c.certificates[one.Name] = one.Names()
		}
	}
	return c.certificates[certificate], c.certificates[certificate] != nil
}
