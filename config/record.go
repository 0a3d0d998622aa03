package config

// Recording is what a node stores of its traffic.
type Recording uint8

// The values of record in node.hcl.
const (
	RecordFull      Recording = iota
	RecordAnonymous           // It keeps no addresses of clients.
	RecordOff                 // It keeps no addresses, and nothing on disk.
)

// FirstHost returns the host under which the traffic of r is counted, or "" if it has none.
func (r *Route) FirstHost() string {
	if r.Site != nil && len(r.Site.Hosts) > 0 {
		return r.Site.Hosts[0]
	}
	if len(r.Hosts) > 0 {
		return r.Hosts[0]
	}
	return ""
}
