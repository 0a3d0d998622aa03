package filesync

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/state"
)

// certificatePrefix begins the object of a certificate.
const certificatePrefix = "certificate "

// withdrawGone keeps certificates = "*" from choosing a certificate whose file has left this host,
// until the file is back. Each host acts once on each such change, so hosts with different files do
// not overrule each other again and again.
func (f *Follower) withdrawGone(ctx context.Context, sources []source, on occasion) {
	v := f.opts.Views.Get()
	if !v.Config.TakesAnyCertificate() || !f.listsAll(sources) {
		f.missing = nil
		return
	}
	present := map[string]bool{}
	for _, s := range sources {
		if c, is := s.(certificate); is {
			present[c.Name] = true
		}
	}
	var gone, back []string
	missing := map[string]bool{}
	for object, l := range f.memory.objects {
		name, is := strings.CutPrefix(object, certificatePrefix)
		switch _, stored := v.Certificate(name); {
		case !is || !stored || present[name] != l.Gone:
		case l.Gone:
			back = append(back, name)
		case on == onReload || f.missing[name]: // A file that is being replaced is back by the next look.
			gone, missing[name] = append(gone, name), true
		default:
			missing[name] = true
		}
	}
	f.missing = missing
	f.withdraw(ctx, gone, false)
	f.withdraw(ctx, back, true)
}

// listsAll reports whether a missing file can only have been deleted. A directory without any
// certificate is more likely a failed mount or job, and an unusable file may hide a name.
func (f *Follower) listsAll(sources []source) bool {
	filled := map[string]bool{}
	for _, s := range sources {
		switch s := s.(type) {
		case unusable:
			return false
		case certificate:
			filled[filepath.Dir(s.Chain)] = true
		}
	}
	isEmpty := func(dir string) bool { return !filled[filepath.Clean(dir)] }
	return len(filled) > 0 && !slices.ContainsFunc(f.opts.Node.Get().CertificateDirectories, isEmpty)
}

// withdraw tells the cluster. If that fails, the next look tries again.
func (f *Follower) withdraw(ctx context.Context, names []string, undo bool) {
	if len(names) == 0 {
		return
	}
	v := f.opts.Views.Get()
	changed := slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool {
		c, _ := v.Certificate(name)
		return c.Withdrawn != undo
	})
	if len(changed) > 0 {
		ctx, cancel := context.WithTimeout(ctx, lookEvery)
		defer cancel()
		cmd := state.WithdrawCertificates{Names: changed, Undo: undo, By: state.FilesAuthor + f.opts.Node.Get().Name, At: time.Now()}
		if err := f.opts.Propose(ctx, cmd); err != nil {
			f.opts.Log.Debug("certificates not withdrawn yet", "certificates", len(changed), "why", err)
			return
		}
	}
	for _, name := range names {
		l := f.memory.objects[certificatePrefix+name]
		l.Gone = !undo
		f.memory.objects[certificatePrefix+name] = l
	}
}
