package upgrade

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// A binary that had failed to tell its version once, on a busy host, stood in the way of every upgrade until it was installed again.
func TestABinaryThatFailedOnceIsAskedAgain(t *testing.T) {
	u := testUpgrader(Options{Program: filepath.Join(t.TempDir(), "skein")})
	const text = "#!/bin/sh\n[ -e \"$0.calm\" ] || exit 1\necho '{\"version\":\"v9\",\"level\":4}'\n"
	if err := os.WriteFile(u.Program, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	var flow sync.WaitGroup
	defer flow.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	flow.Go(func() { u.watchProgram(ctx) })
	if _, err := u.onDisk.Wait(ctx, func(p document.Program) bool { return p.Problem != "" }); err != nil {
		t.Fatalf("no problem is reported: %v", err)
	}
	if err := os.WriteFile(u.Program+".calm", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := u.onDisk.Wait(ctx, func(p document.Program) bool { return p.Problem == "" && p.Version == "v9" }); err != nil {
		t.Errorf("the report stays %+v", u.onDisk.Get())
	}
}
