package importer

import (
	"cmp"
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/importer/draft"
)

// This file reads an import back as skein does, with all defaults, for a comparison.

// Timeouts are those of a frontend with its ports, or of a backend with its servers.
type Timeouts struct {
	Ports   []uint16
	Servers []string
	Times   draft.Times
}

// Timeouts returns the timeouts that are in force with an import into one file.
func (res *Result) Timeouts() (all []Timeouts) {
	c, _ := config.ParseFile("edge.hcl", res.Text) // The import's report has the errors.
	if c == nil {
		return nil
	}
	for _, f := range c.Frontends {
		t := f.Timeouts
		all = append(all, Timeouts{Ports: portsOf(f), Times: draft.Times{"headers": t.Headers, "client": t.Client, "idle": t.Idle}})
	}
	for _, b := range c.Backends {
		t := b.Timeouts
		own := Timeouts{Times: draft.Times{"connect": t.Connect, "response": t.Response, "server": t.Server, "tunnel": cmp.Or(t.Tunnel, t.Server)}}
		for _, s := range b.Servers {
			own.Servers = append(own.Servers, s.Address.String())
		}
		all = append(all, own)
	}
	return all
}

// portsOf returns the ports of f. A range counts as its first port, which is all that a copy has.
func portsOf(f *config.Frontend) []uint16 {
	ports := slices.Clone(f.Ports)
	if f.TLS != nil {
		ports = append(ports, f.TLS.Ports...)
	}
	for _, r := range f.Ranges {
		ports = append(ports, r.First)
	}
	return ports
}

// Run is a program that a host runs.
type Run struct {
	When        string // It is "check", or the word of a hook, such as "active".
	Command     []string
	User, Group string
}

// Runs returns the programs of the hooks and checks of all hosts.
func (res *Result) Runs() (all []Run) {
	for _, h := range res.Hosts {
		n, _ := parseHost(h.Name, h.Text) // The import's report has the errors.
		if n == nil {
			continue
		}
		for _, c := range n.Checks {
			all = append(all, Run{"check", c.Command, c.User, c.Group})
		}
		for _, k := range n.Hooks {
			all = append(all, Run{"active", k.Active, k.User, k.Group}, Run{"standby", k.Standby, k.User, k.Group},
				Run{"fault", k.Fault, k.User, k.Group}, Run{"stop", k.Stop, k.User, k.Group})
		}
	}
	return slices.DeleteFunc(all, func(r Run) bool { return r.Command == nil })
}

// parseHost parses what a host adds to its node.hcl.
func parseHost(name string, text []byte) (*config.Node, config.Diagnostics) {
	const required = "\nname = \"x\"\ndata_dir = \"/x\"\nadvertise = \"192.0.2.1\"\n"
	return config.ParseNode("node.hcl of "+name, slices.Concat(text, []byte(required)))
}
