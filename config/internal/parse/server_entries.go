package parse

import (
	"fmt"
	"slices"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// WithServers joins the entries to the model in one pass, and shares all other parts with c. That
// lets the engine compile only the changed backends. The text is parsed again only where a rule
// or a derived setting reaches from a server to other blocks.
func (r reparser) WithServers(c *config.Config, entries []config.ServerEntry) (*config.Config, config.Diagnostics) {
	r.entries = entries
	p := NewParser("", nil)
	p.fresh, p.serverEntries = true, entriesByBackend(entries)
	joined := *c
	joined.Backends = slices.Clone(c.Backends)
	for i, b := range c.Backends {
		if p.serverEntries[b.Name] == nil {
			continue
		}
		defaults, written := config.NotesOfConfig(c).ServerDefaults[b.Name]
		if !written {
			defaults = p.defaults.server
		}
		joined.Backends[i] = new(*b)
		p.joinEntries(joined.Backends[i], defaults)
		if len(joined.Backends[i].Servers) > len(b.Servers) {
			p.validateHashSize(joined.Backends[i])
		}
	}
	if p.Errors.Total > 0 {
		return nil, p.Found()
	}
	if !reachesOtherBlocks(&joined, p.serverEntries) {
		config.SetRereader(&joined, r)
		return &joined, nil
	}
	p = r.parser(c.Backends[0].Pos.File, c)
	whole, found := p.finish()
	if whole == nil {
		return nil, slices.DeleteFunc(found, func(d config.Diagnostic) bool { return d.Severity != config.Error })
	}
	config.SetRereader(whole, r)
	return whole, nil
}

func entriesByBackend(entries []config.ServerEntry) map[string][]config.ServerEntry {
	all := map[string][]config.ServerEntry{}
	for _, e := range entries {
		all[e.Backend] = append(all[e.Backend], e)
	}
	return all
}

// joinEntries gives be a new list of servers, if it has entries.
func (p *Parser) joinEntries(be *config.Backend, defaults config.Server) {
	entries := p.serverEntries[be.Name]
	if entries == nil {
		return
	}
	at := p.ranges[be]
	if be.Files != nil || be.HAProxy != nil {
		p.Errorf(at, "choose a backend with servers", "backend %q responds by itself, and has no servers", be.Name)
		return
	}
	named := map[string]bool{}
	for _, e := range entries {
		named[e.Server] = true
	}
	be.Servers = slices.DeleteFunc(slices.Clone(be.Servers), func(s *config.Server) bool { return named[s.Name] })
	for _, e := range entries {
		if e.Address == "" {
			continue
		}
		if !config.GoodServerName(e.Server) {
			hint := fmt.Sprintf("use letters, digits, '-', '_' and '.', at most %d, a letter or digit first", config.MaxName)
			p.Errorf(at, hint, "%q cannot be the name of a server", e.Server)
		}
		s := defaults
		s.Name, s.Pos = e.Server, be.Pos
		if e.Weight != 0 {
			s.Weight = e.Weight
		}
		p.serverPlace(&s, syntax.Text{Value: e.Address, Range: at})
		be.Servers = append(be.Servers, &s)
	}
	if len(be.Servers) == 0 {
		p.Errorf(at, "add another server first, or disable this one", "backend %q would have no server", be.Name)
	}
}

// reachesOtherBlocks reports whether the parser would compare the servers of a backend with
// entries to anything outside of them. It does so for unix sockets, for frontends that the kernel
// forwards, and for sites that share a server while one of them sets identity headers.
func reachesOtherBlocks(c *config.Config, entries map[string][]config.ServerEntry) bool {
	identifies := false
	for _, f := range c.Frontends {
		if f.Forwarding != config.ForwardProxy && entries[f.Backend] != nil {
			return true
		}
		withholds := func(r *config.Route) bool { return r.Site != nil && len(r.Site.Withheld) > 0 }
		identifies = identifies || slices.ContainsFunc(f.Routes, withholds)
	}
	added := map[string]string{} // the backend, by address
	for _, b := range c.Backends {
		for _, e := range entries[b.Name] {
			if e.Address == "" {
				continue
			}
			if s := b.Server(e.Server); s.Socket != "" {
				return true
			} else if identifies {
				added[s.Where()] = b.Name
			}
		}
	}
	return identifies && slices.ContainsFunc(c.Backends, func(b *config.Backend) bool {
		return slices.ContainsFunc(b.Servers, func(s *config.Server) bool {
			other, isAdded := added[s.Where()]
			return isAdded && other != b.Name
		})
	})
}
