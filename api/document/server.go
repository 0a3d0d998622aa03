package document

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// ServerState is a server's state in one word, over all nodes that report.
type ServerState string

const (
	ServerUp        ServerState = "up"
	ServerPartly    ServerState = "partly"    // some nodes reach it, others do not
	ServerDown      ServerState = "down"      // no reporting node reaches it
	ServerUnchecked ServerState = "unchecked" // nothing probes it: believed up
	ServerUnknown   ServerState = "unknown"   // no node reported on it
	ServerDrain     ServerState = "drain"     // an operator's word outranks health
	ServerDisabled  ServerState = "disabled"
)

// ServerStatus is one backend server: what is wanted, what was set at run time, what each node
// sees.
type ServerStatus struct {
	Backend        string      `json:"backend"`
	Name           string      `json:"name"`
	Address        string      `json:"address"`            // as the configuration has it: a name, perhaps
	Of             string      `json:"of,omitempty"`       // the `servers` of the configuration that it is one of
	Source         string      `json:"source,omitempty"`   // that lists it; "": the configuration or DNS
	Draining       string      `json:"draining,omitempty"` // why its source gives it no new clients
	State          ServerState `json:"state"`
	Weight         int         `json:"weight"`      // in force
	FileWeight     int         `json:"file_weight"` // what the configuration says
	WeightSet      bool        `json:"weight_set"`  // a weight set at run time outranks the file's
	Backup         bool        `json:"backup"`
	Chosen         *Chosen     `json:"chosen,omitempty"`  // it gets all clients of a backend with balance = "single"
	Standby        bool        `json:"standby,omitempty"` // it is another server of such a backend
	MaxConnections int         `json:"max_connections,omitempty"`
	Admin          string      `json:"admin"` // "enabled", "drain", "disabled"
	AdminBy        string      `json:"admin_by,omitempty"`
	AdminAt        time.Time   `json:"admin_at,omitzero"`
	AddedBy        string      `json:"added_by,omitempty"` // who has added it by a command
	AddedAt        time.Time   `json:"added_at,omitzero"`
	Seen           []Seen      `json:"seen"` // one per reporting node
	Active         int64       `json:"active"`
	Requests       uint64      `json:"requests"`
	Failures       uint64      `json:"failures"`

	Errors map[string]uint64 `json:"errors,omitempty"` // Failures, by cause: the names are those of the access log

	Pace Pace `json:"pace"` // of all nodes

	Responses   StatusClasses `json:"responses,omitzero"`     // of all nodes, since each started
	Waiting     int64         `json:"waiting,omitempty"`      // clients in the queues of its backend, on all nodes; they take the next free server
	QueueLength int           `json:"queue_length,omitempty"` // how many clients may wait on each node, if the server has max_connections

	// FailsClients says that so many of its clients fail that the verdict is not OK.
	FailsClients bool `json:"fails_clients,omitempty"`
}

// Seen is one node's opinion of one server.
//
// It is the result of that node's health check and outlier detection.
type Seen struct {
	Node  string    `json:"node"`
	Up    bool      `json:"up"`
	Why   string    `json:"why,omitempty"`
	Since time.Time `json:"since,omitzero"`

	Pending bool   `json:"pending,omitempty"` // its check has no result yet
	Cause   string `json:"cause,omitempty"`   // a code for Why: "no_address", "other_role", "other_data", "no_connection" or none

	Address string `json:"address,omitempty"` // that the server's name leads to there

	EjectedUntil time.Time `json:"ejected_until,omitzero"` // traffic found it failing
	Lagging      bool      `json:"lagging,omitempty"`      // it gets fewer requests after errors or late responses
	RampPercent  int       `json:"ramp_percent,omitempty"` // of its weight, in a slow start; 0: there is none
	Agent        string    `json:"agent,omitempty"`        // what the server's agent says, and what is wrong with that
}

// Chosen describes the server that gets all clients of a backend with balance = "single".
type Chosen struct {
	At  time.Time `json:"at"`
	By  string    `json:"by,omitempty"`  // who has promoted it; "": the cluster has chosen it
	Why string    `json:"why,omitempty"` // why the cluster has chosen it
}

