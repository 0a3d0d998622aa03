package dashboard

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/admin/decision"
	"github.com/skeinlb/skein/state"
)

// TestRoute does what `skein route test` does. The form has url, and optionally method, client,
// frontend, and headers with one on each line. No request is sent.
func (d *Dashboard) TestRoute(st *document.Status, v *state.View, form map[string]string) (any, error) {
	if v.Config == nil {
		return nil, &document.Error{Code: document.CodeNotFound, Message: "no configuration was applied yet"}
	}
	field := func(name string) string { return strings.TrimSpace(form[name]) }
	headers := strings.FieldsFunc(field("headers"), func(r rune) bool { return r == '\n' || r == '\r' })
	r, mistake := decision.NewRequest(field("url"), cmp.Or(field("method"), http.MethodGet), cmp.Or(field("client"), decision.DefaultClient), field("frontend"), headers)
	if mistake != nil {
		return nil, &document.Error{Code: document.CodeBadRequest, Message: mistake.Message, Hint: mistake.Hint}
	}
	r.Runtime, r.Cluster = decision.RuntimeOf(v), st
	d.routing.Lock()
	defer d.routing.Unlock()
	result, err := decision.Of(v.Config, r)
	if err != nil {
		return nil, &document.Error{Code: document.CodeBadRequest, Message: err.Error()}
	}
	result.Servers, result.Body = nil, "" // The page shows neither.
	return result, nil
}
