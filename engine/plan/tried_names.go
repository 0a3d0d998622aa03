package plan

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// An entry of try_files with values lets a client name a file by something else than the path. So
// the name is checked here, and gets the access rules of every path that leads to the same file.

// NameFiles begins s.Expansions with the entries of try_files that b has for the request which has
// just been routed to a with s. It adds their guards. An entry without a valid name is empty.
func (f *Frontend) NameFiles(a *Action, b *Backend, q *h1.Request, client netip.Addr, s *Scratch) {
	e := &s.expansion
	e.Expansions = e.Expansions[:0]
	if b == nil || b.Files == nil || !b.HasTexts() {
		return
	}
	strip := ""
	if r := a.Rewrite; r != nil {
		if r.path != nil || r.regex != nil { // Only a map gets here; package config refuses the rest.
			return
		}
		strip = r.strip
	}
	e.asked = Asked{Client: client, Scheme: s.Scheme, Port: s.Port, SNI: s.SNI, path: s.setPath(a, q, nil)}
	for ; b != nil && b.Files != nil; b = b.Otherwise {
		fits := fitsName
		if b.Files.DotFiles {
			fits = fitsNameWithDots
		}
		for _, t := range b.Texts {
			if t == nil {
				continue
			}
			before := len(e.Expansions)
			name, _ := s.expand(t, q, &e.asked, fits)
			if !isFileName(name) {
				e.Expansions = t.appendEmpty(e.Expansions[:before])
			} else if f.guarded && len(f.routes) > 0 || f.rules != nil {
				f.judgeTried(b, t, name, strip, s)
			}
		}
	}
}

// fitsNameWithDots refuses a value that adds a segment to a name, unless it is the path.
func fitsNameWithDots(o config.Operand, _ *textPart, name []byte, from int) bool {
	return !hasControl(name[from:]) && (o.Field == fieldBackendPath || bytes.IndexByte(name[from:], '/') < 0)
}

// fitsName also refuses a value that begins a segment with a dot. Package files checks the path.
func fitsName(o config.Operand, p *textPart, name []byte, from int) bool {
	isPath := o.Field == fieldBackendPath && p.regex == nil
	return fitsNameWithDots(o, p, name, from) && (isPath || !bytes.Contains(name[max(from-1, 0):], []byte("/.")))
}

// isFileName reports whether name is below the root, and has no other spelling.
func isFileName(name []byte) bool {
	if len(name) == 0 || name[0] != '/' || bytes.IndexByte(name, '\\') >= 0 || bytes.Contains(name, []byte("//")) {
		return false
	}
	for segment := range bytes.SplitSeq(name, []byte{'/'}) {
		if string(segment) == "." || string(segment) == ".." {
			return false
		}
	}
	return true
}

// pathForm describes the names that an entry of try_files makes of paths.
type pathForm struct {
	lead  string // They begin with this literal.
	depth int    // So many segments precede the path.
	after string // This literal follows the path.
}

// pathForms returns the forms of all entries with the path, and that of the path by itself.
func pathForms(tries []config.TryFile) []pathForm {
	forms := []pathForm{{}}
	add := func(form pathForm) {
		for _, form := range []pathForm{form, {lead: form.lead, depth: form.depth}} {
			if !slices.Contains(forms, form) {
				forms = append(forms, form)
			}
		}
	}
	for _, t := range tries {
		if t.Path {
			add(pathForm{t.Before, strings.Count(t.Before, "/"), t.After})
		}
		if t.Text == nil {
			continue
		}
		for variant := range t.Text.Variants() {
			parts := variant.Parts
			at := slices.IndexFunc(parts, func(p config.TextPart) bool { return p.Value.Field == config.FieldPath })
			if at < 0 {
				continue
			}
			form := pathForm{lead: parts[0].Literal}
			for _, p := range parts[:at] {
				form.depth += strings.Count(p.Literal, "/")
			}
			if len(parts) == at+2 {
				form.after = parts[at+1].Literal
			}
			add(form)
		}
	}
	return forms
}

// pathOf returns the path that gives name in this form, or nil.
func (form *pathForm) pathOf(name []byte) []byte {
	if !bytes.HasPrefix(name, []byte(form.lead)) {
		return nil
	}
	for range form.depth {
		i := bytes.IndexByte(name[1:], '/')
		if i < 0 {
			return nil
		}
		name = name[1+i:]
	}
	path, ok := bytes.CutSuffix(name, []byte(form.after))
	if !ok || len(path) == 0 {
		return nil
	}
	return path
}

// judgeTried adds the guards of the files that can answer for name, which is the result of t.
func (f *Frontend) judgeTried(b *Backend, t *BackendText, name []byte, strip string, s *Scratch) {
	e := &s.expansion
	path, mapped := s.path, s.Mapped
	s.budget = maxReadings
	// If values only choose a directory, the request's route stays an exception from later ones.
	sameEnding := bytes.HasSuffix(name, e.path)
	for k := range b.pathForms {
		other := b.pathForms[k].pathOf(name)
		if other == nil {
			continue
		}
		e.target = appendEncoded(append(e.target[:0], strip...), other)
		for _, n := range b.triedNames {
			encoded := n.appendPath(s.name[:0], e.target, nil)
			if encoded == nil {
				continue
			}
			s.name, s.path, n.tried = encoded, encoded, t
			f.meetFileRules(s, n, path, sameEnding && !n.copy)
			if !f.guarded || len(f.routes) == 0 {
				continue
			}
			for i := range f.readings(s) {
				switch {
				case i == overBudget:
					s.bar(n, f.ambiguous)
				case i == s.own, sameEnding && f.exempts(s, i, path):
				case int(i) < len(f.routes) || f.fallback.forwards(): // A missing route is no rule.
					f.meetFile(s, f.route(i), n)
				}
			}
		}
	}
	s.path, s.Mapped = path, mapped
	s.choices.reset(false)
}

// appendEncoded appends the name of a file in the form of h1.PlainPath.
func appendEncoded(dst, name []byte) []byte {
	const digits = "0123456789ABCDEF"
	for _, c := range name {
		if c <= ' ' || c > '~' || c == '%' || c == '?' || c == '#' {
			dst = append(dst, '%', digits[c>>4], digits[c&15])
		} else {
			dst = append(dst, c)
		}
	}
	return dst
}

// triedNames lists the files that can answer for one name: itself, and those of fileNames.
func triedNames(d *config.Files) []FileName {
	plain := *d
	plain.Try = nil
	return append([]FileName{{}}, fileNames(&Backend{Files: &plain})...)
}
