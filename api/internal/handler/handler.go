// Package handler has what all handlers of the API share: reading a request, answering it, the
// codes of errors, and who is calling. It has no state.
package handler

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"io"
	"net/http"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/schema"
)

// Parameter is a part of the path or of the query.
type Parameter struct {
	Name     string        `json:"name"`
	In       string        `json:"in"`
	Required bool          `json:"required,omitempty"`
	About    string        `json:"description,omitempty"`
	Schema   schema.Schema `json:"schema"`
}

// MaxHead bounds the head of a request, and of another node's response.
const MaxHead = 64 << 10

// Func answers a request, or returns why not.
type Func func(http.ResponseWriter, *http.Request) error

func WriteJSON(w http.ResponseWriter, status int, doc any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.Encode(doc) // an error here is a client that went away
}

func Answer(w http.ResponseWriter, doc any) error {
	if e, ok := w.(*Effect); ok {
		e.answer(doc)
		return nil
	}
	WriteJSON(w, http.StatusOK, doc)
	return nil
}

// CompactParameter asks for the answer of AnswerCompact.
var CompactParameter = Parameter{Name: "compact", About: "true: fields with zero values are left out"}

var withoutZeros = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsonv2.OmitZeroStructFields(true))

// AnswerCompact is Answer without the fields that are zero, if r asks for that. They are most of
// the text about a server, and a Go client decodes the same document without them.
func AnswerCompact[T any](w http.ResponseWriter, r *http.Request, doc *T) error {
	if r.URL.Query().Get(CompactParameter.Name) != "true" {
		return Answer(w, doc)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = jsonv2.MarshalWrite(w, doc, withoutZeros) // It fails only if the client has gone away.
	return nil
}

// Decode reads a request's body: one JSON document of known fields and nothing after it.
func Decode(r io.Reader, doc any) error {
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	err := d.Decode(doc)
	if err == nil {
		if _, end := d.Token(); end == io.EOF {
			return nil
		} else if err = end; err == nil {
			err = errors.New("there is text after the JSON document")
		}
	}
	var large *http.MaxBytesError
	if errors.As(err, &large) {
		if large.Limit < 1<<20 {
			return document.Errorf(document.CodeBadRequest, "", "the request is larger than %d KiB", large.Limit>>10)
		}
		return document.Errorf(document.CodeBadRequest, "", "the request is larger than %d MiB", large.Limit>>20)
	}
	return document.Errorf(document.CodeBadRequest, "", "the request has no valid JSON for this route: %v", err)
}
