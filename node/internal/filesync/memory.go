package filesync

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/base/durable"
	"github.com/skeinlb/skein/state"
)

const (
	memoryFile = "files.json"
	// stoppedFile has the boot in which the service was stopped, until the next start.
	stoppedFile = "stopped"
)

// loaded is what a host remembers about one object. Version 0.6.0 reads only Sum.
type loaded struct {
	Sum  string
	Text string `json:",omitempty"` // Only a configuration has it, as the base of a conflict.
	// Change made this version the cluster's. If a reunion drops it, the file counts as changed.
	Change change `json:",omitzero"`

	Pending pending `json:",omitzero"`
	Origin  origin  `json:",omitzero"`
	// RolledBack is the last version that was refused for a rolled-back change, until one runs.
	RolledBack refused `json:",omitzero"`
	// Reverted is the index of the revision to whose text the file has changed after a rollback.
	Reverted uint64 `json:",omitempty"`

	Users userNames `json:",omitempty"` // Only a password file has them, until it is deleted.
	Lines lineSums  `json:",omitempty"`
	Ahead aheadCopy `json:",omitzero"`

	Gone bool `json:",omitempty"` // The file of a certificate has left, and that is dealt with.

	Local *localVersion `json:",omitempty"`

	// Drift is from version 0.11.0; see hasMerged. It stays as it is for a downgrade, until this
	// host's file runs.
	Drift *json.RawMessage `json:",omitempty"`
}

// change identifies an entry of the cluster's history.
type change struct {
	Index uint64
	At    int64 // in Unix nanoseconds
}

// pending is a version that waits for the other balancers. A new revision cancels it.
type pending struct {
	Sum   string
	Index uint64 // of the cluster's version
}

// refused is a version that was not applied.
type refused struct {
	Sum   string
	Index uint64 // of the cluster's version at that time
}

// origin is another host whose file has the version Sum, as last reported.
type origin struct{ Sum, Node, Path string }

func changeAt(v *state.View, index uint64) change {
	for i := range v.History { // Each certificate asks at each look, so no entry is copied.
		if v.History[i].Index == index {
			return change{index, v.History[i].At.UnixNano()}
		}
	}
	return change{}
}

// lostIn reports whether the history of v lacks the change for another reason than its age.
func (c change) lostIn(v *state.View) bool {
	if c.Index == 0 || changeAt(v, c.Index) == c {
		return false
	}
	own := state.View{History: []state.Past{{Index: c.Index, At: time.Unix(0, c.At)}}}
	return len(own.ChangesLostTo(v.History, v.Takeovers)) > 0
}

// aheadOf reports whether the change is newer than the configuration of v, because the node self
// has lost the end of its own log, and has continued from a snapshot.
func (c change) aheadOf(v *state.View, self string) bool {
	if !v.TookOverAutomatically(self) {
		return false
	}
	end := v.Takeovers[len(v.Takeovers)-1].After
	return v.Revision.Index <= end && end < c.Index
}

func (l loaded) noveltyOf(sum string, v *state.View) novelty {
	switch {
	case l.Sum == "":
		return firstReading
	case l.Sum != sum, l.Change.lostIn(v):
		return changed
	}
	return unchanged
}

// memory is stored in a directory, by object.
type memory struct {
	dir            string
	objects, saved map[string]loaded
}

// openMemory never fails: without the file every reading is a first one, which is safe.
func openMemory(dir string) *memory {
	m := &memory{dir: dir, objects: map[string]loaded{}}
	if text, err := os.ReadFile(filepath.Join(dir, memoryFile)); err == nil && json.Unmarshal(text, &m.saved) == nil {
		maps.Copy(m.objects, m.saved)
	}
	return m
}

// save writes what has changed. The next call tries again, and a failing disk has its own alarm.
func (m *memory) save() {
	if maps.Equal(m.objects, m.saved) {
		return
	}
	text, _ := json.Marshal(m.objects) // It has only plain fields.
	if durable.WriteFile(filepath.Join(m.dir, memoryFile), text, 0o600) == nil {
		m.saved = maps.Clone(m.objects)
	}
}

// noteStop needs no sync, because the mark means nothing after a loss of power.
func noteStop(dir, boot string) error {
	return os.WriteFile(filepath.Join(dir, stoppedFile), []byte(boot), 0o600)
}

// takeStop reports whether the service was stopped in this boot. It removes the mark, so that the
// start after a crash finds none.
func takeStop(dir, boot string) bool {
	path := filepath.Join(dir, stoppedFile)
	stoppedIn, err := os.ReadFile(path)
	return err == nil && os.Remove(path) == nil && boot != "" && string(stoppedIn) == boot
}

// BootID identifies this boot of the host, or returns "". A container shares the kernel's ID, so
// its network namespace counts too.
func BootID() string {
	kernel, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	namespace, _ := os.Readlink("/proc/self/ns/net") // Its number may be reused.
	var cookie uint64                                // This is unique, but needs Linux 5.14.
	if fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0); err == nil {
		cookie, _ = unix.GetsockoptUint64(fd, unix.SOL_SOCKET, unix.SO_NETNS_COOKIE)
		_ = unix.Close(fd)
	}
	return fmt.Sprintf("%s%s %d\n", kernel, namespace, cookie)
}
