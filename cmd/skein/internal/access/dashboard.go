package access

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/admin/inputfile"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/rollout"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/node/nodefile"
	"github.com/skeinlb/skein/node/service"
)

// adminPort is the usual port of the dashboard.
const adminPort = 7943

const changeAdmin = "change admin in node.hcl, then `skein reload`"

// dashboard opens the admin port of this host's node.
type dashboard struct {
	*Commands
	user, listen, file string
}

func (c *Commands) DashboardCommand() *cobra.Command {
	d := &dashboard{Commands: c}
	cmd := &cobra.Command{
		Use:     "dashboard",
		Short:   "Open the dashboard of this node, and print a link that logs you in",
		GroupID: session.GroupFirst,
		Long: `Print a link to this node's dashboard that logs in once, within ten minutes. If node.hcl has no admin port, add one and reload the
agent. With members, that port goes into the file admin-address of data_dir, because all hosts share node.hcl.
If the user does not exist, add it with the role admin and a random password.`,
		Args: session.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			link, err := d.link(cmd.Context())
			if err != nil {
				return err
			}
			return c.Present(term.View{
				Doc: link,
				Draw: func(bool) {
					fmt.Fprintf(c.Out, "%s\n\nThis link logs in as %s, once and within ten minutes.\n", link.URL, link.User)
					fmt.Fprintln(c.Out, "The browser warns of the certificate, unless node.hcl has an admin_certificate that it trusts.")
				},
				Names: func() []string { return []string{link.URL} },
			})
		},
	}
	cmd.Flags().StringVar(&d.user, "user", "admin", "the user that the link logs in")
	cmd.Flags().StringVar(&d.listen, "listen", "", "ADDRESS:PORT of a new admin port (default the node's address, and port 7943)")
	cmd.Flags().StringVar(&d.file, "config", session.DefaultNodeFile, "this host's node.hcl")
	return cmd
}

func (d *dashboard) link(ctx context.Context) (*document.LoginLink, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*rollout.UpgradeTimeout)
	defer cancel()
	own, err := d.Agent().NodeWith(ctx, document.Selection{})
	switch {
	case err != nil:
		return nil, err
	case own.Page == "":
		err = d.open(ctx, own)
	default:
		if err = draw.AdminPortClosed(own); err == nil && d.listen != "" && own.Page != "https://"+d.listen+"/" && !d.fileHasListen() {
			err = advice.Errorf(changeAdmin, "the dashboard is already at %s", own.Page)
		}
	}
	if err != nil {
		return nil, err
	}
	if err := d.ensureUser(ctx); err != nil {
		return nil, err
	}
	return d.Agent().LoginLink(ctx, d.user)
}

// fileHasListen reports whether --listen repeats an unspecified address of node.hcl, which the URL
// of the dashboard does not show.
func (d *dashboard) fileHasListen() bool {
	text, err := inputfile.Reread(d.file)
	if err != nil {
		return false
	}
	conf, _ := config.ParseNode(d.file, text)
	return conf != nil && conf.Admin.Addr().IsUnspecified() && conf.Admin.String() == d.listen
}

// ensureUser adds the user if it is missing. Without quorum none can be stored, and the agent makes
// the link without one. Just after the leader's death, only the attempt shows that.
func (d *dashboard) ensureUser(ctx context.Context) error {
	users, err := d.Agent().Users(ctx)
	if err != nil || !users.AsOf.Quorum || slices.ContainsFunc(users.Users, func(u document.User) bool { return u.Name == d.user }) {
		return err
	}
	_, err = d.Agent().AddUser(ctx, d.user, document.UserRequest{Role: "admin", Password: rand.Text()})
	if e, ok := errors.AsType[*document.Error](err); ok && (e.Code == document.CodeNoQuorum || e.Code == document.CodeUnknownOutcome) {
		return nil
	}
	if err == nil {
		fmt.Fprintf(d.ErrOut, "User %s is added, with the role admin. `skein user password %[1]s` sets a password.\n", d.user)
	}
	return err
}

