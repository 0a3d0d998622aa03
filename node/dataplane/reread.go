package dataplane

import (
	"context"
	"errors"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine"
)

// Reread reads the files that the configuration in force names again, and returns what is wrong
// with them. Those of lists, servers and countries are followed anyway.
func (p *Plane) Reread() error {
	e, real := p.engine.(*engine.Engine)
	if !real || p.idle {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var err error
	if e.RereadFiles() {
		err = p.reconcile(p.applied)
	}
	problems := e.Problems()
	return errors.Join(err, problems.Pages, problems.Revoked)
}

// RefusedLists reads the files of allowed addresses again, and returns those that are refused
// although they have lost an address.
func (p *Plane) RefusedLists(ctx context.Context) (refused []document.FileResult) {
	for _, l := range p.sources.Lists().RereadAllowed(ctx) {
		kept := l.NotRemoved()
		refused = append(refused, document.FileResult{
			Object: "list " + l.Name, Path: l.Source.Address, State: document.FileRefused,
			Error: document.Errorf(document.CodeBadRequest, kept.Hint, "%v", kept),
		})
	}
	return refused
}
