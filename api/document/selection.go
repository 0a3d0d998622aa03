package document

import (
	"net/url"
	"slices"
)

// Selection names the part of a status or of a node's report that a question needs, so that its
// cost does not grow with the configuration. The zero value selects only the nodes and the VIPs.
//
// A selected status has no verdict, findings, alarms, certificates or predictions of failovers. A
// node of an older version ignores the selection, so a reader must accept more than it asked for.
type Selection struct {
	Backends []string // These come with their servers.
	Files    bool     // The reports keep the files of node.hcl.
}

// maxSelected bounds the length of a URL. Beyond it, everything is asked for.
const maxSelected = 200

// Query returns the query of a URL, with its "?".
func (s Selection) Query() string {
	names := slices.Compact(slices.Sorted(slices.Values(s.Backends)))
	if len(names) > maxSelected {
		return ""
	}
	q := url.Values{"backend": names}
	if len(names) == 0 {
		q.Set("backend", "")
	}
	if s.Files {
		q.Set("files", "true")
	}
	return "?" + q.Encode()
}

// SelectionIn is the reverse of Query. selects is false if the query asks for everything.
func SelectionIn(query url.Values) (s Selection, selects bool) {
	return Selection{Backends: query["backend"], Files: query.Get("files") == "true"}, query.Has("backend")
}

// HasBackend returns a function that reports whether s has a backend.
func (s Selection) HasBackend() func(name string) bool {
	names := make(map[string]bool, len(s.Backends))
	for _, name := range s.Backends {
		names[name] = true
	}
	return func(name string) bool { return names[name] }
}

// Of returns the selected part of r. It lacks the checksum of the state, which covers everything.
func (s Selection) Of(r NodeReport) NodeReport {
	has := s.HasBackend()
	r.Servers = keep(r.Servers, func(one *ServerReport) bool { return has(one.Backend) })
	r.Backends = keep(r.Backends, func(one *BackendReport) bool { return has(one.Backend) })
	r.Sources = keep(r.Sources, func(one *SourceReport) bool { return has(one.Backend) })
	r.Tables = keep(r.Tables, func(one *TableReport) bool { return has(one.Backend) })
	r.State = nil
	if !s.Files {
		r.Files = nil
	}
	return r
}

// keep returns the wanted elements in a new slice, because others may be reading the old one.
func keep[T any](all []T, wanted func(*T) bool) (some []T) {
	for i := range all {
		if wanted(&all[i]) {
			some = append(some, all[i])
		}
	}
	return some
}
