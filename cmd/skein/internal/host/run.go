package host

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/rights"
	"github.com/skeinlb/skein/node/service"
	"github.com/skeinlb/skein/node/standalone"
)

// RunCommand is `skein run FILE`: the first thing that a newcomer types.
func (c *Commands) RunCommand() *cobra.Command {
	var drain time.Duration
	var metrics string
	var verbose bool
	var certs []string
	var dataDir string
	cmd := &cobra.Command{
		Use:     "run FILE",
		GroupID: session.GroupFirst,
		Short:   "Serve one configuration file in the foreground, without a cluster",
		Long: `Serve the configuration in FILE on this host, in the foreground. Virtual addresses need a cluster (see "skein agent").

Give the certificates that FILE names as files: --certificate shop.example.com=chain.pem,key.pem
Certificates with names like "acme:shop.example.com" are ordered and renewed, and stored in --data-dir.
Values that FILE has as env("NAME") come from the environment.

SIGHUP reads FILE and the certificates again. If they have errors, these are printed, and the old configuration stays active.
A port that is in use is an error at the start. After SIGHUP it is named and opens as soon as it is free; the rest of FILE is served.
SIGUSR1 or SIGHUP reopens the access log after a rotation.
SIGTERM or Ctrl-C closes the listeners, waits for open requests to finish, and exits.`,
		Args: session.Args("FILE"),
		RunE: func(cmd *cobra.Command, a []string) error {
			files, err := certificateFiles(certs)
			if err != nil {
				return err
			}
			return c.runSingle(cmd.Context(), a[0], standalone.Options{Certificates: files, DataDir: dataDir, Budgeted: true, Version: c.Version}, metrics, drain, verbose)
		},
	}
	cmd.Flags().DurationVar(&drain, "drain", 30*time.Second, "how long open requests may last after SIGTERM")
	cmd.Flags().StringArrayVar(&certs, "certificate", nil, "a certificate, as NAME=FILE[,FILE...]: chain and key in PEM, DER or PKCS #12; may be given more than once")
	cmd.Flags().StringVar(&dataDir, "data-dir", "", "a directory for ordered certificates with their keys and account, and for discovered servers; no other process may use it")
	cmd.Flags().StringVar(&metrics, "metrics", "", "address and port of the metrics for Prometheus, as in 127.0.0.1:7942")
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "enable debug logging")
	return cmd
}

// certificateFiles reads the values of --certificate.
func certificateFiles(values []string) ([]standalone.CertificateFiles, error) {
	var all []standalone.CertificateFiles
	for _, v := range values {
		name, files, ok := strings.Cut(v, "=")
		if !ok || name == "" || files == "" {
			return nil, term.Usagef("write it as in --certificate shop.example.com=chain.pem,key.pem", "--certificate %q is not valid", v)
		}
		c := standalone.CertificateFiles{Name: name}
		for path := range strings.SplitSeq(files, ",") {
			c.Files = append(c.Files, strings.TrimSpace(path))
		}
		all = append(all, c)
	}
	return all, nil
}

func (c *Commands) runSingle(ctx context.Context, file string, o standalone.Options, metrics string, drain time.Duration, verbose bool) error {
	if err := checkDrain(drain); err != nil {
		return err
	}
	c.ServeLong()
	c.Host.KeepRights(rights.Standalone, c.logger(verbose))
	var shown net.Listener
	if metrics != "" {
		var err error
		if _, _, err = net.SplitHostPort(metrics); err != nil {
			return term.Usagef("write it as in --metrics 127.0.0.1:7942", "--metrics %q is not valid", metrics)
		}
		if shown, err = net.Listen("tcp", metrics); err != nil {
			return advice.Explain(fmt.Errorf("show metrics: %w", err))
		}
		defer shown.Close()
	}
	service.CalmGC(ctx)
	s, diags, err := standalone.New(file, o, c.logger(verbose))
	c.PrintFound(diags)
	if err != nil {
		return draw.CertificateFailed(err, "")
	}
	defer service.OnSignal(func(sig os.Signal) {
		s.ReopenLog()
		if sig == syscall.SIGUSR1 {
			return
		}
		diags, err := s.Reload()
		c.PrintFound(diags)
		if err != nil {
			c.Complain(term.Clean(err.Error()), draw.CertificateHint(err)+"the previous configuration stays active; fix the file and send SIGHUP again")
			return
		}
		blocked := s.Blocked()
		for _, b := range blocked {
			fmt.Fprintf(c.ErrOut, "skein: %s is loaded, except for a listener that opens as soon as it can: %v\n", file, b)
		}
		if len(blocked) == 0 {
			fmt.Fprintf(c.ErrOut, "skein: %s is loaded\n", file)
		}
	}, syscall.SIGUSR1, syscall.SIGHUP)()
	for _, l := range s.Listeners() {
		fmt.Fprintf(c.ErrOut, "skein: serving %s on %v\n", l.Protocol(), config.Listener{Addr: l.Addr, Last: l.Last}.Where())
	}
	if shown != nil {
		fmt.Fprintf(c.ErrOut, "skein: metrics on http://%v/metrics\n", shown.Addr())
		mctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // while it drains, too
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			if err := s.ServeMetrics(mctx, shown, c.Version); err != nil {
				c.Complain(err.Error(), "")
			}
		}()
		defer func() { cancel(); <-ended }()
	}
	return s.Run(ctx, drain)
}

// checkDrain checks what --drain says of an agent's end.
func checkDrain(d time.Duration) error {
	if d < 0 {
		return term.Usagef("use a time, as in 30s; 0s closes open requests at once", "--drain %v is not valid", d)
	}
	return nil
}

// logger writes to standard error, for a person or for the journal.
func (c *Commands) logger(verbose bool) *slog.Logger {
	level := slog.LevelInfo
	if verbose {
		level = slog.LevelDebug
	}
	return slog.New(slog.NewTextHandler(c.ErrOut, &slog.HandlerOptions{Level: level}))
}
