package hostfiles

import (
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// Overlay serves certificates and secrets on this node alone. See provisional.Overlay.
type Overlay interface {
	Alone() *watch.Value[bool]
	SetFiles([]state.Certificate, []state.Secret)
}

// localVersion is a certificate or a secret that the cluster lacks only because it has no leader.
// Its file does not count as loaded, so the rule submits it once there is one.
type localVersion struct {
	sum         string
	certificate *state.Certificate
	secret      *state.Secret
}

// servedLocally reports whether the file's present content waits for a leader, and is served.
func (one *file) servedLocally() bool {
	return one.sum != "" && one.local.sum == one.sum && passing(one.refusal)
}

// keepLocally follows a refusal by the API. That misses a leader only after all its other checks.
func (a *attempt) keepLocally() {
	if a.refusal.Code != document.CodeNoQuorum || !a.opts.Overlay.Alone().Get() || a.stored.sum == "" {
		return
	}
	next := localVersion{sum: a.sum}
	var err error
	switch s := a.source.(type) {
	case certificate:
		pair := state.CertificatePair{Algorithm: a.pair.Algorithm, Chain: a.pair.Chain}
		pair.Key, err = a.opts.Keys.Seal(cert.KeyPurpose(s.Name, pair.Algorithm), a.pair.Key)
		replaced := append(a.leftovers(), pair.Algorithm)
		c, _ := a.view.Certificate(s.Name)
		c.Pairs = slices.DeleteFunc(slices.Clone(c.Pairs), func(p state.CertificatePair) bool {
			return slices.Contains(replaced, p.Algorithm)
		})
		c.Pairs = append(c.Pairs, pair)
		next.certificate = &c
	case secret:
		next.secret = &state.Secret{Name: s.Name, Index: a.stored.index}
		next.secret.Value, err = a.opts.Keys.Seal(state.SecretPurpose(s.Name), a.text)
	default:
		return
	}
	if err != nil {
		a.refusal = asAPIError(err, a.result.Path)
		return
	}
	a.local = next
}

// publishLocal passes the local versions on. Without a leader, one outlasts a later mistake in its
// file, which must not bring a removed user back.
func (f *Follower) publishLocal() {
	var certificates []state.Certificate
	var secrets []state.Secret
	for _, s := range f.sources() {
		switch one := f.files[s]; {
		case one == nil:
		case one.sum == one.stored.sum, !f.opts.Overlay.Alone().Get() && !passing(one.refusal):
			one.local = localVersion{}
		case one.local.certificate != nil:
			certificates = append(certificates, *one.local.certificate)
		case one.local.secret != nil:
			secrets = append(secrets, *one.local.secret)
		}
	}
	f.opts.Overlay.SetFiles(certificates, secrets)
}
