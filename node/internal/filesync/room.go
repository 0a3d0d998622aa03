package filesync

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// makeRoom deletes certificates whose files are gone, if the store has no room for the new files.
// What it cannot delete shows as the refusal of such a file, and the next look tries again.
func (f *Follower) makeRoom(ctx context.Context, certificates []*file, others *peers) {
	v, lacking := f.opts.Views.Get(), 0
	for _, one := range certificates {
		if _, stored := v.Certificate(one.source.(certificate).Name); !stored && one.readError == nil {
			lacking++
		}
	}
	if lacking == 0 {
		return
	}
	needed := map[string]bool{f.opts.Node.Get().AdminCertificate: true}
	for _, one := range certificates {
		needed[one.source.(certificate).Name] = true
	}
	isGone := func(c *state.Certificate) bool {
		return !needed[c.Name] && (c.Withdrawn || f.hasLeftUnused(ctx, v, c, others))
	}
	ctx, cancel := context.WithTimeout(ctx, batchWait)
	defer cancel()
	for _, name := range f.room.For(v, lacking, isGone) {
		cmd := state.RemoveCertificate{Name: name, By: state.FilesAuthor + f.opts.Node.Get().Name, At: time.Now()}
		if err := f.opts.Propose(ctx, cmd); err != nil {
			f.opts.Log.Debug("the store has no room for new certificates yet", "why", err)
			return
		}
		_, _ = f.opts.Views.Wait(ctx, func(v *state.View) bool { _, stored := v.Certificate(name); return !stored })
		f.opts.Log.Info("certificate removed: its file is gone, and the store is full", "name", name)
	}
}

// hasLeftUnused reports whether the file of c has left all hosts, in a cluster without
// certificates = "*". Such a cluster withdraws nothing, so only the host that has supplied c knows.
func (f *Follower) hasLeftUnused(ctx context.Context, v *state.View, c *state.Certificate, others *peers) bool {
	object := certificatePrefix + c.Name
	l := f.memory.objects[object]
	supplied := func(p state.CertificatePair) bool { return state.Fingerprint(p.Chain) == l.Sum }
	if !l.Gone || v.Config.TakesAnyCertificate() || !strings.HasPrefix(c.By, state.FilesAuthor) || !slices.ContainsFunc(c.Pairs, supplied) {
		return false
	}
	elsewhere := func(n document.NodeStatus) bool { return fileOf(n, object).Object != "" }
	return !slices.ContainsFunc(others.others(ctx), elsewhere) && others.nodes != nil
}