// open adds the admin port to node.hcl, and has the agent read that. After an error the file is as
// it was.
func (d *dashboard) open(ctx context.Context, own *document.NodeReport) error {
	text, err := inputfile.Reread(d.file)
	if err != nil {
		return advice.Errorf("run the command as root on the node; --config names its node.hcl", "%v", err)
	}
	conf, found := config.ParseNode(d.file, text)
	switch {
	case conf == nil:
		return advice.Errorf("correct it, then run the command again", "%s", service.FirstError(found))
	case nodefile.Complete(conf) != nil:
		return advice.Errorf("--config names the agent's node.hcl", "%s does not list this host", d.file)
	case conf.Name != own.Name:
		return advice.Errorf("--config names the agent's node.hcl", "%s is the file of %s, and the agent is %s", d.file, conf.Name, own.Name)
	case conf.Admin.IsValid() && d.listen != "" && d.listen != conf.Admin.String():
		return advice.Errorf(changeAdmin, "%s has admin = %q already", d.file, conf.Admin)
	case conf.Admin.IsValid():
		_, err := d.load(ctx)
		return err
	}
	at := cmp.Or(d.listen, netip.AddrPortFrom(conf.Advertise, adminPort).String())
	host, shared := *conf, len(conf.Members) > 0
	longer := fmt.Appendf(nil, "%s\nadmin = %q\n", plaintext.Lines(plaintext.UTF8(text)), at)
	if conf, found = config.ParseNode(d.file, longer); conf == nil {
		return term.Usagef("write it as in --listen 198.51.100.1:7943", "%s", found[0].Summary)
	}
	if err := canListen(conf.Admin); err != nil {
		return advice.Errorf("give an address of this host and a free port with --listen", "nothing was changed: %v", err)
	}
	if a := conf.Admin.Addr(); shared && !a.IsUnspecified() && !a.IsLoopback() {
		return d.openOnThisHost(ctx, &host, conf.Admin)
	}
	if err := d.write(longer); err != nil {
		return err
	}
	if reloaded, err := d.load(ctx); err != nil {
		undo := d.write(text)
		if undo == nil && reloaded {
			undo = d.Rollout().ReloadInPlace(ctx)
		}
		if undo != nil {
			d.Complain(fmt.Sprintf("admin = %q could not be reverted: %v", at, undo), changeAdmin)
		}
		return err
	}
	fmt.Fprintf(d.ErrOut, "%s has admin = %q now. Permit that TCP port in the firewall.\n", d.file, at)
	return nil
}

// openOnThisHost is open for an address that must not get into a node.hcl that all hosts share.
func (d *dashboard) openOnThisHost(ctx context.Context, host *config.Node, at netip.AddrPort) error {
	path, err := rights.AsOwner(host.DataDir, func() (string, error) { return nodefile.SaveAdmin(host, at) })
	if err != nil {
		return advice.Errorf("run the command as root", "%v", err)
	}
	if reloaded, err := d.load(ctx); err != nil {
		undo := os.Remove(path)
		if undo == nil && reloaded {
			undo = d.Rollout().ReloadInPlace(ctx)
		}
		return errors.Join(err, undo)
	}
	fmt.Fprintf(d.ErrOut, "The dashboard is at %v now. Permit that TCP port in the firewall. To close it, delete %s and reload.\n", at, path)
	return nil
}

// load has the agent read node.hcl, and returns an error unless the admin port is open then.
func (d *dashboard) load(ctx context.Context) (reloaded bool, err error) {
	if err := d.Rollout().ReloadInPlace(ctx); err != nil {
		return false, err
	}
	own, err := d.Agent().NodeWith(ctx, document.Selection{})
	if err != nil {
		return true, err
	}
	return true, draw.AdminPortClosed(own)
}

// canListen tries the address. Listening alone is no test where ip_nonlocal_bind is set.
func canListen(at netip.AddrPort) error {
	if a := at.Addr().WithZone(""); !a.IsUnspecified() && !a.IsLoopback() && !session.OwnsAddress(a) {
		return fmt.Errorf("this host does not have the address %v", a)
	}
	l, err := net.Listen("tcp", at.String())
	if err != nil {
		return err
	}
	return l.Close()
}

func (d *dashboard) write(text []byte) error {
	if err := session.ReplaceFile(d.file, text); err != nil {
		return advice.Errorf("run the command as root", "%v", err)
	}
	return nil
}
