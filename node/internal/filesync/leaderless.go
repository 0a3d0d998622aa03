package filesync

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// Overlay serves certificates and secrets on this node alone. See provisional.Overlay.
type Overlay interface {
	Alone() *watch.Value[bool]
	HasLeader() bool
	SetFiles([]state.Certificate, []state.Secret)
}

// localVersion is a certificate or a secret that the cluster lacks only because it has no leader.
// Its file does not count as loaded, so the rule submits it once there is one. It is stored,
// sealed as in the log, and never changed.
type localVersion struct {
	Sum         string
	Certificate *state.Certificate `json:",omitempty"`
	Secret      *state.Secret      `json:",omitempty"`
}

// servedLocally reports whether the file's present content waits for a leader, and is served.
func (one *file) servedLocally(local *localVersion) bool {
	return local != nil && local.Sum == one.sum && passing(one.refusal)
}

// keepLocally follows a refusal by the API. That misses a leader only after all its other checks.
func (a *attempt) keepLocally(value []byte) {
	if a.refusal.Code != document.CodeNoQuorum || !a.opts.Overlay.Alone().Get() || a.stored.sum == "" {
		return
	}
	next := &localVersion{Sum: a.sum}
	var err error
	switch s := a.source.(type) {
	case certificate:
		pair := state.CertificatePair{Algorithm: a.pair.Algorithm, Chain: a.pair.Chain}
		pair.Key, err = a.opts.Keys.Seal(cert.KeyPurpose(s.Name, pair.Algorithm), a.pair.Key)
		replaced := append(a.leftovers(), pair.Algorithm)
		c, _ := a.view.Certificate(s.Name)
		if !valid(pair.Chain) {
			c.Replaced = c.ServedAt(time.Now())
		}
		c.Pairs = slices.DeleteFunc(slices.Clone(c.Pairs), func(p state.CertificatePair) bool {
			return slices.Contains(replaced, p.Algorithm)
		})
		c.Pairs = append(c.Pairs, pair)
		next.Certificate = &c
	case secret:
		next.Secret = &state.Secret{Name: s.Name, Index: a.stored.index}
		next.Secret.Value, err = a.opts.Keys.Seal(state.SecretPurpose(s.Name), value)
	default:
		return
	}
	if err != nil {
		a.refusal = asAPIError(err, a.result.Path)
		return
	}
	a.loaded.Local = next
}

// dropLocal ends the local version once the file is the cluster's, or a leader has had its turn.
// Until then it outlasts a later mistake in the file, which must not bring a removed user back.
func (a *attempt) dropLocal() {
	if a.sum == a.stored.sum || a.opts.Overlay.HasLeader() && !passing(a.refusal) {
		a.loaded.Local = nil
	}
}

// Restore passes on the local versions of the previous process. It has to return before Run begins
// and before the node serves, or clients would meet the cluster's outdated versions again.
func (f *Follower) Restore() { f.publishLocal(openMemory(f.opts.Dir), f.sources()) }

func (f *Follower) publishLocal(m *memory, sources []source) {
	var certificates []state.Certificate
	var secrets []state.Secret
	for _, s := range sources {
		object, _, _ := s.names()
		switch local := m.objects[object].Local; {
		case local == nil:
		case local.Certificate != nil:
			certificates = append(certificates, *local.Certificate)
		case local.Secret != nil:
			secrets = append(secrets, *local.Secret)
		}
	}
	f.opts.Overlay.SetFiles(certificates, secrets)
}
