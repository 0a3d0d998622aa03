package acme

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

const (
	rootLife = 20 * 365 * 24 * time.Hour // Each client has to be given a new root by hand.
	// rootBackdated keeps a root usable that was made while the clock was ahead.
	rootBackdated = rootLife / 2

	localRetry = 10 * time.Second
)

// localAuthority makes the root of the certificates named "local:...". It is stored as a managed
// certificate, so backups and rotations of the seal key cover it. It shares nothing with the CA that
// admits nodes, and no node trusts it. Only an operator replaces it, whatever a clock shows.
type localAuthority struct {
	*Keeper
	signer *LocalSigner
}

func (l localAuthority) run(ctx context.Context) {
	for {
		v, changed := l.Views.Watch()
		wait := lookAgain
		if err := l.store(ctx, v); err != nil {
			l.Log.Warn("the internal CA cannot store a certificate", "why", err)
			wait, changed = localRetry, nil
		}
		if !watch.Next(ctx, time.After(wait), changed) {
			return
		}
	}
}

// store stores the root if it is missing.
func (l localAuthority) store(ctx context.Context, v *state.View) error {
	if root, _ := v.LocalRoot(); !root.Has() && slices.ContainsFunc(v.Ordered(), config.IsLocal) {
		return l.makeRoot(ctx, v, root.Index)
	}
	return nil
}

func (l localAuthority) makeRoot(ctx context.Context, v *state.View, expect uint64) error {
	now := presentOf(v, time.Now())
	template := &x509.Certificate{
		// Browsers refuse two roots with the same name.
		Subject: pkix.Name{CommonName: "skein local authority " + rand.Text()[:8]},
		IsCA:    true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		NotBefore: now.earliest.Add(-rootBackdated), NotAfter: now.latest.Add(rootLife),
	}
	root, err := l.signer.issue(config.LocalRoot, template, nil)
	if err != nil {
		return err
	}
	l.Log.Info("internal CA root certificate created", "until", template.NotAfter)
	return l.put(ctx, root, expect)
}
