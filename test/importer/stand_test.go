//go:build e2e

package importer_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/verify"
	"github.com/skeinlb/skein/internal/testkit/testbinary"
)

// site is where the files of the tests have the site of a program, and the sockets of its servers.
// A stand puts its own directory in its place.
const site = "/tmp/skein-php"

// stand is a bench with four servers and a site.
type stand struct {
	*verify.Bench
	binary string
}

func newStand(t *testing.T) *stand {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	b, err := verify.NewBench()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	b.Env = append(b.Env, "PORT=8080")
	err = errors.Join(b.Record("unix", filepath.Join(b.Dir, "fpm.sock"), "php"),
		b.Record("unix", filepath.Join(b.Dir, "app.sock"), "app"))
	for i := range 4 {
		err = errors.Join(err, b.Record("tcp", fmt.Sprint("127.0.0.1:", 9001+i), fmt.Sprint("s", i+1)))
	}
	if err != nil {
		t.Fatal(err)
	}
	b.Fill([]string{filepath.Join(b.Dir, "site")},
		[]string{"/index.php", "/login.php", "/admin/index.php", "/css/site.css", "/readme.txt", "/said.html"})
	return &stand{b, testbinary.Path(t)}
}

// imported moves the files to the stand, and imports them.
func (s *stand) imported(t *testing.T, i idea) *importer.Result {
	t.Helper()
	i.files, i.beside = slices.Clone(i.files), slices.Clone(i.beside)
	for _, files := range [][]importer.File{i.files, i.beside} {
		for n, f := range files {
			text := strings.ReplaceAll(string(f.Data), site, s.Dir)
			files[n].Data = []byte(text)
			if err := s.Publish(f.Name, text); err != nil {
				t.Fatal(err)
			}
		}
	}
	return i.imported(t)
}

// play returns the answers of the program whose file has that name, and those of its import.
func (s *stand) play(t *testing.T, name string, res *importer.Result, lines []string) (theirs, ours []string) {
	t.Helper()
	theirs, err := s.Original(t.Context(), res.Programs[name], name, lines)
	if err == nil {
		ours, err = s.Imported(t.Context(), s.binary, res, lines)
	}
	if err != nil {
		t.Fatal(err)
	}
	return theirs, ours
}
