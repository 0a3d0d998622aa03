package dataplane

import (
	"slices"
	"sync"

	"github.com/skeinlb/skein/internal/config"
)

// discovered finds the backends whose servers come from DNS or a source. The followers of names and
// sources get only those, so that a change does not cost them a look at every written server. Any
// goroutine may call its methods.
type discovered struct {
	mu   sync.Mutex
	memo config.BackendMemo[bool]
}

func hasDiscovered(b *config.Backend) bool {
	return slices.ContainsFunc(b.Servers, func(s *config.Server) bool { return s.Source != nil || s.Host != "" })
}

// part returns c with only those backends, and their positions in c.
func (d *discovered) part(c *config.Config) (part *config.Config, positions []int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	part = new(*c)
	part.Backends = nil
	for i, is := range d.memo.Update(c.Backends, hasDiscovered) {
		if is {
			part.Backends, positions = append(part.Backends, c.Backends[i]), append(positions, i)
		}
	}
	return part, positions
}

// fill returns c with what DNS and the sources have listed, or c itself if it needs neither.
func (p *Plane) fill(c *config.Config) *config.Config {
	part, positions := p.discovered.part(c)
	filled := p.sources.Fill(p.names.Fill(part))
	if filled == part {
		return c
	}
	whole := *filled
	whole.Backends = slices.Clone(c.Backends)
	for k, i := range positions {
		whole.Backends[i] = filled.Backends[k]
	}
	return &whole
}
