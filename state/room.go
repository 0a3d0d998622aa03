package state

import (
	"slices"
	"sync"

	"github.com/skeinlb/skein/config"
)

// Room chooses the certificates that are deleted when the store is full. A proposer does that,
// because the machine parses no former revision. The zero value is ready, and any goroutine may use
// it.
type Room struct {
	mu    sync.Mutex
	named map[string][]string // the certificates of each former revision, by the sum of its text
}

// For returns the certificates to remove so that v has room for n more, or as many as there are.
// They are the oldest for which isGone is true, and which no stored revision names: a rollback to
// that revision would fail without them.
func (r *Room) For(v *View, n int, isGone func(*Certificate) bool) (names []string) {
	excess := len(v.Certificates) + n - maxCertificates
	if excess <= 0 {
		return nil
	}
	var gone []*Certificate
	for i := range v.Certificates {
		if c := &v.Certificates[i]; !v.Scope.HasCertificate(c.Name) && isGone(c) {
			gone = append(gone, c)
		}
	}
	if gone == nil {
		return nil
	}
	slices.SortStableFunc(gone, func(a, b *Certificate) int { return a.At.Compare(b.At) })
	named := r.namedBefore(v)
	for _, c := range gone {
		if len(names) < excess && !named[c.Name] {
			names = append(names, c.Name)
		}
	}
	return names
}

// namedBefore returns the certificates that former revisions name. It parses each text only once,
// because a full store asks again for each import.
func (r *Room) namedBefore(v *View) map[string]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	all, kept := map[string]bool{}, map[string][]string{}
	for _, revision := range v.Revisions {
		sum := Fingerprint(revision.Text)
		names, known := r.named[sum]
		if !known {
			if conf, _ := config.Parse("stored", revision.Text); conf != nil { // No rollback reaches any other.
				names = ScopeOf(conf).Certificates
			}
		}
		kept[sum] = names
		for _, name := range names {
			all[name] = true
		}
	}
	r.named = kept
	return all
}
