// Package phrase has the parts of messages that several packages of the API share.
package phrase

import "github.com/skeinlb/skein/internal/base/textlist"

// List joins the first few names.
func List(names []string) string { return textlist.Join(names, ", ", 5) }

// MaxOutages bounds what is listed for one change.
const MaxOutages = 10

// ForceHint tells an operator how to confirm a change that takes a service down.
const ForceHint = "if you mean it, add --yes to the command, or force=true to the query of the request"

// Hints propose these lines of the configuration.
const (
	ServeSetting    = `cluster { without_majority = "serve" }`
	TiebreakSetting = `cluster { tiebreak = ["ADDRESS"] }`
)
