package decision

import (
	"cmp"
	"encoding/json"
	"net/http"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// Explain answers a question about the configuration in force, with the runtime entries of v. Its
// errors are those of the API.
func Explain(v *state.View, cluster Cluster, q document.RouteQuestion) (*Decision, error) {
	if v.Config == nil {
		return nil, document.Errorf(document.CodeNotFound, "`skein apply FILE`", "no configuration was applied yet")
	}
	r, mistake := NewRequest(q.URL, cmp.Or(q.Method, http.MethodGet), cmp.Or(q.Client, DefaultClient), q.Frontend, q.Headers)
	if mistake != nil {
		return nil, document.Errorf(document.CodeBadRequest, mistake.Hint, "%s", mistake.Message)
	}
	r.Runtime, r.Cluster = RuntimeOf(v), cluster
	d, err := Of(v.Certified(), r)
	if err != nil {
		return nil, document.Errorf(document.CodeBadRequest, "", "%v", err)
	}
	return d, nil
}

// ExplainInJSON is Explain for the API, which only passes the result on.
func ExplainInJSON(v *state.View, cluster Cluster, q document.RouteQuestion) (json.RawMessage, error) {
	d, err := Explain(v, cluster, q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(d)
}
