package haproxy

import (
	"net/http"
	"slices"

	"github.com/skeinlb/skein/importer/draft"
)

// redirecting converts `redir`, with which haproxy answers GET and HEAD for a server. A route
// cannot know the server, so all servers need the same prefix, or all backups and only those. It
// returns the servers that stay in the backend.
func (t *site) redirecting(b *draft.Backend, servers []*server) []*server {
	i := slices.IndexFunc(servers, func(s *server) bool { return s.redir != "" })
	if i < 0 || t.tcp {
		return servers
	}
	first, when := servers[i], draft.HasServers(b.Name, 1)
	others := slices.DeleteFunc(slices.Clone(servers), func(s *server) bool { return s.redir == first.redir })
	switch {
	case len(others) == 0:
	case slices.ContainsFunc(servers, func(s *server) bool { return s.backup && s.redir != first.redir || !s.backup && s.redir != "" }):
		t.r.note(first.line, draft.Decide, "`redir` differs between the servers, so skein passes their requests on", "write a route with `redirect`")
		return servers
	default:
		t.r.note(first.line, draft.Changed, "it became a redirect for GET and HEAD while no other server is up; other methods then get 503", "")
		servers, when = others, draft.Not(when)
	}
	to := draft.Value("uri")
	if first.redir != "/" {
		to = append(draft.Plain(first.redir), to...)
	}
	b.Choices = append(b.Choices, draft.Rule{
		Place: place(first.line), Said: first.raw, Name: "redir",
		When: draft.And(draft.Equal("method", "GET", "HEAD"), when), Do: draft.Redirect{To: to, Status: http.StatusFound},
	})
	return servers
}
