package exchange

import "github.com/skeinlb/skein/engine/internal/spool"

// Bounds are the limits of a loop that ordinary traffic seldom reaches. They are values, so that
// generated tests can make them tiny.
type Bounds struct {
	// So many bytes of one request body, and of all, are gathered in memory. The rest is spooled.
	Gathered, AllGathered int

	Uploads, Responses *spool.Kind

	// Encoders bounds the bodies that are compressed at once, at about a megabyte each.
	Encoders int

	// ScriptLookups bounds the requests of one FastCGI server that wait for a disk. Further ones
	// get 503. Each has a goroutine, and files.Enter bounds their threads.
	ScriptLookups int
}

func defaultBounds() Bounds {
	return Bounds{
		Gathered: 16 << 20, AllGathered: 64 << 20, Uploads: spool.Uploads, Responses: spool.Responses,
		Encoders: 128, ScriptLookups: 1024,
	}
}
