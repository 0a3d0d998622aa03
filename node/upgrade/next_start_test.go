package upgrade

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

const validNodeFile = `
name      = "lb1"
data_dir  = "/var/lib/skein"
advertise = "198.51.100.1"
`

func TestANodeFileThatIsMissingOrWrongBlocksTheNextStart(t *testing.T) {
	u := New(Options{File: filepath.Join(t.TempDir(), "node.hcl")})
	if u.whyNoStart() == nil {
		t.Error("a missing file is no obstacle")
	}
	for text, blocks := range map[string]bool{validNodeFile: false, "name =": true} {
		if err := os.WriteFile(u.File, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := u.whyNoStart(); (err != nil) != blocks {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

func TestAnUnreadableNodeFileBlocksTheNextStartOfAllButRoot(t *testing.T) {
	u := New(Options{File: filepath.Join(t.TempDir(), "node.hcl")})
	if err := os.WriteFile(u.File, []byte(validNodeFile), 0); err != nil {
		t.Fatal(err)
	}
	result := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // The thread ends with this goroutine.
		var none [2]unix.CapUserData
		if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
			t.Error(err)
		}
		result <- u.whyNoStart()
	}()
	if err := <-result; (err == nil) != (os.Geteuid() == 0) {
		t.Errorf("as user %d: got %v", os.Geteuid(), err)
	}
}

func TestTheCheckOfTheNextStartLeavesANamedPipeAlone(t *testing.T) {
	u := New(Options{File: filepath.Join(t.TempDir(), "node.hcl")})
	if err := unix.Mkfifo(u.File, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := u.whyNoStart(); err != nil {
		t.Error(err)
	}
}
