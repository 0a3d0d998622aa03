package h1

import "bytes"

// Retarget has r ask for another path, and for another query if target has a "?". It is checked as a client's is.
func (r *Request) Retarget(target []byte) Error {
	path, query, asks := bytes.Cut(target, []byte{'?'})
	if len(path) == 0 || path[0] != '/' || !all(path, isPath) || !all(query, isQuery) {
		return BadTarget
	}
	r.Path = path
	if asks {
		r.Query = query
		if len(query) == 0 {
			r.Query = nil
		}
	}
	return OK
}

// Rehost has r ask for another host, with or without a port. It is checked as a client's is.
func (r *Request) Rehost(authority []byte) Error {
	a, host, ok := splitHost(authority)
	if !ok {
		return BadHost
	}
	r.Authority, r.Host = a, host
	return OK
}

// Replace gives the first field of that name (in lower case) another value, of which the caller knows that it is well-formed.
func (h *Head) Replace(name string, value []byte) {
	for i := range h.Fields {
		if f := &h.Fields[i]; len(f.Name) == len(name) && equalFold(f.Name, name) {
			f.Value, f.start, f.end = value, 0, 0
			return
		}
	}
}

// Is tells whether a field has that name, which is in lower case.
func (f *Field) Is(name string) bool { return len(f.Name) == len(name) && equalFold(f.Name, name) }

// LooksLike reports whether a server can take the field for one of that name, which is in lower
// case. CGI and its successors write "_" for every character but letters and digits.
func (f *Field) LooksLike(name string) bool { return looksLike(f.Name, name) }

// ReplaceAt gives the field i another value, of which the caller knows that it is well-formed. One without a value is not sent on.
func (h *Head) ReplaceAt(i int, value []byte) {
	f := &h.Fields[i]
	f.Value, f.start, f.end = value, 0, 0
	f.Hop = f.Hop || len(value) == 0
}
