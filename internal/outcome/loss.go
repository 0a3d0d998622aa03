package outcome

// The kinds of successes that a change can lose. Their names are those of the API, which describes
// them.
const (
	LossFailed     = "5xx"
	LossRejected   = "4xx"
	LossDenied     = "denied"
	LossClosed     = "closed"
	LossSlow       = "slow"
	LossPath       = "path"
	LossRedirect   = "redirect"
	LossUpgrade    = "upgrade"
	LossCut        = "cut"
	LossBackend    = "backend"
	LossConnection = "connection"
	LossSilent     = "silent"
	LossDown       = "down"
)

// Lost reports whether a change has lost successes of a kind. One of a newer version is judged as
// plain errors.
func Lost(kind string, before, after Tally) bool {
	switch kind {
	case LossDown:
		return after.Errors == after.Attempts
	case LossSilent:
		return Silent(before.Attempts, after.Attempts)
	case LossSlow:
		return Worse(before, after, SlowRise)
	case LossPath, LossUpgrade:
		return Worse(before, after, PathRise)
	case LossRedirect:
		return Worse(before, after, RedirectRise)
	case LossCut:
		return Worse(before, after, CutRise)
	}
	return Worse(before, after, ErrorRise)
}
