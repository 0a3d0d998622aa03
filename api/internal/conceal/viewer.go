package conceal

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/state"
)

// viewerSecrets remembers what is withheld from viewers, until the next change of the cluster.
type viewerSecrets struct {
	mu sync.Mutex
	// mu guards the following.
	change     [2]uint64 // the indexes of the last change and of the revision
	replacer   *strings.Replacer
	ofRevision map[uint64][]string // by index
}

// forViewers returns what replaces the stored secrets, the keys of maps, and the secrets in the
// configuration and in its previous revisions.
func (s *Concealer) forViewers() *strings.Replacer {
	v, c := s.opts.Views.Get(), &s.ofViewers
	c.mu.Lock()
	defer c.mu.Unlock()
	change := [2]uint64{v.LastChange(), v.Revision.Index}
	if c.replacer != nil && c.change == change {
		return c.replacer
	}
	all, known := slices.Concat(s.StoredSecrets(v), SecretKeys(v)), c.ofRevision
	c.ofRevision = map[uint64][]string{}
	for _, r := range append(slices.Clone(v.Revisions), v.Revision) {
		if r.Index != v.Revision.Index && len(r.Text) > MaxFormer {
			continue
		}
		values, parsed := known[r.Index]
		if !parsed {
			values = secretsInParts(r.Text)
		}
		c.ofRevision[r.Index], all = values, append(all, values...)
	}
	slices.SortFunc(all, func(a, b string) int { return len(b) - len(a) }) // One may be a part of another.
	public := publicNames(v)
	var pairs []string
	for _, value := range all {
		if Striking(value) && !public[value] {
			pairs = append(pairs, value, redact.Withheld)
		}
	}
	c.change, c.replacer = change, strings.NewReplacer(pairs...)
	return c.replacer
}

// publicNames returns the names by which a viewer asks for objects. A value that equals one is no
// secret.
func publicNames(v *state.View) map[string]bool {
	names := map[string]bool{}
	for _, n := range v.Nodes {
		names[n.Name] = true
	}
	for _, k := range v.Scope.Servers {
		names[k.Backend], names[k.Server] = true, true
	}
	for k := range v.ServerEntries {
		names[k.Server] = true
	}
	for _, name := range slices.Concat(v.Scope.VIPs, v.Scope.Lists, v.Scope.Maps) {
		names[name] = true
	}
	return names
}

// secretsInParts is SecretsIn for a text of any size. It reads a large one in parts that end with a
// block.
func secretsInParts(text []byte) (values []string) {
	for len(text) > MaxFormer {
		end := bytes.LastIndex(text[:MaxFormer], []byte("\n}\n"))
		if end < 0 {
			end = bytes.Index(text, []byte("\n}\n"))
		}
		if end < 0 {
			break
		}
		values, text = append(values, hiddenIn(text[:end+3])...), text[end+3:]
	}
	return append(values, hiddenIn(text)...)
}

// JSON returns a document for a viewer: its texts are without the secrets that this node knows.
// Handlers leave out what they know to be secret. This covers what an error, a server or an
// operator has repeated, in any field.
func (s *Concealer) JSON(doc []byte) []byte {
	replacer, out := s.forViewers(), make([]byte, 0, len(doc))
	for {
		start := bytes.IndexByte(doc, '"')
		if start < 0 {
			return append(out, doc...)
		}
		end := start + 1
		for end < len(doc) && doc[end] != '"' {
			if doc[end] == '\\' {
				end++
			}
			end++
		}
		end = min(end+1, len(doc))
		literal := doc[start:end]
		if isName := bytes.HasPrefix(doc[end:], []byte(":")); !isName {
			literal = replaceInLiteral(literal, replacer)
		}
		out, doc = append(append(out, doc[:start]...), literal...), doc[end:]
	}
}

func replaceInLiteral(literal []byte, replacer *strings.Replacer) []byte {
	text := string(bytes.Trim(literal, `"`))
	if bytes.ContainsRune(literal, '\\') && json.Unmarshal(literal, &text) != nil {
		return literal
	}
	if replaced := replacer.Replace(text); replaced != text {
		literal, _ = json.Marshal(replaced) // A string cannot fail.
	}
	return literal
}

// Writer returns a w that applies JSON to a plain JSON response, which must come in one Write.
func (s *Concealer) Writer(w http.ResponseWriter) http.ResponseWriter { return writer{w, s} }

type writer struct {
	http.ResponseWriter
	concealer *Concealer
}

func (w writer) Write(b []byte) (int, error) {
	if h := w.Header(); h.Get("Content-Type") != "application/json" || h.Get("Content-Encoding") != "" {
		return w.ResponseWriter.Write(b)
	}
	_, err := w.ResponseWriter.Write(w.concealer.JSON(b))
	return len(b), err
}

// Unwrap serves http.ResponseController.
func (w writer) Unwrap() http.ResponseWriter { return w.ResponseWriter }
