package config

import (
	"net/netip"
	"reflect"
	"slices"
)

// DNS, sources and commands fill a parsed configuration in. The result is a copy that shares every
// other part with the original, so its readers can find what has changed by comparing pointers.

// ChangedServers returns the positions of the backends that have other servers in c than in was.
// ok is false if more differs than servers and the networks of lists. It is also false for an equal
// text that was parsed again, because readers find routes and sites by their addresses. was may be
// nil.
func ChangedServers(was, c *Config) (positions []int, ok bool) {
	if !isFilledLike(c, was) {
		return nil, false
	}
	for i, b := range c.Backends {
		before := was.Backends[i]
		if b == before {
			continue
		}
		rest := *b
		rest.Servers = before.Servers
		if !reflect.DeepEqual(&rest, before) {
			return nil, false
		}
		if !slices.EqualFunc(b.Servers, before.Servers, func(a, b *Server) bool { return *a == *b }) {
			positions = append(positions, i)
		}
	}
	return positions, true
}

// isFilledLike reports whether c is a copy of the same parsed text as was, and equal to it but for
// its backends and the networks of its lists. The comparison ends at once at all that they share.
func isFilledLike(c, was *Config) bool {
	sameParse := was != nil && len(c.Text) > 0 && len(was.Text) > 0 && &c.Text[0] == &was.Text[0]
	if !sameParse || len(c.Backends) != len(was.Backends) || !slices.EqualFunc(c.Lists, was.Lists, isListLike) {
		return false
	}
	rest, other := *c, *was
	rest.Backends, rest.Lists = was.Backends, was.Lists
	rest.rereader, other.rereader = nil, nil // A rereader has the servers of commands.
	return reflect.DeepEqual(&rest, &other)
}

func isListLike(l, was *List) bool {
	rest := *l
	rest.CIDRs = was.CIDRs
	return reflect.DeepEqual(&rest, was)
}

// SameNetworks is slices.Equal, and does not read a long list that is compared with itself.
func SameNetworks(a, b []netip.Prefix) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || slices.Equal(a, b))
}

// BackendMemo keeps one result for each backend of a configuration, by position. The zero value is
// empty. It is not safe for concurrent use.
type BackendMemo[T any] struct {
	backends []*Backend
	results  []T
}

// Update calls f for each backend that the last call had not at its position, and returns the
// results for all backends. They are valid until the next call.
func (m *BackendMemo[T]) Update(backends []*Backend, f func(*Backend) T) []T {
	if len(backends) != len(m.backends) {
		m.backends, m.results = make([]*Backend, len(backends)), make([]T, len(backends))
	}
	for i, b := range backends {
		if b != m.backends[i] {
			m.backends[i], m.results[i] = b, f(b)
		}
	}
	return m.results
}
