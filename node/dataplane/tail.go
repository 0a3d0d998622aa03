package dataplane

import "github.com/skeinlb/skein/internal/tail"

// Tail returns the engine's hub of finished requests, or nil if the engine has none.
func (p *Plane) Tail() *tail.Hub {
	if e, ok := p.engine.(interface{ Tail() *tail.Hub }); ok {
		return e.Tail()
	}
	return nil
}
