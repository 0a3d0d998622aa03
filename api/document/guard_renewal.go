package document

// GuardRenewal is the result of asking a node's guard to continue as the version of its agent.
type GuardRenewal struct {
	Node    string `json:"node"`
	From    string `json:"from"` // version
	To      string `json:"to"`
	Refused string `json:"refused,omitempty"` // why the guard keeps its version; absent: it was upgraded
}