// The values of Cause in ServerReport and Seen.
const (
	CauseNoAddress    = "no_address"    // The server's name or source gives no address.
	CauseOtherRole    = "other_role"    // It is a healthy database in another role than its backend needs.
	CauseOtherData    = "other_data"    // It is a primary whose data differs from that of the one in use.
	CauseNoConnection = "no_connection" // It has worked, and now accepts no connection.
)

// IsNotable reports whether there is more to say of a server than that it is up.
func (s *ServerStatus) IsNotable() bool {
	return s.State != ServerUp && s.State != ServerUnchecked || s.WeightSet || s.Failing() != "" ||
		slices.ContainsFunc(s.Seen, func(n Seen) bool {
			return n.Agent != "" || !n.EjectedUntil.IsZero() || n.Lagging || n.RampPercent > 0
		})
}

// Usable reports whether new clients of every reporting node may get the server.
func (s *ServerStatus) Usable() bool {
	return s.Weight > 0 && (s.State == ServerUp || s.State == ServerUnchecked)
}

// PartlyUsable reports whether that holds only for some nodes.
func (s *ServerStatus) PartlyUsable() bool { return s.Weight > 0 && s.State == ServerPartly }

// failingShare is the share of errors from which Failing mentions them. It decides no verdict.
const failingShare = 0.05

// Failing describes the recent errors of a server that takes requests, or returns "" if it has few.
// Requests that their clients have given up count only if the server hangs.
func (s *ServerStatus) Failing() string {
	if s.State != ServerUp && s.State != ServerUnchecked && s.State != ServerPartly {
		return ""
	}
	var parts []string
	add := func(errors float64, format string) {
		if errors > 0 && errors >= failingShare*s.Pace.Requests {
			parts = append(parts, fmt.Sprintf(format, 100*errors/max(s.Pace.Requests, errors)))
		}
	}
	add(s.Pace.Responses.Status5xx, "%.0f %% of its responses are 5xx")
	add(s.Pace.ServerFailed, "%.0f %% of its requests fail")
	if n := s.Pace.Unanswered; n > 0 {
		parts = append(parts, fmt.Sprintf("not responding: %d requests got no response", n))
	}
	if len(parts) == 0 && s.FailsClients {
		return "its requests are failing"
	}
	return strings.Join(parts, "; ")
}

// ServerRequest changes what an operator wants of a server. Nil fields stay as they are. Weight -1
// gives the word back to the file.
type ServerRequest struct {
	State  *string `json:"state,omitempty"`  // "enabled", "drain", "disabled"
	Weight *int    `json:"weight,omitempty"` // 0 to 256; -1 restores the weight of the configuration
}

// ServersRequest changes several servers. Nothing is changed if one of them is unknown, or if the
// changes together would take a service down.
type ServersRequest struct {
	Servers []string `json:"servers"` // as "backend/server"
	ServerRequest
}

// RemovedServer is a server of the configuration that a command has removed.
type RemovedServer struct {
	Backend string    `json:"backend"`
	Name    string    `json:"name"`
	By      string    `json:"by,omitempty"`
	At      time.Time `json:"at,omitzero"`
}

// NewServer adds a server to a backend, as a runtime change.
type NewServer struct {
	Address string `json:"address"`          // as in the configuration: "198.51.100.23:8080"
	Weight  int    `json:"weight,omitempty"` // 1 to 256; 0: that of the backend
}

// ServerEdited is the answer when a server is added or removed. That makes no revision.
type ServerEdited struct {
	Revision uint64        `json:"revision"` // the current one
	BasedOn  uint64        `json:"based_on"` // the same
	Changes  []Change      `json:"changes"`
	Notes    string        `json:"notes,omitempty"`
	Nodes    []NodeApplied `json:"nodes"` // whether each node has the change in force
}

// InOtherRole reports whether every node finds the server in another role.
func (s *ServerStatus) InOtherRole() bool {
	return len(s.Seen) > 0 && !slices.ContainsFunc(s.Seen, func(n Seen) bool { return n.Cause != CauseOtherRole })
}
