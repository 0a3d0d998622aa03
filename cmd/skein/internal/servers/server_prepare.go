package servers

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
)

// preparation is what the servers of a backend need for direct server return.
type preparation struct {
	Backend   string           `json:"backend"`
	Listeners []netip.AddrPort `json:"listeners"`        // A server has to listen there.
	Ranges    []string         `json:"ranges,omitempty"` // Clients reach it at these ranges of ports too.
	Commands  []string         `json:"commands"`         // They are for Linux, as root.
}

func serverPrepareCommand(c *Commands) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "prepare BACKEND[/SERVER]",
		Short: `Print the commands that a server needs for forwarding = "direct"`,
		Long: `Print the commands that a server on Linux needs to get connections from frontends with forwarding = "direct". The output is a
shell script for root on that server. This command changes nothing.`,
		Args:              session.Args("BACKEND[/SERVER]"),
		ValidArgsFunction: c.Complete(1, c.BackendNames),
		RunE: func(cmd *cobra.Command, a []string) error {
			conf, err := c.proposer.ConfigOf(cmd, file)
			if err != nil {
				return err
			}
			p, err := prepareServer(conf, a[0])
			if err != nil {
				return err
			}
			return c.Present(term.View{Doc: p, Draw: func(bool) { fmt.Fprint(c.Out, p.script()) }, Names: func() []string { return []string{p.Backend} }})
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "a configuration file instead of the cluster's")
	return cmd
}

func prepareServer(conf *config.Config, name string) (p preparation, err error) {
	backend, server, one := strings.Cut(name, "/")
	b := conf.Backend(backend)
	if b == nil {
		return p, advice.Errorf("`skein backend list` shows all", "there is no backend %q", backend)
	}
	// The servers that come from DNS have names that begin with that of their block.
	if one && !slices.ContainsFunc(b.Servers, func(s *config.Server) bool {
		return s.Name == server || s.Host != "" && strings.HasPrefix(server, s.Name)
	}) {
		return p, advice.Errorf("`skein server list "+backend+"` shows all", "backend %q has no server %q", backend, server)
	}
	p.Backend = backend
	var addrs []netip.Addr
	for _, f := range conf.Frontends {
		if f.Backend == backend && f.Forwarding == config.ForwardDirect {
			for _, l := range conf.Listeners(f) {
				addrs = append(addrs, l.Addr.Addr())
				if l.Last == 0 {
					p.Listeners = append(p.Listeners, l.Addr)
				} else {
					p.Ranges = append(p.Ranges, l.Where())
				}
			}
		}
	}
	if len(addrs) == 0 {
		return p, advice.Errorf(`with "proxy" and "nat", servers need no change`, `no frontend forwards to backend %q with forwarding = "direct"`, backend)
	}
	slices.SortFunc(p.Listeners, netip.AddrPort.Compare)
	slices.SortFunc(addrs, netip.Addr.Compare)
	p.Listeners = slices.Compact(p.Listeners)
	if addrs[0].Is4() { // They come first: with the address, the server would answer ARP for it.
		p.Commands = []string{"sysctl -w net.ipv4.conf.all.arp_ignore=1", "sysctl -w net.ipv4.conf.all.arp_announce=2"}
	}
	for _, a := range slices.Compact(addrs) {
		command := fmt.Sprintf("ip address replace %v/32 dev lo scope host", a)
		if a.Is6() { // A deprecated address is not chosen for the server's own connections.
			command = fmt.Sprintf("ip address replace %v/128 dev lo nodad preferred_lft 0", a)
		}
		p.Commands = append(p.Commands, command)
	}
	return p, nil
}

func (p preparation) script() string {
	text := "# Run this as root on each server of backend " + p.Backend + ", and again after each boot.\n" + strings.Join(p.Commands, "\n") + "\n"
	for _, l := range p.Listeners {
		text += fmt.Sprintf("# The service must listen on %v too, and the firewall must allow that.\n", l)
	}
	for _, r := range p.Ranges {
		text += fmt.Sprintf("# Clients come to %s, and the firewall must allow that.\n", r)
	}
	return text
}
