package private

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestADirectoryCoversTheFilesThatAreAddedLater(t *testing.T) {
	keys, other := t.TempDir(), t.TempDir()
	Set([]string{keys})
	t.Cleanup(func() { Set(nil) })
	for dir, want := range map[string]bool{keys: true, other: false} {
		path := filepath.Join(dir, "shop.pem")
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		s := info.Sys().(*syscall.Stat_t)
		if byInfo, byInode := Has(info), HasInode(s.Dev, s.Ino); byInfo != want || byInode != want {
			t.Errorf("%s: got %v and %v, want %v", path, byInfo, byInode, want)
		}
	}
}
