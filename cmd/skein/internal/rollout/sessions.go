package rollout

import (
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// sessions counts what would stay with a node's agent if a new process replaced it. Connections
// that the kernel forwards depend on no process.
type sessions struct {
	tcp  int // These cannot be asked to close.
	http int // These close after a request, unless they are WebSockets or streams.
}

func sessionsOf(r *document.NodeReport) (s sessions) {
	for _, f := range r.Frontends {
		switch {
		case f.Forwarding != "" && f.Forwarding != "proxy":
		case f.Mode == "http":
			s.http += int(f.Active)
		case f.Mode != "udp":
			s.tcp += int(f.Active)
		}
	}
	return s
}

// warnOfSessions prints what the deadline of a former process will end, if there is anything.
func (c *Cluster) warnOfSessions(r *document.NodeReport, drain time.Duration) {
	s := sessionsOf(r)
	if s.tcp > 0 {
		c.Notef("%s has %s. Each is closed after %v, unless it ends before.", r.Name, term.Count(s.tcp, "TCP session"), drain)
	}
	if s.http > 0 {
		c.Notef("%s has %s. WebSockets and responses that last longer than %v are closed.", r.Name, term.Count(s.http, "HTTP connection"), drain)
	}
}
