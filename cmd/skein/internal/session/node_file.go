package session

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/admin/inputfile"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/service"
)

// DefaultNodeFile is where a host's own file is.
const DefaultNodeFile = "/etc/skein/node.hcl"

func NodeFileFlag(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVar(file, "config", DefaultNodeFile, "the configuration file of this host")
}

// NodeFile reads this host's node.hcl, with the name and the address that it may leave out.
func (c *Session) NodeFile(path string) (*config.Node, error) {
	return service.NodeParser(c.ParseNodeFile).Complete(path)
}

// ParseNodeFile reads a node.hcl and prints what is wrong with it.
func (c *Session) ParseNodeFile(path string) (*config.Node, error) {
	text, err := inputfile.Read(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, advice.Errorf(fmt.Sprintf("write %s as node.hcl.example beside it shows; --config names another file",
			DefaultNodeFile), "there is no %s", path)
	}
	if err != nil {
		return nil, advice.Explain(fmt.Errorf("read the configuration file of this host: %w", err))
	}
	conf, diags := config.ParseNode(path, text)
	c.PrintFound(diags)
	if diags.HasErrors() {
		return nil, advice.Errorf("", "%s", service.FirstError(diags))
	}
	return conf, nil
}

// OwnsAddress reports whether an interface of this host has a. What cannot be found out is no reason for a warning.
func OwnsAddress(a netip.Addr) bool {
	addrs, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(addrs, func(n net.Addr) bool {
		p, err := netip.ParsePrefix(n.String())
		return err == nil && p.Addr() == a.Unmap()
	})
}
