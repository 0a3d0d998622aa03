package probe

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
)

const (
	diskEvery = 5 * time.Second
	diskFile  = "disk-probe" // in the data directory
)

// diskProbe writes to a file of its own, so a failure stops nothing and ends with the repair. Its
// zero value is ready.
type diskProbe struct {
	failure watch.Value[error] // of the last write that has ended
}

// run passes each write through timed, which notices one that hangs.
func (d *diskProbe) run(ctx context.Context, dir string, timed func(write func() error) error) {
	for watch.Next(ctx, watch.Again(diskEvery)) {
		err := timed(func() error { return overwrite(filepath.Join(dir, diskFile)) })
		if errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE) {
			err = nil // The disk was not tried.
		}
		d.failure.Set(err)
	}
}

// overwrite writes one block through to the disk.
func overwrite(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(time.Now().UTC().Format(time.DateTime) + "\n")
	return errors.Join(err, f.Sync(), f.Close())
}

func (d *diskProbe) alarms(dir string) (as fact.Set) {
	if err := d.failure.Get(); err != nil {
		as.Add(fact.DiskUnwritable, "", "see `dmesg` and `df "+dir+"` on that host; the alarm ends when a write succeeds",
			"the disk takes no writes, so this node will fail at the next change: %v", err)
	}
	return as
}
