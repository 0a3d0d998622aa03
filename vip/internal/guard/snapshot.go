package guard

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/netip"
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/control"
	"github.com/skeinlb/skein/vip/internal/lease"
	"github.com/skeinlb/skein/vip/internal/model"
)

// snapshotEnv has the descriptor of a file in memory with the snapshot. That has the heartbeat keys,
// so it is not in the environment itself.
const snapshotEnv = "SKEIN_GUARD_SNAPSHOT"

// snapshot is what a guard passes on through exec. Later versions read it, see
// model.RenewalRevision.
type snapshot struct {
	At      int64          `json:"at"`
	Machine lease.Snapshot `json:"machine"`
	Setup   *model.Setup   `json:"setup"` // It lacks what this version does not know; the agent resends that.

	AgentPID   int         `json:"agent_pid"`
	Fit        control.Fit `json:"fit"`
	ReadsNotes bool        `json:"reads_notes"`

	// The descriptors that stay open. So the name of the control socket is never free, the agent keeps
	// its connection, and heartbeats wait as they do in a pause.
	ListenFD   int              `json:"listen_fd"`
	AgentFD    int              `json:"agent_fd"`
	PageFD     int              `json:"page_fd"`
	Heartbeats []socketSnapshot `json:"heartbeats"`
}

type socketSnapshot struct {
	Link int            `json:"link"`
	FD   int            `json:"fd"`
	Addr netip.AddrPort `json:"addr"`
}

func (g *guard) snapshot(now int64) *snapshot {
	c := g.ctl.agent()
	s := &snapshot{
		At: now, Machine: g.m.Snapshot(now), Setup: g.setup,
		AgentPID: c.pid, Fit: g.fit, ReadsNotes: c.readsNotes,
		ListenFD: g.ctl.listen, AgentFD: c.fd, PageFD: g.page.FD,
	}
	for k, b := range g.heartbeats {
		if b.fd >= 0 {
			s.Heartbeats = append(s.Heartbeats, socketSnapshot{Link: k, FD: b.fd, Addr: b.at})
		}
	}
	return s
}

// exec runs the program at path in this process, and passes s to it. It returns only with an error.
func (s *snapshot) exec(path string) error {
	fd, err := unix.MemfdCreate("skein-guard-snapshot", 0)
	if err != nil {
		return fmt.Errorf("create the snapshot: %w", err)
	}
	file := os.NewFile(uintptr(fd), "snapshot")
	defer file.Close()
	if err := json.NewEncoder(file).Encode(s); err != nil {
		return fmt.Errorf("write the snapshot: %w", err)
	}
	s.setDescriptorFlags(0)
	defer s.setDescriptorFlags(unix.FD_CLOEXEC)
	return syscall.Exec(path, os.Args, append(os.Environ(), snapshotEnv+"="+strconv.Itoa(fd)))
}

func (s *snapshot) setDescriptorFlags(flags int) {
	fds := []int{s.ListenFD, s.AgentFD, s.PageFD}
	for _, b := range s.Heartbeats {
		fds = append(fds, b.FD)
	}
	for _, fd := range fds {
		_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETFD, flags) // It fails only for a closed descriptor.
	}
}

// inheritSnapshot returns what the previous program of this process has left, or nil if this
// process has just started.
func inheritSnapshot() (*snapshot, error) {
	fd, err := strconv.Atoi(os.Getenv(snapshotEnv))
	if err != nil {
		return nil, nil
	}
	_ = os.Unsetenv(snapshotEnv) // It cannot fail on Linux.
	file := os.NewFile(uintptr(fd), "snapshot")
	defer file.Close()
	s := &snapshot{}
	if err := json.NewDecoder(io.NewSectionReader(file, 0, math.MaxInt64)).Decode(s); err != nil {
		return nil, fmt.Errorf("read the snapshot of the previous guard: %w", err)
	}
	s.setDescriptorFlags(unix.FD_CLOEXEC)
	return s, nil
}
