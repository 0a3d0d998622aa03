package provisional

import (
	"reflect"
	"slices"

	"github.com/skeinlb/skein/state"
)

// files are the certificates and secrets that have changed on this host while it had no leader.
// Package filesync stores and submits them.
type files struct {
	certificates []state.Certificate
	secrets      []state.Secret
	generation   uint64
}

// SetFiles replaces the certificates and secrets that come from this host's files. Each has the
// Index of the log's version that it replaces, and is served only while the log has that version.
func (o *Overlay) SetFiles(certificates []state.Certificate, secrets []state.Secret) {
	o.mu.Lock()
	same := reflect.DeepEqual(o.files, files{certificates, secrets, o.files.generation})
	o.mu.Unlock()
	if !same {
		o.publish(func() { o.files = files{certificates, secrets, o.files.generation + 1} })
	}
}

func (f files) over(v *state.View) *state.View {
	if len(f.certificates)+len(f.secrets) == 0 {
		return v
	}
	// The data plane notices a new secret by the highest index. So this one is above those of the
	// log, and grows with them.
	index := 1<<63 + f.generation + v.SecretsIndex()
	next := *v
	next.Certificates, next.Secrets = slices.Clone(v.Certificates), slices.Clone(v.Secrets)
	for _, c := range f.certificates {
		replaced := func(o state.Certificate) bool { return o.Name == c.Name && o.Index == c.Index }
		if i := slices.IndexFunc(v.Certificates, replaced); i >= 0 {
			c.Index = index
			next.Certificates[i] = c
		}
	}
	for _, s := range f.secrets {
		replaced := func(o state.Secret) bool { return o.Name == s.Name && o.Index == s.Index }
		if i := slices.IndexFunc(v.Secrets, replaced); i >= 0 {
			s.Index = index
			next.Secrets[i] = s
		}
	}
	return &next
}
