package standin

import (
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// Timeout is a timeout that is in force in the original, for the clients of a port or for a server.
type Timeout struct {
	draft.Place
	Of     string // It names the section or block.
	Port   uint16
	Server string // It is the address of a stand-in.

	Word  string        // It is skein's word for it.
	Value time.Duration // 0 is no limit.
	Unset bool          // The files do not set it.
}
