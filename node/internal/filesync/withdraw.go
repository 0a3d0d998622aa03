package filesync

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// certificatePrefix begins the object of a certificate.
const certificatePrefix = "certificate "

// withdrawGone keeps certificates = "*" from choosing a certificate whose file has left all hosts,
// until one has it again. A host acts only on the version that it has supplied, and only once, so
// that an operator can import it again.
func (f *Follower) withdrawGone(ctx context.Context, sources []source, on occasion, others *peers) {
	v, present := f.opts.Views.Get(), make(map[string]bool, len(sources))
	for _, s := range sources {
		if c, is := s.(certificate); is {
			present[c.Name] = true
		}
	}
	var gone, back []string
	missing, inUse, listed := map[string]bool{}, v.Config.TakesAnyCertificate(), f.listsAll(sources)
	for object, l := range f.memory.objects {
		name, is := strings.CutPrefix(object, certificatePrefix)
		stored, isStored := v.Certificate(name)
		supplied := func(p state.CertificatePair) bool { return state.Fingerprint(p.Chain) == l.Sum }
		elsewhere := func(n document.NodeStatus) bool { return fileOf(n, object).Object != "" }
		switch {
		case !is:
		case present[name] && stored.Withdrawn:
			back = append(back, name)
		case present[name]:
			f.noteGone(name, false)
		case l.Gone && !isStored:
			delete(f.memory.objects, object)
		case l.Gone || !listed:
		case on != onReload && !f.missing[name]: // A file that is being replaced is back by the next look.
			missing[name] = true
		case !inUse || stored.Withdrawn || !slices.ContainsFunc(stored.Pairs, supplied):
			f.noteGone(name, true) // A later "*" must not lose a site by an old deletion.
		case slices.ContainsFunc(others.others(ctx), elsewhere) || others.nodes == nil:
			// The hosts may lose the file at the same moment, so this one asks again.
		default:
			gone, missing[name] = append(gone, name), true
		}
	}
	f.missing = missing
	f.withdraw(ctx, gone, false)
	f.withdraw(ctx, back, true)
}

func (f *Follower) noteGone(name string, gone bool) {
	if l := f.memory.objects[certificatePrefix+name]; l.Gone != gone {
		l.Gone = gone
		f.memory.objects[certificatePrefix+name] = l
	}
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
	ctx, cancel := context.WithTimeout(ctx, lookEvery)
	defer cancel()
	slices.Sort(names)
	cmd := state.WithdrawCertificates{Names: names, Undo: undo, By: state.FilesAuthor + f.opts.Node.Get().Name, At: time.Now()}
	if err := f.opts.Propose(ctx, cmd); err != nil {
		f.opts.Log.Debug("the choice of certificates is not changed yet", "certificates", len(names), "why", err)
		return
	}
	for _, name := range names {
		f.noteGone(name, !undo)
	}
}
