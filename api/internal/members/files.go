package members

import (
	"net/http"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/state"
)

func (s *Handlers) PostFiles(w http.ResponseWriter, r *http.Request) (err error) {
	var req document.FilesRequest
	if r.ContentLength != 0 {
		if err := handler.Decode(r.Body, &req); err != nil {
			return err
		}
	}
	// The files would be refused one by one, and raise an alarm that is not about them.
	within, most := req.ConfirmSeconds+req.WatchSeconds, state.MaxConfirm
	if req.ConfirmSeconds != 0 && req.WatchSeconds != 0 || within < 0 || within > most.Seconds() {
		return document.Errorf(document.CodeBadRequest, "", "a reload has either a watch or a confirmation, of up to %v", most)
	}
	done := document.FilesReloaded{Node: s.opts.Self}
	if s.opts.ReloadFiles != nil {
		if done.Files, err = s.opts.ReloadFiles(r.Context(), req, handler.Author(r)); err != nil {
			return err
		}
	}
	if s.opts.Reread != nil {
		if err := s.opts.Reread(); err != nil {
			done.Warnings = strings.Split(err.Error(), "\n")
		}
	}
	e := handler.EffectOf(r.Context())
	e.Reached = append(e.Reached, "no file was applied")
	for _, f := range done.Files {
		e.Committed = e.Committed || f.State == document.FileApplied
	}
	return handler.Answer(w, done)
}
