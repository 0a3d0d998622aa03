package config

// Backends returns the names of the backends that f and its routes send to. A name may be there more than once.
func (f *Frontend) Backends() (names []string) {
	if f.Backend != "" {
		names = append(names, f.Backend)
	}
	for _, r := range f.Routes {
		names = append(names, r.Backends()...)
	}
	for _, p := range f.Passages {
		names = append(names, p.Backends()...)
	}
	return names
}

// backendsByName is for many lookups, where Backend would search all backends each time.
func (c *Config) backendsByName() map[string]*Backend {
	named := make(map[string]*Backend, len(c.Backends))
	for _, b := range c.Backends {
		named[b.Name] = b
	}
	return named
}
