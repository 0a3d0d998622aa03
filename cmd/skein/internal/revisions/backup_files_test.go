package revisions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/admin/backup"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
)

func TestOnlyOldBackupsAreRemovedFromADirectory(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "0-revision-of-mine.age"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var newest string
	for _, second := range []int64{10, 11, 12, 5} { // The clock is set back at last.
		var err error
		if newest, err = New(new(session.Session)).storeBackup(dir, &document.Backup{At: time.Unix(second, 0)}, []byte("x"), 2); err != nil {
			t.Fatal(err)
		}
	}
	if files, _ := backup.Files(dir); len(files) != 3 || files[1] != newest || !strings.Contains(files[2], "000012") {
		t.Errorf("got %v", files)
	}
}
