// Package symptom names the signs in the traffic that a server may have failed. The engine reports
// them, and the health checker decides whether one is worth an early check.
package symptom

// Kind is one such sign.
type Kind uint8

const (
	NoResponse   Kind = iota // A request waits, and the server has responded to nothing since.
	SlowConnect              // A connection attempt takes far longer than usual.
	ErrorStatus              // The server has responded with 502, 503 or 504.
	Closed                   // It has closed a connection without a response.
	CheckTimeout             // A request waits, and a regular check has timed out.

	Kinds // the number of kinds
)

// Receiver returns the function that gets the symptoms of a backend's server: withKind, or else
// withoutKind. Either may be nil, but the result is not.
func Receiver(withKind func(backend, server string, kind Kind), withoutKind func(backend, server string)) func(string, string, Kind) {
	if withKind != nil {
		return withKind
	}
	return func(backend, server string, _ Kind) {
		if withoutKind != nil {
			withoutKind(backend, server)
		}
	}
}
