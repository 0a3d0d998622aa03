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
	diskEvery  = 5 * time.Second
	writeEvery = 5 * time.Minute // Each write wears flash memory, and wakes the journal.
	diskFile   = "disk-probe"    // in the data directory
)

// diskProbe writes to a file of its own, so a failure stops nothing and ends with the repair. Its
// zero value is ready.
type diskProbe struct {
	failure watch.Value[error] // of the last write that has ended
}

// run passes each probe through timed, which notices one that hangs.
func (d *diskProbe) run(ctx context.Context, dir string, timed func(write func() error) error) {
	path := filepath.Join(dir, diskFile)
	var written time.Time
	for watch.Next(ctx, watch.Again(diskEvery)) {
		err := timed(func() error {
			if d.failure.Get() == nil && time.Since(written) < writeEvery && seemsWritable(path) {
				return nil
			}
			written = time.Now()
			return overwrite(path)
		})
		if errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE) {
			err = nil // The disk was not tried.
		}
		d.failure.Set(err)
	}
}

// seemsWritable tries the disk without changing it. A write of no bytes fails on a read-only file
// system, and waits on a frozen one. A direct read fails or waits with the device. A sync has
// nothing to write, and still fails or waits with the journal and the flush of the device's cache.
func seemsWritable(path string) bool {
	const flags = unix.O_RDWR | unix.O_NOFOLLOW | unix.O_CLOEXEC
	fd, err := unix.Open(path, flags|unix.O_DIRECT, 0)
	if errors.Is(err, unix.EINVAL) { // The file system has no direct reads.
		fd, err = unix.Open(path, flags, 0)
	}
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	aligned, err := unix.Mmap(-1, 0, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return false
	}
	_, writing := unix.Write(fd, nil)
	_, reading := unix.Read(fd, aligned)
	return errors.Join(writing, reading, unix.Fdatasync(fd), unix.Munmap(aligned)) == nil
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
		as.Add(fact.DiskUnwritable, "", "see `dmesg` and `df "+dir+"` on that host; the alarm clears when a write succeeds",
			"the disk is not writable, so this node will fail at the next change: %v", err)
	}
	return as
}
