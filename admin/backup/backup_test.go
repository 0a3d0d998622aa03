package backup_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/skeinlb/skein/admin/backup"
	"github.com/skeinlb/skein/api/document"
)

// A node's own backups open with the key beside them, nobody else may read either, and the newest ten stay.
func TestKeep(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "backups")
	begin := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	var paths []string
	for i := range 12 {
		b := &document.Backup{Format: document.BackupFormat, At: begin.Add(time.Duration(i) * time.Hour), Text: fmt.Sprintf("# %d", i), Revision: document.Revision{Number: uint64(9 + i)}}
		path, err := backup.Keep(dir, b)
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	for i, path := range paths {
		sealed, err := os.ReadFile(path)
		if i < 2 {
			if !os.IsNotExist(err) {
				t.Errorf("%s is still there: %v", path, err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		key, err := backup.KeyBeside(path, sealed)
		if err != nil || key == nil {
			t.Fatalf("no key beside %s: %v", path, err)
		}
		text, err := age.Decrypt(bytes.NewReader(sealed), key)
		if err != nil {
			t.Fatal(err)
		}
		var got document.Backup
		if err := json.NewDecoder(text).Decode(&got); err != nil || got.Text != fmt.Sprintf("# %d", i) {
			t.Errorf("%s has %q (%v)", path, got.Text, err)
		}
	}
	all, err := os.ReadDir(dir)
	if err != nil || len(all) != 11 {
		t.Errorf("%d files, want ten backups and a key (%v)", len(all), err)
	}
	for _, e := range all {
		if info, err := e.Info(); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v %v", e.Name(), info.Mode(), err)
		}
	}
}

// One with a passphrase has no key beside it; one whose key is not there says where it is looked for.
func TestKeyBeside(t *testing.T) {
	to, err := age.NewScryptRecipient("correct horse")
	if err != nil {
		t.Fatal(err)
	}
	to.SetWorkFactor(10)
	sealed, err := backup.Seal(&document.Backup{}, to)
	if err != nil {
		t.Fatal(err)
	}
	if key, err := backup.KeyBeside("x.age", sealed); key != nil || err != nil {
		t.Errorf("%v %v", key, err)
	}
	dir := t.TempDir()
	path, err := backup.Keep(dir, &document.Backup{})
	if err != nil {
		t.Fatal(err)
	}
	if sealed, err = os.ReadFile(path); err != nil {
		t.Fatal(err)
	}
	away := filepath.Join(t.TempDir(), "x.age")
	if _, err := backup.KeyBeside(away, sealed); err == nil || !strings.Contains(err.Error(), filepath.Join(filepath.Dir(away), "key")) {
		t.Errorf("%v", err)
	}
}
