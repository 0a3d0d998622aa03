package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// mountDisk puts an ext4 on a device of its own at dir, so that its writes can be counted apart.
// The mount and the device end with the benchmark's mount namespace.
func mountDisk(dir string) error {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	image := dir + ".ext4"
	for _, args := range [][]string{
		// The kernel would otherwise write the empty tables during the measurement.
		{"/sbin/mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image, "2G"},
		{"mount", "-o", "loop", image, dir},
	} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", args[0], err, out)
		}
	}
	return nil
}

// writtenToDisk returns the bytes that the device of dir has received, the journal included. It
// flushes first, so that a write counts in the interval in which it was made.
func writtenToDisk(dir string) (float64, error) {
	f, err := os.Open(dir)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var info unix.Stat_t
	if err := cmp.Or(unix.Syncfs(int(f.Fd())), unix.Fstat(int(f.Fd()), &info)); err != nil {
		return 0, fmt.Errorf("flush %s: %w", dir, err)
	}
	text, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(info.Dev), unix.Minor(info.Dev)))
	if err != nil {
		return 0, err
	}
	const sectorsWritten, sectorBytes = 6, 512 // See the kernel's Documentation/block/stat.rst.
	sectors, err := strconv.ParseFloat(strings.Fields(string(text))[sectorsWritten], 64)
	return sectors * sectorBytes, err
}
