package document

// VIPList, BackendList, ServerList and NodeList are the documents of the lists, each with how fresh
// it is.
type (
	VIPList struct {
		AsOf AsOf        `json:"as_of"`
		VIPs []VIPStatus `json:"vips"`
	}
	BackendList struct {
		AsOf     AsOf            `json:"as_of"`
		Backends []BackendStatus `json:"backends"`
	}
	ServerList struct {
		AsOf    AsOf           `json:"as_of"`
		Servers []ServerStatus `json:"servers"`
		LeftOut []LeftOut      `json:"left_out,omitempty"`

		Removed []RemovedServer `json:"removed,omitempty"`
	}
	NodeList struct {
		AsOf  AsOf         `json:"as_of"`
		Nodes []NodeStatus `json:"nodes"`
	}
)
