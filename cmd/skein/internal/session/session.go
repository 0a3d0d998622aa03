// Package session has what every command needs: the terminal, the global flags, the connection to
// an agent, and the reading of arguments and files. Nothing is printed and no exit code is chosen
// except through a Session, so a test sees all that a terminal would.
package session

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/rollout"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/logline"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/node/service"
)

// Session is one invocation of the command: where it reads and writes, and the flags that every verb has.
type Session struct {
	term.Terminal
	Now     func() time.Time
	Version string // of this binary; "": unknown
	Host    service.Host
	UsesDNS bool // It is false in tests, which must not reach the name servers of their machine.

	// Flags of every verb.
	socket  string
	Address string
	dataDir string
	tokenAt string // a file
	CAFile  string // another one
	certAt  string // a third one

	message string // --message of the recorded commands

	token, caText   string // of the environment
	TypedPassphrase string // so that it is asked for once

	Outcome *client.Outcome // of a command that changes something; nil: of any other

	Client *client.Client  // made by the first use
	Log    *logline.Writer // behind errOut, of a process that must not wait for it; nil: of any other
}

// AddFlags adds the flags that every command has.
func (c *Session) AddFlags(root *cobra.Command) {
	flags := root.PersistentFlags()
	flags.StringVar(&c.socket, "socket", "",
		"socket of the agent (default $SKEIN_SOCKET, else in the data_dir of "+DefaultNodeFile+")")
	flags.StringVar(&c.Address, "address", "", "connect to the node at HOST[:PORT] instead, with this node's certificate; https://HOST[:PORT] is its admin port (default $SKEIN_ADDRESS)")
	flags.StringVar(&c.dataDir, "data-dir", "", "this node's data directory, which has the certificate for --address (default the data_dir of "+DefaultNodeFile+")")
	flags.StringVar(&c.tokenAt, "token-file", "", "file with a token from \"skein user token\", for an admin port (default $SKEIN_TOKEN_FILE, or the token in $SKEIN_TOKEN)")
	flags.StringVar(&c.certAt, "cert-file", "", "file that \"skein user cert\" has written, for an admin port (default $SKEIN_CERT_FILE)")
	flags.StringVar(&c.CAFile, "ca-file", "", "file with the CA of the admin port's certificate (default $SKEIN_CA_FILE, or the PEM text in $SKEIN_CA, else those that this host trusts)")
	flags.StringVarP(&c.Output, "output", "o", "", "table, wide, json, yaml or name (default table)")
}

// Prepare runs before every command, when its flags are read.
func (c *Session) Prepare(cmd *cobra.Command) error {
	cmd.SetContext(client.WithMessage(cmd.Context(), c.message))
	if Declares(cmd, ChangesKey) {
		c.Outcome = &client.Outcome{}
		cmd.SetContext(client.WithOutcome(cmd.Context(), c.Outcome))
	}
	if err := c.CheckOutput(); err != nil {
		return err
	}
	if showsSiteLabels(cmd, &c.Terminal) {
		c.Relabel = siteRelabeler(cmd.Context(), c)
	}
	return c.connectByEnvironment()
}

// Close follows every command, and returns the error that counts.
func (c *Session) Close(err error) error {
	if IsNotFound(err) && c.Outcome != nil && !c.Outcome.Changed && c.Outcome.Unchanged == err.Error() { // What was to be removed is not there.
		err = c.Present(term.View{Doc: map[string]string{"reason": err.Error()}, Names: func() []string { return nil }})
	}
	if c.Client != nil {
		c.Client.Close()
	}
	return err
}

