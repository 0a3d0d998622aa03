package filesync

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// A first start may bring thousands of certificates, and the configuration waits for all of them.
// So those that the cluster lacks are stored together. The rule applies every such file, and a new
// certificate takes no service down, so the API has nothing to add to the check of their reading.
// Whatever is not stored here is sent alone afterwards, and gets its own refusal.

const (
	// fewestLater is the smallest batch once a configuration runs. Fewer certificates cost little, and
	// keep an entry each in the history. So many would displace a tenth of it.
	fewestLater = 50
	// batchBytes bounds one command as a configuration's text is bounded, so that it fits into an
	// entry of the log as JSON with base64.
	batchBytes = limits.FileBytes
	// certificateOverhead covers a certificate's name and keywords in that JSON.
	certificateOverhead = 256
	// batchWait is how long a command may take until this node sees its result.
	batchWait = 10 * time.Second
)

// batch is one command that is being filled.
type batch struct {
	files    []*file
	each     []state.NewCertificate
	warnings []string
	size     int
}

// addCertificates stores the files of certificates that the cluster lacks, if there are enough. It
// raises no level, because that would end the way back to the previous version.
func (f *Follower) addCertificates(ctx context.Context, certificates []*file, on occasion) {
	v := f.opts.Views.Get()
	if v.Level() < state.EntryLevel {
		return
	}
	var lacking []*file
	for _, one := range certificates {
		if one.isNewTo(v) {
			lacking = append(lacking, one)
		}
	}
	if len(lacking) < 2 || v.Revision.Number > 0 && len(lacking) < fewestLater {
		return
	}
	if max(on, lacking[0].start) == onReload {
		f.opts.TakeOver(ctx)
	}
	if !f.opts.Overlay.HasLeader() {
		return
	}
	var b batch
	for _, one := range lacking {
		name := one.source.(certificate).Name
		key, err := f.opts.Keys.Seal(cert.KeyPurpose(name, one.pair.Algorithm), one.pair.Key)
		if err != nil {
			return
		}
		size := len(one.pair.Chain) + len(key) + certificateOverhead
		if b.size+size > batchBytes {
			if !f.store(ctx, b) {
				return
			}
			b = batch{}
		}
		pairs := []state.CertificatePair{{Algorithm: one.pair.Algorithm, Chain: one.pair.Chain, Key: key}}
		b.files, b.each = append(b.files, one), append(b.each, state.NewCertificate{Name: name, Pairs: pairs})
		b.warnings, b.size = append(b.warnings, one.warnings...), b.size+size
	}
	f.store(ctx, b)
}

// isNewTo reports whether the file of a certificate can be stored, and v has none of its name.
func (one *file) isNewTo(v *state.View) bool {
	name := one.source.(certificate).Name
	if _, stored := v.Certificate(name); stored || one.readError != nil {
		return false
	}
	if state.LevelOfChain(one.pair.Algorithm) > v.Level() { // Only the API raises the level.
		return false
	}
	refused := one.refusal != nil && !passing(one.refusal)
	return !refused && config.GoodName(name) && !redact.Contains(name)
}

// store proposes b, and marks the files that it has stored. It reports whether the cluster has
// certificates of all their names.
func (f *Follower) store(ctx context.Context, b batch) bool {
	ctx, cancel := context.WithTimeout(ctx, batchWait)
	defer cancel()
	cmd := state.AddCertificates{Each: b.each, By: state.FilesAuthor + f.opts.Node.Get().Name, At: time.Now()}
	why := state.Annotation{Why: f.request.reasonWith(b.warnings)}
	err := f.opts.Propose(ctx, state.Annotated{Command: cmd, Annotation: why})
	if err != nil && !errors.Is(err, state.ErrExists) {
		f.opts.Log.Debug("the certificates are not stored together", "certificates", len(b.each), "why", err)
		return false
	}
	v, err := f.opts.Views.Wait(ctx, func(v *state.View) bool {
		for _, c := range b.each {
			if _, stored := v.Certificate(c.Name); !stored {
				return false
			}
		}
		return true
	})
	for i, one := range b.files {
		name := b.each[i].Name
		if stored, _ := v.Certificate(name); stored.By != cmd.By || !stored.At.Equal(cmd.At) {
			continue // Another host was faster.
		}
		one.added = true
		// The history has room only for the first names and warnings.
		attrs := []any{"name", name, "file", one.paths[0]}
		if len(one.warnings) > 0 {
			attrs = append(attrs, "warning", strings.Join(one.warnings, "; "))
		}
		f.opts.Log.Info("certificate imported", attrs...)
	}
	return err == nil
}
