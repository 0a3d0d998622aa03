// Package note has the short message that an agent sends to the agent of another node within the
// heartbeats of their guards.
//
// A guard repeats the newest note in every heartbeat, on every link, and does not interpret it. So
// a note arrives within one interval after a loss of packets, where TCP would still back off. Notes
// may be skipped or repeated, and may be old.
package note

// Size is the length of a note in bytes.
const Size = 65

// Note is one message. The zero value is none.
type Note [Size]byte

// Carrier is the agent's end of its guard. Any goroutine may call its methods.
type Carrier interface {
	// SendNote replaces the note for a node. It does not block.
	SendNote(node string, n Note)
	// OnNote sets the function that gets the notes of those nodes to which one was sent. The function
	// must not block.
	OnNote(func(node string, n Note))
}
