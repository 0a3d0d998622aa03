package service

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/admin/advice"
)

func TestWithoutAUnitThereIsNoJournalToRead(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink("/bin/false", filepath.Join(dir, "systemctl")); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	if r, ok := Enable(t.Context()).(*advice.Error); !ok || !strings.Contains(r.Hint, "install the package") {
		t.Errorf("%+v", r)
	}
}
