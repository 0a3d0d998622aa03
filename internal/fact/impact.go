package fact

// Impact is what a problem means for clients. Higher is worse.
//
// A cluster is OK when clients are served as configured, and the loss of any one node would be
// survived. An impact says which of the two promises is broken. The verdict follows from it alone.
type Impact int

// The impacts.
const (
	Advice        Impact = iota // Both promises hold.
	NoReserve                   // Clients are served, but a further failure may not be survived.
	ClientsSuffer               // Some clients are not served as configured.
	Outage                      // A service is not delivered.
)

var impactNames = [...]string{"advice", "no_reserve", "clients_suffer", "outage"}

// String returns the name of the impact in the API.
func (i Impact) String() string { return impactNames[i] }

// ImpactNamed returns the impact with that name. A newer version may have others.
func ImpactNamed(name string) (Impact, bool) {
	for i, n := range impactNames {
		if n == name {
			return Impact(i), true
		}
	}
	return 0, false
}

// ImpactOn returns the impact of the fact on a node that serves clients, or on a standby.
func (k *Kind) ImpactOn(serving bool) Impact {
	if k.WhileServing && !serving {
		return NoReserve
	}
	return k.Impact
}
