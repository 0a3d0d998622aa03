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
	diskHangs = 5 * time.Second // A slow disk of a busy hypervisor needs up to 2 s.

	diskFile = "disk-probe" // in the data directory
)

// diskProbe writes to a file of its own, so a failure stops nothing and ends with the repair. Its
// zero value is ready.
type diskProbe struct {
	state watch.Value[diskState]
}

type diskState struct {
	began time.Time // of the write under way; zero if there is none
	err   error     // of the last write that has ended
}

func (d *diskProbe) run(ctx context.Context, dir string) {
	for watch.Next(ctx, watch.Again(diskEvery)) {
		d.state.Set(diskState{began: time.Now(), err: d.state.Get().err})
		err := overwrite(filepath.Join(dir, diskFile))
		if errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE) {
			err = nil // The disk was not tried.
		}
		d.state.Set(diskState{err: err})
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

func (d *diskProbe) alarms(dir string, now time.Time) (as fact.Set) {
	switch s := d.state.Get(); {
	case !s.began.IsZero() && now.Sub(s.began) >= diskHangs:
		as.Add(fact.DiskHangs, "", "see `dmesg` on that host, and the storage behind "+dir+"; the alarm ends when the write does",
			"the disk hangs: a write has waited for %v, so this node can confirm no changes", now.Sub(s.began).Round(time.Second))
	case s.err != nil:
		as.Add(fact.DiskUnwritable, "", "see `dmesg` and `df "+dir+"` on that host; the alarm ends when a write succeeds",
			"the disk takes no writes, so this node will fail at the next change: %v", s.err)
	}
	return as
}
