package lab

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// Pause does what a hypervisor does for a snapshot: all processes stop, and the wire goes silent.
// Unlike there, the kernel's timers go on.
//
// The processes never run while the wire is silent, because they would notice a cut.
func (h *Host) Pause() error {
	if err := errors.Join(h.Signal(unix.SIGSTOP), h.world.wire.silence(h, true)); err != nil {
		return fmt.Errorf("pause %s: %w", h.Name, err)
	}
	return nil
}

// Resume ends a Pause.
func (h *Host) Resume() error {
	if err := errors.Join(h.world.wire.silence(h, false), h.Signal(unix.SIGCONT)); err != nil {
		return fmt.Errorf("resume %s: %w", h.Name, err)
	}
	return nil
}
