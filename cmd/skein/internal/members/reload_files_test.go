package members

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func TestAReloadListsWhatHasChangedAndCountsTheRest(t *testing.T) {
	file := func(object string, state document.FileState) document.FileResult {
		return document.FileResult{Object: object, Path: "/" + strings.ReplaceAll(object, " ", "/"), State: state}
	}
	renewed := file("certificate b", document.FileApplied)
	for want, files := range map[string][]document.FileResult{
		"/certificate/b is now the cluster's certificate b\n": {renewed},
		"/certificate/b is now the cluster's certificate b\nunchanged: the configuration, 2 certificates, 1 secret\n": {
			file("secret db", document.FileSame), file("certificate a", document.FileSame), renewed,
			file("certificate c", document.FileSame), file("configuration", document.FileSame),
		},
	} {
		var out strings.Builder
		c := Commands{Session: &session.Session{Terminal: term.Terminal{Out: &out}}}
		if c.drawFiles(files); out.String() != want {
			t.Errorf("got\n%swant\n%s", out.String(), want)
		}
	}
}