// connect makes the client of the agent that the flags name. It connects to nobody yet.
func (c *Session) connect() error {
	switch {
	case c.Client != nil:
		return nil
	case redact.Contains(c.Address): // It would be looked up in the DNS.
		return term.Usagef("give the token with --token-file or SKEIN_TOKEN", "the address has a token in it")
	case c.Address != "" && c.socket != "":
		return term.Usagef("use only one of them", "--socket and --address name two different agents")
	case client.IsAdmin(c.Address):
		return c.connectAdmin()
	case c.tokenAt != "" || c.certAt != "" || c.CAFile != "":
		return term.Usagef("add --address https://HOST:PORT", "--token-file, --cert-file and --ca-file are for an admin port")
	case c.Address != "":
		conf, err := client.Identity(c.DataDirectory())
		if err != nil {
			return &term.Error{Code: term.ExitUnreachable, What: err.Error(),
				Hint: "--address needs the certificate of a node: run it on a member as root, or give its --data-dir"}
		}
		c.Client = client.NewTLS(client.WithPort(c.Address), conf)
		return nil
	}
	c.Client = client.New(c.socketPath())
	return nil
}

// connectAdmin makes the client of an admin port.
func (c *Session) connectAdmin() error {
	var (
		token string
		cert  tls.Certificate
		err   error
	)
	switch {
	case c.token != "" && c.tokenAt+c.certAt != "":
		err = term.Usagef("set only one of them", "SKEIN_TOKEN, SKEIN_TOKEN_FILE and SKEIN_CERT_FILE are mutually exclusive")
	case c.token != "":
		if token = strings.TrimSpace(c.token); !api.IsToken(token) {
			err = advice.Errorf("`skein user token NAME` prints a token", "there is no token in SKEIN_TOKEN")
		}
	case c.tokenAt != "" && c.certAt != "":
		err = term.Usagef("use only one of them", "--token-file and --cert-file are mutually exclusive")
	case c.tokenAt != "":
		token, err = c.readUserToken()
	case c.certAt != "":
		cert, err = c.readUserCertificate()
	default:
		err = term.Usagef("create a token with `skein user token NAME` on a node, and give its file with --token-file, or put it into SKEIN_TOKEN", "%s requires authentication", c.Address)
	}
	if err != nil {
		return err
	}
	var roots *x509.CertPool
	if c.CAFile != "" {
		if roots, err = c.readRoots(); err != nil {
			return err
		}
	} else if c.caText != "" {
		if roots = x509.NewCertPool(); !roots.AppendCertsFromPEM([]byte(c.caText)) {
			return advice.Errorf("it takes the text of cluster/ca.crt; SKEIN_CA_FILE takes the name of a file", "there is no certificate in SKEIN_CA")
		}
	}
	if c.certAt != "" {
		c.Client, err = client.NewAdminWithCertificate(c.Address, cert, roots)
	} else {
		c.Client, err = client.NewAdmin(c.Address, token, roots)
	}
	if err != nil {
		return term.Usagef("write it as https://lb1:7943", "%v", err)
	}
	return nil
}

// Agent returns the client of the agent.
func (c *Session) Agent() *client.Client { return c.Client }

// Bounded is the time that a plain question to the agent may take.
func Bounded(cmd *cobra.Command) (context.Context, context.CancelFunc) {
	return context.WithTimeout(cmd.Context(), 15*time.Second)
}

// Present writes v in the form that -o asks for, with what the command has changed.
func (c *Session) Present(v term.View) error { return c.Show(c.withOutcome(v)) }

// ExitCode prints err, and returns the exit code.
func (c *Session) ExitCode(err error) int { return c.Finish(err, c.unreachableHint) }

// Ago is how long before now t was, in the largest unit that says enough.
func (c *Session) Ago(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return term.Span(c.Now().Sub(t))
}

// Rollout returns the cluster for a command that takes several steps.
func (c *Session) Rollout() *rollout.Cluster {
	cluster := &rollout.Cluster{Operator: c, Agent: c.Client, Version: c.Version}
	if c.Address == "" {
		cluster.Socket = c.socketPath()
	}
	return cluster
}

func IsNotFound(err error) bool {
	e, ok := errors.AsType[*document.Error](err)
	return ok && e.Code == document.CodeNotFound
}
