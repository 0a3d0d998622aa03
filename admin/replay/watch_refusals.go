package replay

import (
	"net/http"

	"github.com/skeinlb/skein/state"
)

// Refusals selects which refusals of a new revision a watch counts as errors.
type Refusals uint8

const (
	// CountRefusals counts all but those of bans.
	CountRefusals Refusals = iota
	// AcceptPredicted leaves out those that a plan has predicted, and an operator has accepted.
	AcceptPredicted
	// IgnoreRefusals also leaves out those that no plan can predict, as of a limit or a new password.
	// Nobody could accept them for a standing watch, whose rollback would let those clients in again.
	// It also leaves out the requests that had no route before, because they have lost nothing.
	IgnoreRefusals
)

// RefusalsOf returns the choice for the watch of a revision.
func RefusalsOf(u *state.Unconfirmed) Refusals {
	switch {
	case u.Standing:
		return IgnoreRefusals
	case u.Accepted:
		return AcceptPredicted
	}
	return CountRefusals
}

// mayBeRefusal reports whether an access rule of o may have caused a status. The sample does not show
// who has responded. An authentication service can refuse with a redirect or any 4xx, and a route
// with any status.
func (o *outcome) mayBeRefusal(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests:
		return true
	}
	return o.refused || o.denied || (o.unsure || len(o.logins) > 0) && status >= 300 && status < 500
}
