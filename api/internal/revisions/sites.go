package revisions

import (
	"net/http"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/problems"
)

func (s *Handlers) GetSites(w http.ResponseWriter, _ *http.Request) error {
	return handler.Answer(w, document.SiteList{AsOf: s.peers.AsOf(), Sites: problems.Configured(s.opts.Views.Get().Config)})
}
