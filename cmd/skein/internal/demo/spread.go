package demo

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/lab"
)

const spreadConnections = 90

// nodeShare is what became of the long connections of one node when the holder lost its power.
type nodeShare struct {
	Node        string `json:"node"`
	Connections int    `json:"connections"`
	Survived    int    `json:"survived"`
}

// spread lets all nodes serve the address, opens long connections, and powers the holder off. The
// demo leaves this out where the nodes cannot load eBPF programs, as for an ordinary user.
func (d *demo) spread(ctx context.Context, client *lab.Host) error {
	if !lab.HostRoot() {
		d.leaveOut("spread", "its eBPF programs need the host's root, as with sudo or in a privileged container")
		return nil
	}
	db, err := d.world.AddHost("db1")
	if err != nil {
		return err
	}
	server, err := db.ServeVia(5432)
	if err != nil {
		return err
	}
	d.tell("spread = true: every node serves the address")
	text := strings.Replace(configText(d.webServers(), 1), "\n}\n", "\n  spread  = true\n}\n", 1) + fmt.Sprintf(
		"frontend \"db\" {\n  vip     = \"public\"\n  tcp     = 5432\n  backend = \"db\"\n}\nbackend \"db\" {\n  timeouts { tunnel = \"1h\" }\n  server \"db1\" { address = %q }\n}\n", server)
	if err := d.fleet.Nodes()[0].Apply(ctx, text, "every node serves"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()
	status, err := d.fleet.WaitStatus(ctx, "every node to serve", func(s *document.Status) bool {
		pending := func(s document.Share) bool {
			return s.State != document.ShareServing && s.State != document.ShareUnavailable
		}
		return len(s.VIPs[0].Shares) == len(d.fleet.Nodes()) && !slices.ContainsFunc(s.VIPs[0].Shares, pending)
	})
	if err != nil {
		return err
	}
	if s := status.VIPs[0].Shares[0]; s.State == document.ShareUnavailable {
		d.line("  -> the active node serves alone: " + s.Why)
		return nil
	}
	via := map[string][]*lab.Connection{}
	for range spreadConnections {
		c, err := client.Connect(ctx, netip.AddrPortFrom(virtualAddress, 5432))
		if err != nil {
			return err
		}
		via[c.Via] = append(via[c.Via], c)
	}
	for _, n := range d.fleet.Nodes() {
		d.line(fmt.Sprintf("        %s %s %d long connections", n.Name, strings.Repeat("#", len(via[n.Name])), len(via[n.Name])))
	}
	holder, err := d.holding(ctx)
	if err != nil {
		return err
	}
	err = d.event(ctx, "spread_holder_lost", holder.Name+" loses power, with spread",
		holder.Host.PowerOff, d.takeover(ctx, holder))
	if err != nil {
		return err
	}
	for _, n := range d.fleet.Nodes() {
		share := nodeShare{Node: n.Name, Connections: len(via[n.Name])}
		for _, c := range via[n.Name] {
			if c.Send(1); c.Await(ctx) == nil {
				share.Survived++
			}
		}
		bar := strings.Repeat("#", share.Survived) + strings.Repeat(".", share.Connections-share.Survived)
		d.line(fmt.Sprintf("        %s %s %d of %d survived", n.Name, bar, share.Survived, share.Connections))
		d.shares = append(d.shares, share)
	}
	return nil
}
