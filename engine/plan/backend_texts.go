package plan

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/escape"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// BackendText is a FastCGI parameter or an entry of try_files with values of the request. It is
// expanded once, when the request is routed, so that access rules, the cache and the server side
// all see the same result. Immutable.
type BackendText struct {
	id     uint32 // It is the same in the next plan, which a waiting request may follow.
	values Values
	text   *Text
	keyed  bool // Cached responses are shared only where it is the same.
}

// fieldBackendPath is the path after the rewrite, resolved and decoded. It is no word of the
// configuration.
const fieldBackendPath = config.Field(252)

// compileBackendTexts sets b.Texts.
func (p *Plan) compileBackendTexts(b *Backend) (err error) {
	compile := func(name string, t *config.Text, keyed bool) *BackendText {
		c := &BackendText{id: crc32.ChecksumIEEE([]byte(b.Name + " " + name)), keyed: keyed}
		var wrong error
		c.text, wrong = compileText(withBackendPath(t), &c.values, escape.Plain)
		err = errors.Join(err, wrong)
		return c
	}
	if b.FastCGI != nil {
		for _, param := range b.FastCGI.GivenText {
			b.Texts = append(b.Texts, compile(param.Name, param.Text, hidesFromServer(param.Text)))
		}
	}
	if b.Files != nil && slices.ContainsFunc(b.Files.Try, func(t config.TryFile) bool { return t.Text != nil }) {
		b.Texts = make([]*BackendText, len(b.Files.Try))
		for i, t := range b.Files.Try {
			if t.Text != nil {
				b.Texts[i] = compile(t.String(), t.Text, true)
			}
		}
		b.pathForms, b.triedNames = pathForms(b.Files.Try), triedNames(b.Files)
	}
	return err
}

// hidesFromServer reports whether t has a value for which the server cannot send a Vary, and which
// may be missing from the cache's key. The rule is that of Action.keyCache.
func hidesFromServer(t *config.Text) bool {
	for o := range t.Operands() {
		switch o.Field {
		case config.FieldHeader, config.FieldCookie, config.FieldSNI, config.FieldCountry, config.FieldPort, config.FieldDestination, config.FieldVariable:
			return true
		case config.FieldQuery, config.FieldUser:
			if o.Name != "" {
				return true
			}
		}
	}
	return t.Map != nil
}

// withBackendPath returns a copy of t that has fieldBackendPath for the path.
func withBackendPath(t *config.Text) *config.Text {
	c := &config.Text{Parts: slices.Clone(t.Parts), Map: t.Map}
	for i := range c.Parts {
		if f := &c.Parts[i].Value.Field; *f == config.FieldPath {
			*f = fieldBackendPath
		}
	}
	for _, variant := range t.Cases {
		c.Cases = append(c.Cases, withBackendPath(variant))
	}
	return c
}

// Expansions are the results of the BackendTexts for one request. Each has a header with the text's
// id, the result's length, and whether it is keyed.
type Expansions []byte

const expansionHeader = 4 + 4 + 1

// appendEmpty appends an empty result of t.
func (t *BackendText) appendEmpty(e Expansions) Expansions {
	keyed := byte(0)
	if t.keyed {
		keyed = 1
	}
	return append(binary.LittleEndian.AppendUint32(e, t.id), 0, 0, 0, 0, keyed)
}

// all yields the header and the result of each expansion.
func (e Expansions) all(yield func(header, result []byte) bool) {
	for len(e) > 0 {
		end := expansionHeader + binary.LittleEndian.Uint32(e[4:])
		if !yield(e[:expansionHeader], e[expansionHeader:end]) {
			return
		}
		e = e[end:]
	}
}

// Of returns the result of t, which may be nil. ok is false if the request has none.
func (e Expansions) Of(t *BackendText) (result []byte, ok bool) {
	for header, result := range e.all {
		if t != nil && binary.LittleEndian.Uint32(header) == t.id {
			return result, true
		}
	}
	return nil, false
}

// Narrow narrows the scope of cached responses to the requests with the same results. The ids are
// left out, because stored responses outlive a plan.
func (e Expansions) Narrow(scope string) string {
	var key []byte
	for header, result := range e.all {
		if header[8] != 0 {
			key = append(append(key, header[4:8]...), result...)
		}
	}
	return scope + string(key)
}

