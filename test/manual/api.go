package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api"
)

// apiPage is the reference of the API. It is no file: it is made of the routes and the types of their documents.
const apiPage = "docs/reference/api.md"

// description is what the page wants to know of OpenAPI.
type description struct {
	Paths map[string]map[string]struct {
		About      string `json:"summary"`
		Role       string `json:"x-skein-role"`
		Parameters []struct {
			Name, In string
			About    string `json:"description"`
		}
		Body    content            `json:"requestBody"`
		Answers map[string]content `json:"responses"`
	}
	Components struct{ Schemas map[string]schema }
}

type content struct {
	Content map[string]struct{ Schema schema }
}

type schema struct {
	Ref        string `json:"$ref"`
	Type       any    // a word, or a list
	AnyOf      []schema
	Items      *schema
	More       *schema `json:"additionalProperties"`
	About      string  `json:"description"`
	Enum       []string
	Properties map[string]schema
}

// UnmarshalJSON also reads false, which forbids additional properties.
func (s *schema) UnmarshalJSON(text []byte) error {
	type plain schema
	if string(text) == "false" {
		return nil
	}
	return json.Unmarshal(text, (*plain)(s))
}

// String says in a word what the schema is, with a link to the document that it names.
func (s schema) String() string {
	if name, ok := strings.CutPrefix(s.Ref, "#/components/schemas/"); ok {
		return fmt.Sprintf("[%s](#%s)", name, strings.ToLower(name))
	}
	for _, one := range s.AnyOf {
		if one.Type != "null" {
			return one.String()
		}
	}
	kind := fmt.Sprint(s.Type)
	if list, ok := s.Type.([]any); ok {
		kind = fmt.Sprint(list[0])
	}
	switch {
	case len(s.Enum) > 0:
		return "`" + strings.Join(s.Enum, "`, `") + "`"
	case s.Items != nil:
		return "list of " + s.Items.String()
	case s.More != nil:
		return "map of " + s.More.String()
	case kind == "<nil>":
		return "anything"
	}
	return kind
}

func (c content) String() string {
	for _, kind := range c.Content {
		return kind.Schema.String()
	}
	return ""
}

// apiReference writes the page.
func apiReference() ([]byte, error) {
	encoded, err := json.Marshal(api.Description(""))
	if err != nil {
		return nil, err
	}
	var d description
	if err := json.Unmarshal(encoded, &d); err != nil {
		return nil, err
	}
	var b strings.Builder
	b.WriteString("# The API\n\nEvery node has the API at its admin port. [Users and the admin port](users.md#log-in) explains how to log in, and how to get a token for a program. " +
		"`GET /v1/openapi.json` describes the same in OpenAPI.\n\n## Routes\n\n| route | lowest role | what it does | request | response |\n|---|---|---|---|---|\n")
	for _, path := range slices.Sorted(maps.Keys(d.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(d.Paths[path])) {
			r := d.Paths[path][method]
			about := r.About
			for _, p := range r.Parameters {
				if p.In == "query" {
					about += fmt.Sprintf(". `?%s=`: %s", p.Name, p.About)
				}
			}
			fmt.Fprintf(&b, "| `%s %s` | %s | %s | %s | %s |\n", strings.ToUpper(method), path, r.Role, strings.ReplaceAll(about, "|", "\\|"), r.Body, r.Answers["200"])
		}
	}
	b.WriteString("\n## Documents\n\n")
	for _, name := range slices.Sorted(maps.Keys(d.Components.Schemas)) {
		fmt.Fprintf(&b, "### %s\n\n| field | type | meaning |\n|---|---|---|\n", name)
		fields := d.Components.Schemas[name].Properties
		for _, field := range slices.Sorted(maps.Keys(fields)) {
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", field, fields[field], strings.ReplaceAll(fields[field].About, "|", "\\|"))
		}
		b.WriteString("\n")
	}
	return []byte(b.String()), nil
}
