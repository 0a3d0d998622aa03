package api

import (
	"net/http"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/admin/problems"
)

func (s *Server) getSites(w http.ResponseWriter, _ *http.Request) error {
	return answer(w, document.SiteList{AsOf: s.asOf(), Sites: problems.Configured(s.opts.Views.Get().Config)})
}
