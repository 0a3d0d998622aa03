package exchange

import (
	"slices"

	"github.com/skeinlb/skein/engine/internal/cache"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// servedFile is the part of an exchange that gives a response the header rules of its index or
// fallback. The request's head is gone when the file is known, so all candidates are prepared
// first.
type servedFile struct {
	x          *Exchange
	candidates []fileCandidate // It is empty unless one of them has header rules.
	choice     cache.FileChoice
}

type fileCandidate struct {
	plan.FileVariant
	note []byte // The values for the texts of its action; on loan.
}

// servesNamedFile reports whether a files backend answers for the path that the client has named. A
// file that a server has named in X-Accel-Redirect may be meant for this client alone.
func (x *Exchange) servesNamedFile() bool {
	return x.Backend() != nil && x.Backend().Files != nil && !x.reroute.happened()
}

// prepare keeps the files that may answer q. It returns false if the request has been refused.
func (f *servedFile) prepare(q *message.Request, files []plan.FileVariant) bool {
	if !slices.ContainsFunc(files, func(v plan.FileVariant) bool { return v.Action != nil }) {
		return true
	}
	x := f.x
	for _, v := range files {
		c := fileCandidate{FileVariant: v}
		if v.Action != nil && v.Action.Values != nil && !x.takeNote(&c.note, v.Action.Values, q) {
			return false
		}
		f.candidates = append(f.candidates, c)
		f.choice.Candidates = 31*f.choice.Candidates + uint32(plan.HashName(v.Suffix))
	}
	return true
}

// inherit lets a request that no client has sent find out its file, for the cache.
func (f *servedFile) inherit(o *servedFile) {
	f.choice.Candidates = o.choice.Candidates
	for _, c := range o.candidates {
		f.candidates = append(f.candidates, fileCandidate{FileVariant: plan.FileVariant{FileName: c.FileName}})
	}
}

// Found notes the file or script that answers. The arguments are those of plan.FileName.IsTried.
func (f *servedFile) Found(t *plan.BackendText, name []byte, fallback bool) {
	f.choice.Number = 0
	longest := -1 // Both ".html" and "/index.html" end the name of an index.
	for i := range f.candidates {
		c := &f.candidates[i]
		better := len(c.Suffix) > longest || len(c.Suffix) == longest && c.Action != nil
		if better && c.IsTried(t, name, fallback) {
			longest, f.choice.Number = len(c.Suffix), uint32(i+1)
		}
	}
}

// chosen returns what the cache keeps with a response, and restore takes it from there.
func (f *servedFile) chosen() cache.FileChoice   { return f.choice }
func (f *servedFile) restore(c cache.FileChoice) { f.choice = c }

// apply gives the exchange the action of its file.
func (f *servedFile) apply() {
	x, i := f.x, int(f.choice.Number)-1
	if i < 0 || i >= len(f.candidates) || x.reroute.happened() {
		return
	}
	if c := &f.candidates[i]; c.Action != nil {
		x.action = c.Action
		x.note, c.note = c.note, x.note
	}
}

func (f *servedFile) release() {
	for i := range f.candidates {
		if note := f.candidates[i].note; note != nil {
			f.x.g.Buffers.Put(note)
		}
	}
	clear(f.candidates)
	f.candidates, f.choice = f.candidates[:0], cache.FileChoice{}
}
