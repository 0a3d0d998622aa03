package document

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/skeinlb/skein/config"
)

// Revision describes one configuration without its text. Number 0: none was ever applied.
type Revision struct {
	Number  uint64    `json:"number"`
	Message string    `json:"message,omitempty"`
	Author  string    `json:"author,omitempty"`
	At      time.Time `json:"at,omitzero"`
	Error   string    `json:"error,omitempty"` // why this version cannot read the text

	Undo bool `json:"undo,omitempty"` // the cluster has made it by itself, to undo the one before
}

// ConfigDocument is the stored configuration, byte for byte.
type ConfigDocument struct {
	AsOf     AsOf     `json:"as_of"`
	Revision Revision `json:"revision"`
	Text     string   `json:"text"`

	// ServerEntries has the servers that commands have added or removed, for the current revision.
	ServerEntries []config.ServerEntry `json:"server_entries,omitempty"`
}

// ApplyRequest is a new configuration and the revision that it was made from. BasedOn is a pointer
// so that leaving it out is an error rather than "on nothing".
type ApplyRequest struct {
	File    string  `json:"file"`              // for messages; "revision N" with the text of that revision is a rollback to it
	Text    string  `json:"text"`              // the whole configuration
	BasedOn *uint64 `json:"based_on"`          // the number of the current revision, or 0 if there is none
	Message string  `json:"message,omitempty"` // the reason, for the history

	ConfirmSeconds float64 `json:"confirm_seconds,omitempty"` // the text before comes back unless the revision is confirmed within this; 0: it stays
	WatchSeconds   float64 `json:"watch_seconds,omitempty"`   // the text before comes back if the revision causes errors within this
	MustJudge      bool    `json:"must_judge,omitempty"`      // with a watch: also if too little traffic has come to judge it
}

// ApplyEvent is one line of the answer to an apply: first the commit, then each node as it reports,
// then Done. Exactly one field is set.
type ApplyEvent struct {
	Committed *Committed   `json:"committed,omitempty"`
	Node      *NodeApplied `json:"node,omitempty"`
	Done      *ApplyDone   `json:"done,omitempty"`
}

// Committed is the new revision, and what went with the old one.
//
// It is the first message in the response to an apply. The nodes may not run the revision yet.
type Committed struct {
	Revision
	Notes string `json:"notes,omitempty"` // "deleted the runtime changes of server shop/s2, which is not in the configuration any more"
}

// NodeApplied says whether one node runs the new revision.
type NodeApplied struct {
	Node    string `json:"node"`
	Running uint64 `json:"running"`
	OK      bool   `json:"ok"`
	Error   string `json:"error,omitempty"` // why not
	TookMs  int64  `json:"took_ms"`         // since the commit

	// BGPError is why the node runs the revision with the BGP sessions of a former one.
	BGPError string `json:"bgp_error,omitempty"`

	// ProviderError is why the node cannot run the script of a VIP's provider.
	ProviderError string `json:"provider_error,omitempty"`
}

// ApplyDone counts the outcome.
//
// It is the last message in the response to an apply: Applied of Nodes run the revision.
type ApplyDone struct {
	Revision uint64 `json:"revision"`
	Applied  int    `json:"applied"`
	Nodes    int    `json:"nodes"`
}

// Running is the engine's side of a configuration change: the newest revision in force, and the
// newest one tried.
type Running struct {
	Revision uint64
	Text     string // TextSum of what is in force; "": not known
	Tried    uint64
	Index    uint64 // of the view whose servers were tried last
	Error    string // why Tried is not in force
	Blocked  string // which listeners of Revision cannot be opened, and why, a line each; "": none
}

// TextSum identifies the text of a revision. After a takeover, two nodes may have different texts
// under one number.
func TextSum(text []byte) string { return fmt.Sprintf("%.8x", sha256.Sum256(text)) }
