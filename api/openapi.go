package api

import (
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/access"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/propose"
	"github.com/skeinlb/skein/api/internal/schema"
	"github.com/skeinlb/skein/api/internal/servers"
	"github.com/skeinlb/skein/api/internal/traffic"
)

// queries are the parameters behind the "?" of a route.
var queries = map[string][]handler.Parameter{
	"GET /v1/status": {
		backendParameter, filesParameter, handler.CompactParameter,
		{Name: "brief", About: "true: the nodes' reports have no servers and backends; their sums remain"},
		{Name: "notable", About: "true: a server that is simply up has only its address, state and weight"},
	},
	"GET /v1/node":     {backendParameter, filesParameter, handler.CompactParameter},
	"GET /v1/backends": {backendParameter},
	"GET /v1/servers":  {backendParameter},
	"GET /v1/lists":    {servers.NetworkParameter},
	"GET /v1/events": {
		{Name: "after", About: "only events after the one with this ID"},
		{Name: "last", About: "the maximum number of events"},
		{Name: "local", About: "if set, only the events that this node could not replicate"},
		{Name: "status", About: "if set, a stream also has the cluster's status"},
	},
	"GET /v1/sites/{site}/events": {
		{Name: "after", About: "only events after the one with this ID"},
		{Name: "last", About: "the maximum number of events"},
	},
	"GET /v1/sites/{site}/incidents":        {{Name: "since", About: "a time as in RFC 3339, or an age such as 90m"}},
	"GET /v1/watch":                         {{Name: "revision", About: "also report what has become of this revision"}},
	"GET /v1/traffic":                       traffic.TrafficParameters,
	"GET /v1/node/traffic":                  traffic.TrafficParameters,
	"GET /v1/incidents":                     {{Name: "since", About: "a time as in RFC 3339, or an age such as 90m"}},
	"GET /v1/node/shifts":                   {servers.StepParameter},
	"GET /v1/node/bans":                     {{Name: "client", About: "only bans within this network; can be given several times"}},
	"GET /v1/tail":                          traffic.TailQuery,
	"GET /v1/node/tail":                     traffic.TailQuery,
	"GET /v1/connections":                   connectionQuery,
	"GET /v1/node/connections":              connectionQuery,
	"DELETE /v1/certificates/{certificate}": {{Name: "algorithm", About: "ecdsa, ed25519, mldsa, mtc or rsa"}},
}

// These make a document.Selection.
var (
	backendParameter = handler.Parameter{
		Name:  "backend",
		About: "only this backend; can be given several times, or empty for none. A status then has no verdict, alarms or certificates",
	}
	filesParameter = handler.Parameter{Name: "files", About: "true: with backend, a node's report keeps the files of its node.hcl"}
)

var connectionQuery = []handler.Parameter{
	{Name: "id", About: "the connection with this ID; can be given several times"},
	{Name: "node", About: "connections to this node"},
	{Name: "client", About: "connections from this address or network"},
	{Name: "frontend", About: "connections to this frontend"},
	{Name: "backend", About: "connections with an open request or session on this backend"},
	{Name: "server", About: "connections with an open request or session on this server"},
	{Name: "older", About: "connections that have been open for at least this many seconds"},
	{Name: "limit", About: "the maximum number of connections in the response: 100 by default, at most 5000"},
}

// operation is one method of a path.
type operation struct {
	ID         string              `json:"operationId"`
	About      string              `json:"summary"`
	Details    string              `json:"description"`
	Tags       []string            `json:"tags"`
	Role       string              `json:"x-skein-role,omitempty"` // the least that is needed at the admin port
	Parameters []handler.Parameter `json:"parameters,omitempty"`
	Body       *content            `json:"requestBody,omitempty"`
	Answers    map[string]content  `json:"responses"`
	Security   []map[string][]bool `json:"security"`
}

type content struct {
	About    string             `json:"description,omitempty"`
	Required bool               `json:"required,omitempty"` // of a request's body
	Kinds    map[string]typedAs `json:"content"`
}

type typedAs struct {
	Schema schema.Schema `json:"schema"`
}

var pathWord = regexp.MustCompile(`\{(\w+)\}`)

func (s *Server) getOpenAPI(w http.ResponseWriter, _ *http.Request) error {
	return handler.Answer(w, Description(s.peers.Own(document.Selection{}).Version))
}