// expansion is the working space for BackendTexts.
type expansion struct {
	Expansions Expansions // NameFiles begins them, and ExpandParams adds to them.

	asked      Asked
	note, path []byte
	target     []byte
	part       Text
}

// setPath finds the path that the backend gets after the rewrite of a. note has the values of a.
func (s *Scratch) setPath(a *Action, q *h1.Request, note []byte) []byte {
	e := &s.expansion
	path := q.Path
	if a.Rewrite != nil && string(path) != "*" {
		e.target = a.Rewrite.appendPath(e.target[:0], path, s.path, note)
		if len(e.target) > 0 {
			path, _, _ = bytes.Cut(e.target, []byte{'?'})
		}
	}
	e.note = slices.Grow(e.note[:0], 3*len(path))
	e.path = appendDecoded(e.path[:0], h1.PlainPath(path, e.note))
	return e.path
}

// appendDecoded appends a path without its escapes.
func appendDecoded(dst, path []byte) []byte {
	for i := 0; i < len(path); i++ {
		var c [1]byte
		if path[i] == '%' && i+2 < len(path) {
			if _, err := hex.Decode(c[:], path[i+1:i+3]); err == nil {
				dst = append(dst, c[0])
				i += 2
				continue
			}
		}
		dst = append(dst, path[i])
	}
	return dst
}

// valueCheck judges result[from:], which the part p with the value o has just appended.
type valueCheck func(o config.Operand, p *textPart, result []byte, from int) bool

// expand adds the result of t to s.Expansions, and returns it. If fits refuses a value, the result
// is empty and ok is false.
func (s *Scratch) expand(t *BackendText, q *h1.Request, a *Asked, fits valueCheck) (result []byte, ok bool) {
	e := &s.expansion
	e.note = t.values.Note(e.note[:0], q, a, s)
	header := len(e.Expansions)
	out := []byte(t.appendEmpty(e.Expansions))
	start, text := len(out), t.text
	for text.choice != nil {
		var i int
		i, out = text.choice.find(out, e.note)
		text = text.choice.cases[i]
	}
	ok = true
	for i := 0; ok && i < len(text.parts); i++ {
		p, from := &text.parts[i], len(out)-start
		e.part = Text{of: text.of, parts: text.parts[i : i+1]}
		out = e.part.Append(out, e.note)
		ok = p.Kind == escape.Literal || fits(t.values.of[p.value], p, out[start:], from)
	}
	if !ok {
		out = out[:start]
	}
	binary.LittleEndian.PutUint32(out[header+4:], uint32(len(out)-start))
	e.Expansions = out
	return out[start:], ok
}

// HasTexts reports whether b, or a backend to which it hands requests on, has BackendTexts.
func (b *Backend) HasTexts() bool {
	return b.Texts != nil || b.Otherwise != nil && b.Otherwise.HasTexts()
}

// UnfitParam is the reason for a request that ExpandParams refuses.
const UnfitParam = `a value for a FastCGI parameter has a control character or the segment ".."`

// ExpandParams adds the FastCGI parameters of b to s.Expansions, for the request that has just been
// routed to a with s. It returns false if a value could add a line, or climb out of a directory.
func (a *Action) ExpandParams(b *Backend, q *h1.Request, note []byte, asked *Asked, s *Scratch) bool {
	for b.Otherwise != nil {
		b = b.Otherwise
	}
	if b.FastCGI == nil || b.Texts == nil {
		return true
	}
	asked.path = s.setPath(a, q, note)
	for _, t := range b.Texts {
		if _, ok := s.expand(t, q, asked, fitsParam); !ok {
			return false
		}
	}
	return true
}

// fitsParam refuses control characters, and in a parameter that is a path also the segment "..".
func fitsParam(o config.Operand, _ *textPart, result []byte, from int) bool {
	if o.Field != config.FieldCertificate && hasControl(result[from:]) {
		return false
	}
	if from == 0 || result[0] != '/' {
		return true
	}
	for segment := range bytes.SplitSeq(result[bytes.LastIndexByte(result[:from], '/'):], []byte{'/'}) {
		if string(segment) == ".." {
			return false
		}
	}
	return true
}

func hasControl(b []byte) bool {
	return slices.ContainsFunc(b, func(c byte) bool { return c < ' ' && c != '\t' || c == 0x7f })
}
