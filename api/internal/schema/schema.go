// Package schema says as JSON Schema what encoding/json makes of Go types, for the description of the API.
//
// It knows types and the notes that it is given, and no API. The one rule: what it says of a type is what the encoder writes, also where that is null.
package schema

import (
	"encoding"
	"encoding/json"
	"path"
	"reflect"
	"strings"
	"time"
)

// Schema is one schema, ready to be encoded.
type Schema map[string]any

// Note is what a type or a field does not say of itself.
type Note struct {
	About    string    `json:"about,omitempty"`
	Values   []string  `json:"values,omitempty"` // all that a string may have
	Range    []float64 `json:"-"`                // the least and the largest number
	Optional bool      `json:"-"`                // a field may be left out, although the encoder writes it
	NotNull  bool      `json:"-"`                // a field is never null, although its type allows that
}

// addTo returns s with the note in it.
func (n Note) addTo(s Schema) Schema {
	if n.About != "" {
		s["description"] = n.About
	}
	if len(n.Values) > 0 {
		s["enum"] = n.Values
	}
	if len(n.Range) == 2 {
		s["minimum"], s["maximum"] = n.Range[0], n.Range[1]
	}
	return s
}

// Set holds the schemas of named structs, which refer to one another by name. The zero Set is ready.
type Set struct {
	Notes map[string]Note // by "Type" and "Type.Field", with the names that Go has

	named map[string]Schema
	types map[string]reflect.Type // by the same names
}

// Named returns the schemas by name.
func (s *Set) Named() map[string]Schema { return s.named }

var (
	text   = reflect.TypeFor[encoding.TextMarshaler]()
	custom = reflect.TypeFor[json.Marshaler]()
	moment = reflect.TypeFor[time.Time]()
)

// Of returns the schema of a type. That of a named struct is put into the set, and referred to.
func (s *Set) Of(t reflect.Type) Schema {
	switch {
	case t == moment:
		return Schema{"type": "string", "format": "date-time"}
	case t.Kind() == reflect.Pointer:
		return nullable(s.Of(t.Elem()))
	case t.Implements(text):
		return Schema{"type": "string"}
	case t.Implements(custom): // it may write anything
		return Schema{}
	}
	switch t.Kind() {
	case reflect.Bool:
		return Schema{"type": "boolean"}
	case reflect.String:
		return s.Notes[t.Name()].addTo(Schema{"type": "string"})
	case reflect.Float32, reflect.Float64:
		return Schema{"type": "number"}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return Schema{"type": "integer"}
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return Schema{"type": "integer", "minimum": 0}
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return nullable(Schema{"type": "string", "contentEncoding": "base64"})
		}
		return nullable(Schema{"type": "array", "items": s.Of(t.Elem())})
	case reflect.Array:
		return Schema{"type": "array", "items": s.Of(t.Elem())}
	case reflect.Map:
		return nullable(Schema{"type": "object", "additionalProperties": s.Of(t.Elem())})
	case reflect.Struct:
		return s.object(t)
	}
	return Schema{}
}

// nullable also allows null.
func nullable(s Schema) Schema {
	if kind, one := s["type"].(string); one {
		s["type"] = []string{kind, "null"}
		return s
	}
	if _, refers := s["$ref"]; refers {
		return Schema{"anyOf": []Schema{s, {"type": "null"}}}
	}
	return s
}

func (s *Set) object(t reflect.Type) Schema {
	if t.Name() == "" {
		return s.fields(t)
	}
	name := t.Name()
	if was, taken := s.types[name]; taken && was != t {
		name = path.Base(t.PkgPath()) + "." + name
	}
	if _, known := s.named[name]; !known {
		if s.named == nil {
			s.named, s.types = map[string]Schema{}, map[string]reflect.Type{}
		}
		s.named[name], s.types[name] = nil, t // a type may have itself in it
		s.named[name] = s.Notes[name].addTo(s.fields(t))
	}
	return Schema{"$ref": "#/components/schemas/" + name}
}

func (s *Set) fields(t reflect.Type) Schema {
	properties, required := map[string]Schema{}, []string{}
	s.collect(t, properties, &required)
	return Schema{"type": "object", "properties": properties, "required": required}
}

// collect adds the fields of t, and those of structs that it embeds.
func (s *Set) collect(t reflect.Type, properties map[string]Schema, required *[]string) {
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "-" || !f.IsExported() && !f.Anonymous:
			continue
		case f.Anonymous && name == "":
			s.collect(f.Type, properties, required)
			continue
		case name == "":
			name = f.Name
		}
		one, note := s.Of(f.Type), s.Notes[t.Name()+"."+f.Name]
		omitted := strings.Contains(options, "omitempty") || strings.Contains(options, "omitzero")
		if omitted || note.NotNull {
			one = present(one)
		}
		if !omitted && !note.Optional {
			*required = append(*required, name)
		}
		properties[name] = note.addTo(one)
	}
}

// present takes null away again: what is empty is left out.
func present(s Schema) Schema {
	if kinds, several := s["type"].([]string); several {
		s["type"] = kinds[0]
	}
	if either, ok := s["anyOf"].([]Schema); ok {
		return either[0]
	}
	return s
}