// Description describes the API of a version as OpenAPI 3.1, from the table of routes and the types of their documents.
func Description(version string) map[string]any {
	s := &Server{} // its routes are wanted, and not their answers
	types := schema.Set{Notes: fieldNotes()}
	failure := content{About: "What is wrong, and what to do about it", Kinds: as("application/json", &types, document.Error{})}
	paths, tags := map[string]map[string]operation{}, map[string]bool{}
	for _, r := range append(s.sessionRoutes(), s.routes()...) {
		method, path, _ := strings.Cut(r.pattern, " ")
		kind := "application/json"
		if r.pattern == "PUT /v1/config" {
			kind = "application/x-ndjson"
		}
		if strings.HasSuffix(path, "/tail") {
			kind = "text/event-stream"
		}
		op := operation{
			ID: operationID(method, path), About: r.about, Role: string(r.least), Security: []map[string][]bool{},
			Answers: map[string]content{"200": {About: "Done", Kinds: map[string]typedAs{kind: {answerSchema(r, &types)}}}, "4XX": failure, "default": failure},
			Details: r.about + ". It needs no login.", Tags: []string{tagOf(path)},
		}
		tags[op.Tags[0]] = true
		if r.least != "" {
			op.Security = []map[string][]bool{{"token": {}}, {"session": {}}, {"certificate": {}}}
			op.Details = fmt.Sprintf("%s. At the admin port it needs at least the role %s.", r.about, r.least)
		}
		for _, word := range pathWord.FindAllStringSubmatch(path, -1) {
			op.Parameters = append(op.Parameters, handler.Parameter{Name: word[1], In: "path", Required: true, About: pathParameters[word[1]], Schema: parameterSchema(word[1])})
		}
		query := queries[r.pattern]
		if r.acts() && path != "/v1/session" {
			query = append(slices.Clone(query), propose.MessageParameter, propose.ForceParameter, propose.StrictParameter, propose.AcceptParameter)
		}
		for _, q := range query {
			q.In, q.Schema = "query", parameterSchema(q.Name)
			op.Parameters = append(op.Parameters, q)
		}
		if r.takes != nil {
			op.Body = &content{Required: true, Kinds: as("application/json", &types, r.takes)}
			types.Named()[reflect.TypeOf(r.takes).Name()]["additionalProperties"] = false // decode refuses them.
		}
		if paths[path] == nil {
			paths[path] = map[string]operation{}
		}
		paths[path][strings.ToLower(method)] = op
	}
	var tagList []map[string]string
	for _, name := range slices.Sorted(maps.Keys(tags)) {
		tagList = append(tagList, map[string]string{"name": name, "description": "The routes at /v1/" + name})
	}
	return map[string]any{
		"openapi": "3.1.0",
		"info": map[string]any{
			"title": "skein", "version": version,
			"description": "The admin API of a skein cluster. Every node responds for the whole cluster, at its admin port and at its agent's socket.",
			"license":     map[string]string{"name": "Apache-2.0", "identifier": "Apache-2.0"},
			"contact":     map[string]string{"name": "The skein authors", "url": "https://github.com/skeinlb/skein"},
		},
		"servers": []map[string]any{{
			"url": "https://{node}:{port}", "description": "The admin port of a node",
			"variables": map[string]any{"node": map[string]string{"default": "lb1"}, "port": map[string]string{"default": "7943"}},
		}},
		"tags":  tagList,
		"paths": paths,
		"components": map[string]any{
			"schemas": types.Named(),
			"securitySchemes": map[string]any{
				"token":       map[string]string{"type": "http", "scheme": "bearer"},
				"certificate": map[string]string{"type": "mutualTLS"},
				"session":     map[string]string{"type": "apiKey", "in": "cookie", "name": access.SessionCookie},
			},
		},
	}
}

// tagOf groups the routes by the first word of their path.
func tagOf(path string) string {
	word, _, _ := strings.Cut(strings.TrimPrefix(path, "/v1/"), "/")
	return word
}

func as(kind string, types *schema.Set, doc any) map[string]typedAs {
	return map[string]typedAs{kind: {types.Of(reflect.TypeOf(doc))}}
}

// operationID names an operation for programs that are made from the description: "postServersBackendServer".
func operationID(method, path string) string {
	id := strings.ToLower(method)
	for word := range strings.FieldsFuncSeq(strings.TrimPrefix(path, "/v1/"), func(r rune) bool { return strings.ContainsRune("/{}.", r) }) {
		id += strings.ToUpper(word[:1]) + word[1:]
	}
	return id
}
