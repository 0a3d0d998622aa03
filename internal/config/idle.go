package config

import "time"

// sessionIdle is how long a TCP session may be idle if the file has no timeout for that. The minute
// of the other timeouts would cut quiet clients of databases, MQTT and IMAP.
const sessionIdle = time.Hour

// IdleSession returns the idle time of f's TCP sessions to a backend in DefaultIdle, which has the
// timeouts t. At most one of the timeouts client and server is written, and it is the longer one.
func (f *Frontend) IdleSession(t BackendTimeouts) time.Duration {
	if f.Timeouts.Client == t.Server {
		return sessionIdle
	}
	return max(f.Timeouts.Client, t.Server)
}
