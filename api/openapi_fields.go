package api

import (
	_ "embed"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/skeinlb/skein/api/internal/access"
	"github.com/skeinlb/skein/api/internal/members"
	"github.com/skeinlb/skein/api/internal/revisions"
	"github.com/skeinlb/skein/api/internal/schema"
	"github.com/skeinlb/skein/api/internal/servers"
	"github.com/skeinlb/skein/state"
)

// comments are those of the documents' types and fields. A test keeps the file current.
//
//go:embed openapi_comments.json
var comments []byte

// fieldNotes returns what the types alone do not say of the documents.
func fieldNotes() map[string]schema.Note {
	var notes map[string]schema.Note
	if err := json.Unmarshal(comments, &notes); err != nil {
		panic(err) // The file is part of the program.
	}
	edit := func(change func(*schema.Note), fields ...string) {
		for _, f := range fields {
			n := notes[f]
			change(&n)
			notes[f] = n
		}
	}
	values := func(all ...string) func(*schema.Note) { return func(n *schema.Note) { n.Values = all } }
	between := func(least, most float64) func(*schema.Note) {
		return func(n *schema.Note) { n.Range = []float64{least, most} }
	}

	edit(values(string(state.Enabled), string(state.Drain), string(state.Disabled)), "ServerRequest.State", "ServerStatus.Admin", "BackupServer.State")
	edit(values("drain", "enabled"), "NodeRequest.State")
	edit(values(string(state.Balancer), string(state.Witness)), "TokenRequest.Role", "Token.Role", "NodeStatus.Role")
	edit(values(string(state.Viewer), string(state.Operator), string(state.Administrator)), "UserRequest.Role", "BackupUser.Role", "Error.Role")
	edit(values("add", "change", "remove"), "Change.Kind")
	edit(values("error", "warning"), "Diagnostic.Severity")
	edit(values(revisions.Algorithms...), "ChainStatus.Algorithm", "BackupPair.Algorithm")

	edit(between(-1, 256), "ServerRequest.Weight")
	edit(between(0, 256), "NewServer.Weight")
	edit(between(0, members.TokenUses), "TokenRequest.Uses")
	edit(between(0, members.TokenLongest.Seconds()), "TokenRequest.ExpiresSeconds")
	edit(between(1, access.LongestToken.Seconds()), "UserTokenRequest.Seconds", "UserCertificateRequest.Seconds")
	edit(between(0, servers.LongestEntry.Seconds()), "ListRequest.ExpiresSeconds")
	edit(between(0, state.MaxConfirm.Seconds()), "ApplyRequest.ConfirmSeconds", "FilesRequest.ConfirmSeconds")
	edit(between(1, state.MaxConfirm.Seconds()), "ShiftRequest.WatchSeconds")
	edit(between(0, state.MaxDrain.Seconds()), "MoveRequest.DrainSeconds", "NodeRequest.DrainSeconds")

	// The typed client always sends these, and the API does not need them.
	edit(func(n *schema.Note) { n.Optional = true }, "ApplyRequest.File", "PlanRequest.File", "TokenRequest.Role", "CertificateFile.Name")
	// These are pointers or slices, and the API refuses them if they are null.
	edit(func(n *schema.Note) { n.NotNull = true }, "ApplyRequest.BasedOn", "RestoreRequest.BasedOn", "CertificateRequest.Files", "ServersRequest.Servers",
		"SplitRequest.Shares", "ShiftRequest.Steps")
	return notes
}

// pathParameters describe the variable parts of paths.
var pathParameters = map[string]string{
	"site":    "the name of a site, or one of its hosts",
	"backend": "the name of a backend", "server": "the name of a server of the backend", "vip": "the name of a virtual address",
	"node": "the name of a node", "list": "the name of an address list", "map": "the name of a map",
	"split":       "the name of a split, or of a site that has only one; a slash in it is written %2F",
	"certificate": "the name of a certificate", "secret": "the name of a secret", "user": "the name of a user",
	"token": "the ID of a token or client certificate", "revision": "the number of a revision of the configuration",
}

// parameterSchema returns the schema of a parameter of a path or a query.
func parameterSchema(name string) schema.Schema {
	switch name {
	case "revision", "last", "limit", "step":
		return schema.Schema{"type": "integer", "minimum": 0}
	case "older", "slower":
		return schema.Schema{"type": "number", "minimum": 0}
	case "force", "strict", "brief", "notable", "compact", "files":
		return schema.Schema{"type": "boolean"}
	case "algorithm":
		return schema.Schema{"type": "string", "enum": slices.Clone(revisions.Algorithms)}
	case "id":
		return schema.Schema{"type": "array", "items": schema.Schema{"type": "string"}}
	}
	return schema.Schema{"type": "string"}
}

// answerSchema returns the schema of a route's answer.
func answerSchema(r route, types *schema.Set) schema.Schema {
	s := types.Of(reflect.TypeOf(r.gives))
	if r.reportsChange() {
		// OpenAPI 3.1 allows other keywords beside a reference.
		s["properties"] = map[string]schema.Schema{"changed": {"type": "boolean", "description": "false: the goal of the request was reached already"}}
	}
	return s
}
