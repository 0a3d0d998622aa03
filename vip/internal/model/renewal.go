package model

// RenewalRevision numbers what a guard keeps or passes on when it replaces its program by exec: the
// settings of its systemd unit, the confinement that it has given itself, and the format of its
// snapshot. Raise it when a release needs any of these to be different. The guards of earlier
// releases are then restarted instead.
const RenewalRevision = 1

// Renewable reports whether the guard could continue as this version.
func (s *State) Renewable() bool { return s.Connected && s.RenewalRevision == RenewalRevision }
