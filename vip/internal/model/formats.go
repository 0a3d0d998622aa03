package model

import "fmt"

// The oldest and the newest format of heartbeats that this version reads.
const (
	formatOldest = 2
	formatNewest = 3
)

// Formats are those of heartbeats that a guard reads. The zero value: it did not say.
type Formats struct{ Oldest, Newest byte }

// OwnFormats are those that a guard of this version reads.
func OwnFormats() Formats { return Formats{formatOldest, formatNewest} }

// Meet reports whether guards that read f and o understand one another.
func (f Formats) Meet(o Formats) bool { return f.Oldest <= o.Newest && o.Oldest <= f.Newest }

func (f Formats) String() string {
	if f.Oldest == f.Newest {
		return fmt.Sprintf("format %d", f.Oldest)
	}
	return fmt.Sprintf("formats %d to %d", f.Oldest, f.Newest)
}
