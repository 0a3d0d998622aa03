package engine

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine/internal/files"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/config"
)

// maxPage bounds a page that lies in a file: it is sent as a whole, and kept for a client that does not take it.
const maxPage = 64 << 10

// pageFiles reads the files that c's pages name. What cannot be read is in the error, and keeps
// its previous content if it has one.
func pageFiles(c *config.Config, previous map[string]plan.File) (map[string]plan.File, error) {
	files := map[string]plan.File{}
	var errs []error
	read := func(pages []*config.Page) {
		for _, p := range pages {
			if _, done := files[p.File]; done || p.File == "" {
				continue
			}
			f, err := pageFile(p.File)
			if err != nil {
				errs = append(errs, fmt.Errorf("page for errors: %w", err))
				if f, known := previous[p.File]; known {
					files[p.File] = f
				}
				continue
			}
			files[p.File] = f
		}
	}
	for _, f := range c.Frontends {
		read(f.Pages)
		for _, r := range f.Routes {
			read(r.Pages)
		}
	}
	return files, errors.Join(errs...)
}

// RereadFiles reads the revocation lists again. It reports whether the files of pages have changed,
// which the next Apply puts into force.
func (e *Engine) RereadFiles() (pagesChanged bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.applied {
		return false
	}
	e.revocations.reloadAll(e)
	files, lacking := pageFiles(e.plan.Load().Config, e.pages)
	e.lacking.Store(&lacking)
	return !maps.Equal(files, e.pages)
}

// pageFile reads one file. Everybody will see it, so everybody must be allowed to read it: a configuration is no way to what else lies on a host.
func pageFile(path string) (f plan.File, err error) {
	in, err := privsep.Open(path, unix.O_NONBLOCK) // a named pipe would wait for a writer
	if err != nil {
		return f, err
	}
	defer in.Close()
	info, err := in.Stat()
	switch {
	case err != nil:
		return f, err
	case !info.Mode().IsRegular():
		return f, fmt.Errorf("%s is not a file", path)
	case info.Mode().Perm()&0o004 == 0:
		return f, fmt.Errorf("%s is not readable for all users: chmod o+r %s", path, path)
	}
	b, err := io.ReadAll(io.LimitReader(in, maxPage+1))
	if err != nil {
		return f, err
	}
	if len(b) > maxPage {
		return f, fmt.Errorf("%s has more than %d bytes", path, maxPage)
	}
	if err := plaintext.CheckMark(b); err != nil {
		return f, fmt.Errorf("%s %w", path, err)
	}
	f = plan.File{Body: string(plaintext.UTF8(b)), ContentType: "text/html; charset=utf-8"}
	if f.Body == string(b) { // Otherwise it was saved as Unicode, whatever its meta tag names.
		f.ContentType = files.TypeOfPage(b)
	}
	switch strings.ToLower(filepath.Ext(path)) {
	case ".txt":
		f.ContentType = "text/plain; charset=utf-8"
	case ".json":
		f.ContentType = "application/json"
	}
	return withoutHead(f), nil
}

// withoutHead returns the body of a file that is a whole answer, as HAProxy wants them.
func withoutHead(f plan.File) plan.File {
	head, body, whole := strings.Cut(strings.ReplaceAll(f.Body, "\r\n", "\n"), "\n\n")
	if !whole || !strings.HasPrefix(head, "HTTP/1.") {
		return f
	}
	for line := range strings.Lines(head) {
		if name, value, _ := strings.Cut(line, ":"); strings.EqualFold(name, "Content-Type") {
			f.ContentType = strings.TrimSpace(value)
		}
	}
	f.Body = body
	return f
}
