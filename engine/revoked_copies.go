package engine

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/internal/sources/follow"
)

// A revocation list that goes missing from its file stays in force. The engine keeps a copy of the
// lists of each file, so that this also holds after a change of the CAs, and after a restart.

// MissingRevocations names a CA whose list has left a file, and is still in force.
type MissingRevocations struct{ File, Issuer string }

func (e *Engine) revocationCopy(file string) string {
	return follow.FileFor(e.opts.CopyDir, file, ".crl")
}

// copyOf returns the lists that were last in force for a file, or nil. The caller holds r.mu.
func (r *revocations) copyOf(e *Engine, file string) []byte {
	if text, ok := r.copies[file]; ok {
		return text
	}
	text, err := os.ReadFile(e.revocationCopy(file))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		e.log.Warn("the stored copy of revocation lists cannot be read", "file", file, "err", err)
	}
	return text
}

// saveCopies brings the copies up to the configuration in force, so that a mere check changes none.
// It holds no lock while it writes. Only one goroutine calls it.
func (r *revocations) saveCopies(e *Engine) {
	for file, text := range r.outdatedCopies(e) {
		path := e.revocationCopy(file)
		var err error
		switch {
		case path == "":
		case text == nil:
			err = durable.Remove(path)
		default:
			err = errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), durable.WriteFile(path, text, 0o600))
		}
		if err != nil {
			e.log.Warn("the copy of revocation lists cannot be stored", "file", file, "err", err)
		}
	}
}

// outdatedCopies updates r.copies, and returns those that have changed. nil stands for a file that
// the configuration names no more.
func (r *revocations) outdatedCopies(e *Engine) map[string][]byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	outdated, named := map[string][]byte{}, map[string]bool{}
	for key := range revocationKeys(e.plan.Load().Config) {
		named[key.source] = true
		if key.isFile() && r.unsaved[key] {
			r.copies[key.source] = r.known[key].InForce()
			outdated[key.source] = r.copies[key.source]
			delete(r.unsaved, key)
		}
	}
	for file := range r.copies {
		if !named[file] {
			outdated[file] = nil
			delete(r.copies, file)
		}
	}
	return outdated
}

// noteMissing sets r.missing. The caller holds r.mu.
func (r *revocations) noteMissing() {
	var all []MissingRevocations
	for key, lists := range r.known {
		for _, issuer := range lists.Missing() {
			all = append(all, MissingRevocations{key.source, issuer})
		}
	}
	slices.SortFunc(all, func(a, b MissingRevocations) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Issuer, b.Issuer))
	})
	r.missing.Store(new(slices.Compact(all)))
}
