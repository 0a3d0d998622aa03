package inputfile

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestADirectoryIsItsConfigurationFiles(t *testing.T) {
	dir, elsewhere := t.TempDir(), t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := Files(dir); err == nil {
		t.Error("an empty directory is a configuration")
	}
	for _, name := range []string{"a.hcl", "a/z.hcl", "B.HCL", "a.hcl~", "#a.hcl#", ".a.hcl", "a.hcl.dpkg-old", ".git/x.hcl", "node.hcl", "README"} {
		must(os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		must(os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	must(os.WriteFile(filepath.Join(elsewhere, "c.hcl"), nil, 0o600))
	must(os.Symlink(elsewhere, filepath.Join(dir, "enabled")))
	must(os.Symlink("nowhere", filepath.Join(dir, ".#a.hcl")))
	files, err := Files(dir)
	must(err)
	var got []string
	for _, f := range files {
		got = append(got, f.Name)
	}
	if want := []string{"B.HCL", "a.hcl", "a/z.hcl", "enabled/c.hcl"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	for name, to := range map[string]string{"gone.hcl": "nowhere", "circle": "."} {
		must(os.Symlink(to, filepath.Join(dir, name)))
		if _, err := Files(dir); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
		must(os.Remove(filepath.Join(dir, name)))
	}
}

func TestNoSiteIsSkippedInSilence(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "sites"), 0o755), os.WriteFile(filepath.Join(dir, "sites/node.hcl"), nil, 0o644)); err != nil {
		t.Fatal(err)
	}
	if files, err := Files(dir); len(files) != 1 {
		t.Errorf("a site with the name node: %v, %v", files, err)
	}
	if err := os.Symlink("missing", filepath.Join(dir, "more")); err != nil {
		t.Fatal(err)
	}
	if _, err := Files(dir); err == nil {
		t.Error("a link to a missing directory is no error")
	}
}
