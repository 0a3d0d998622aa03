package healthcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/need"
)

func TestADirectoryIsProbedAndMissed(t *testing.T) {
	need.OtherUser(t)
	top, err := os.MkdirTemp("", "skein-files-") // t.TempDir is not for everybody
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(top)
	os.Chmod(top, 0o755)
	there, file, closed, none := filepath.Join(top, "there"), filepath.Join(top, "file"), filepath.Join(top, "closed"), filepath.Join(top, "none")
	os.Mkdir(there, 0o755)
	os.WriteFile(file, nil, 0o644)
	os.Mkdir(closed, 0o700)
	below := filepath.Join(closed, "below")
	os.Mkdir(below, 0o755)
	text := ""
	for i, root := range []string{there, file, closed, below, none} {
		text += fmt.Sprintf("backend \"b%d\" {\n  files { root = %q }\n}\n", i, root)
	}
	c, diags := config.Parse("edge.hcl", []byte(text))
	if c == nil {
		t.Fatal(diags)
	}
	wants := []string{"", " is not a directory", " is not accessible for all users: chmod o+x " + closed, " is not accessible for all users: chmod o+x " + closed, ": no such file or directory"}
	for i, target := range Targets(c) {
		said, err := newProbe(target)(t.Context())
		want := wants[i]
		if want == "" && (err != nil || said != "the directory exists") || want != "" && (err == nil || err.Error() != target.Root+want || isLocal(err)) {
			t.Errorf("%s: %q, %v", target.Root, said, err)
		}
	}
	page := filepath.Join(t.TempDir(), "503.html")
	c.Frontends = []*config.Frontend{{Pages: []*config.Page{{File: page, Pos: config.Pos{Line: 1}}, {File: page}}}}
	if found := Absent(t.Context(), c); len(found) != 5 || !strings.Contains(found[4].Summary, "this host does not have the file of a page") {
		t.Error(found)
	}
	if err := os.WriteFile(page, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	found := Absent(t.Context(), c)
	if len(found) != 4 {
		t.Fatal(found)
	}
	for i, d := range found {
		if d.Pos.Line != 3*i+5 || !strings.Contains(d.Summary, wants[i+1]) || !strings.Contains(d.Line, "files {") || d.Severity != config.Warning {
			t.Errorf("%+v", d)
		}
	}
}

func TestAClosedDirectoryIsNoTroubleOfTheCheck(t *testing.T) {
	need.OtherUser(t)
	root, result := t.TempDir(), make(chan error)
	go func() {
		runtime.LockOSThread() // The thread ends with the goroutine, and its user with it.
		_ = unix.Setfsuid(65534)
		result <- look(root)
	}()
	if err := <-result; !errors.Is(err, fs.ErrPermission) || isLocal(err) {
		t.Errorf("got %v", err)
	}
}
