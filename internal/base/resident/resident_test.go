package resident

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestEveryMappingOfTheProgramIsLocked(t *testing.T) {
	if err := Lock(); err != nil {
		t.Skipf("this process may not lock so much memory: %v", err)
	}
	program, _ := os.Executable()
	smaps, _ := os.ReadFile("/proc/self/smaps")
	mapping, seen := "", 0
	for line := range strings.Lines(string(smaps)) {
		switch {
		case strings.HasSuffix(line, program+"\n"):
			mapping = line
		case mapping != "" && strings.HasPrefix(line, "VmFlags:"):
			if seen++; !strings.Contains(line, " lo ") {
				t.Errorf("not locked: %s", mapping)
			}
			mapping = ""
		}
	}
	if seen < 3 {
		t.Errorf("%d mappings of the program, want code, constants and data", seen)
	}
}

// absentKiB returns how much of the program is not mapped in.
func absentKiB(t *testing.T) (absent int) {
	program, _ := os.Executable()
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		t.Fatal(err)
	}
	own := false
	for line := range strings.Lines(string(smaps)) {
		var n int
		if _, err := fmt.Sscanf(line, "Size: %d", &n); err == nil && own {
			absent += n
		} else if _, err := fmt.Sscanf(line, "Rss: %d", &n); err == nil && own {
			absent, own = absent-n, false
		}
		own = own || strings.HasSuffix(line, program+"\n")
	}
	return absent
}

func TestDroppedPagesAreReadBack(t *testing.T) {
	err := errors.Join(unix.Munlockall(), eachMapping(func(from, length uintptr, writable bool) error {
		if !writable {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, length, unix.MADV_DONTNEED) // The next look shows it.
		}
		return nil
	}))
	if err != nil || absentKiB(t) == 0 {
		t.Fatalf("no page was dropped: %v", err)
	}
	if err := refill(); errors.Is(err, unix.EINVAL) {
		t.Skip("this kernel is older than 5.14")
	}
	if absent := absentKiB(t); absent > 0 {
		t.Errorf("%d KiB are still missing", absent)
	}
}
