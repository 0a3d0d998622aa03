package config

import "time"

// Agent is a program on each server of a backend that says how much the server wants to do, in HAProxy's language for it.
type Agent struct {
	Port     uint16
	Interval time.Duration
	Timeout  time.Duration
	Send     string // what it is told first; "": nothing
}

// agent reads the agent block of a backend. It returns nil when there is none.
func (p *parser) agent(parent *body) *Agent {
	b := parent.plain("agent")
	if b == nil {
		return nil
	}
	a := agentSettings.defaults()
	agentSettings.read(b, a)
	if !b.has("port") {
		p.errorf(b.header, "write port = 5555, the port of the agent program on each server", "%s has no port", b.what)
	}
	if !b.has("timeout") {
		a.Timeout = min(a.Timeout, a.Interval)
	}
	if a.Timeout > a.Interval {
		p.errorf(b.valueRange("timeout"), "make the timeout shorter, or the interval longer", "the timeout %s is longer than the interval %s", shortDuration(a.Timeout), shortDuration(a.Interval))
	}
	if e := b.attr("send"); e != nil {
		if v, ok := p.str(e, `"send"`); ok {
			if a.Send = v; v == "" || len(v) > mostSaid {
				p.errorf(e.Range(), "write 1 to 1024 bytes; \\n ends a line", `"send" has %d bytes`, len(v))
			}
		}
	}
	b.done()
	return a
}

func describeAgentText(a *Agent) string {
	if a.Send == "" {
		return ""
	}
	return brief(a.Send)
}
