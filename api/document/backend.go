package document

// BackendStatus is a backend with its servers.
type BackendStatus struct {
	Name    string   `json:"name"`
	Balance string   `json:"balance"`
	Sticky  string   `json:"sticky,omitempty"` // "cookie NAME" or "table KEY"
	Check   string   `json:"check,omitempty"`  // "http /healthz every 2s"; "": not checked
	Usable  int      `json:"usable"`           // servers that every reporting node may use
	Panic   []string `json:"panic,omitempty"`  // nodes on which too few servers are well, so that health is ignored

	CircuitOpen []string       `json:"circuit_open,omitempty"` // nodes on which its circuit breaker refuses requests
	Servers     []ServerStatus `json:"servers"`
	UsedBy      []string       `json:"used_by"` // frontends
	LeftOut     []LeftOut      `json:"left_out,omitempty"`

	Removed []RemovedServer `json:"removed,omitempty"`

	// CheckFailsWithinMs is how long the check may take to find a server down.
	CheckFailsWithinMs int64 `json:"check_fails_within_ms,omitempty"`

	// ForChallenges means that only ACME challenges reach it. Its servers may be down
	// without an alarm.
	ForChallenges bool `json:"for_challenges,omitempty"`
}

// LeftOut describes the entries of a source that are not used as servers.
type LeftOut struct {
	Backend string `json:"backend"`
	Servers string `json:"servers"` // the name of the block
	Source  string `json:"source"`
	Entries string `json:"entries"` // their numbers with the reasons, as in "2 critical"
}
