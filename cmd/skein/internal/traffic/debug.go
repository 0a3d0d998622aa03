package traffic

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/admin/evidence"
	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/node"
)

// bundleTimeout bounds what one node may take.
const bundleTimeout = 30 * time.Second

func (c *Commands) DebugCommand() *cobra.Command {
	noun := &cobra.Command{
		Use:     "debug",
		Short:   "Collect diagnostics: bundle",
		GroupID: session.GroupNode,
	}
	noun.AddCommand(c.debugBundleCommand())
	return noun
}

// bundleDoc is what `debug bundle -o json` prints.
type bundleDoc struct {
	File    string   `json:"file"`
	Bytes   int      `json:"bytes"`
	Nodes   []string `json:"nodes"`             // that have answered
	Missing []string `json:"missing,omitempty"` // what could not be had, and why
}

func (c *Commands) debugBundleCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "bundle [FILE]",
		Short: "Write a support bundle",
		Long: `Write a support bundle, a .tar.gz with what others need to find a fault: versions, status, configuration, history, events, metrics, and the newest
log lines, goroutines and heap of every agent. Of every host it has the kernel's settings, addresses, routes and skein's nftables rules. README.txt in the
file explains the content.

The file does not contain passwords and their hashes, keys, tokens, credentials in URLs, values of headers that may be secret, comments, and certificates.
It does contain names, addresses and paths: read it before you publish it.

If no agent responds, the file has only the information of this host. The exit code is 2 when a node is missing. Without FILE, the name is
skein-debug-DATE.tar.gz in the current directory.`,
		Args: session.Args("[FILE]"),
		RunE: func(cmd *cobra.Command, a []string) error {
			file := "skein-debug-" + c.Now().UTC().Format("20060102-150405") + ".tar.gz"
			if len(a) == 1 {
				file = a[0]
			}
			b := c.gather(cmd.Context(), strings.TrimSuffix(path.Base(file), ".tar.gz"))
			if err := cmd.Context().Err(); err != nil {
				return err
			}
			text, err := b.pack()
			if err != nil {
				return advice.Explain(err)
			}
			if err := session.CreateFile(file, text, 0o600); err != nil {
				return err
			}
			doc := bundleDoc{File: file, Bytes: len(text), Nodes: b.nodes, Missing: b.missing}
			if err := c.Present(term.View{
				Doc: doc,
				Draw: func(bool) {
					fmt.Fprintf(c.Out, "%s has the information of %s\n", doc.File, term.Count(len(doc.Nodes), "node"))
					for _, m := range doc.Missing {
						fmt.Fprintf(c.Out, "missing: %s\n", term.Clean(m))
					}
				},
				Names: func() []string { return []string{doc.File} },
			}); err != nil {
				return err
			}
			if b.partly {
				return term.Silent(term.ExitDifference)
			}
			return nil
		},
	}
}

// bundle is what was gathered.
type bundle struct {
	dir     string // within the archive
	at      time.Time
	files   []document.DebugFile
	nodes   []string
	missing []string
	partly  bool // a node is missing
}

// gather asks every node, one after the other: none shall be kept busy more than it must be.
func (c *Commands) gather(ctx context.Context, dir string) *bundle {
	b := &bundle{dir: dir, at: c.Now().Truncate(time.Second)}
	v, err := c.versionJSON()
	b.add("here", document.DebugFile{Name: "version.json", Text: v, Error: draw.ErrorText(err)})
	ask, cancel := context.WithTimeout(ctx, bundleTimeout)
	nodes, err := c.Agent().StatusOf(ask, document.Selection{})
	cancel()
	if err != nil {
		b.lack("every node", err)
		own, _ := node.OwnFile(session.DefaultNodeFile)
		for _, f := range append([]evidence.File{own}, evidence.Host(ctx)...) {
			b.add("here", document.DebugFile{Name: f.Name, Text: f.Text, Error: draw.ErrorText(f.Err)})
		}
		return b
	}
	for i, n := range nodes.Nodes {
		wait := c.Progress(fmt.Sprintf("node %d of %d: %s", i+1, len(nodes.Nodes), n.Name))
		ask, cancel := context.WithTimeout(ctx, bundleTimeout)
		d, err := c.Agent().Debug(ask, n.Name)
		cancel()
		wait.Stop()
		if err != nil {
			b.lack(n.Name, err)
			continue
		}
		b.nodes = append(b.nodes, n.Name)
		for _, f := range d.Files {
			b.add(n.Name, f)
		}
	}
	return b
}

// lack notes a node that has said nothing.
func (b *bundle) lack(who string, err error) {
	var gone *client.Unreachable
	if errors.As(err, &gone) && gone.Err != nil {
		err = gone.Err
	}
	b.missing, b.partly = append(b.missing, who+": "+strings.TrimPrefix(err.Error(), who+": ")), true
}

// add takes a file from a node, whose names are no paths out of the archive.
func (b *bundle) add(from string, f document.DebugFile) {
	f.Name = path.Join(from, path.Join("/", f.Name))
	if f.Error != "" {
		b.missing = append(b.missing, f.Name+": "+f.Error)
	}
	if !strings.HasSuffix(f.Name, ".gz") { // The files of this host have not been redacted yet.
		f.Text = []byte(redact.Text(string(f.Text)))
	}
	if len(f.Text) > 0 {
		b.files = append(b.files, f)
	}
}

const bundleReadme = `What skein knows of a cluster, gathered by "skein debug bundle" at %s.
Secrets are withheld, and so are comments in configurations.

here/                        the host on which the command was run
NODE/report.json             what the node reports of itself
NODE/cluster/                the cluster as that node sees it: status, configuration, history, events
NODE/node.hcl                its node configuration
NODE/log.txt                 the newest lines of its agent's log
NODE/metrics.txt             the metrics for Prometheus
NODE/process/                the agent: goroutines.txt, goroutine-leaks.txt, heap.pb.gz (go tool pprof), limits
NODE/host/                   the host: settings of the kernel, addresses, routes, rules of nftables

Nodes that have responded: %s
`

func (b *bundle) readme() string {
	nodes := strings.Join(b.nodes, ", ")
	if nodes == "" {
		nodes = "none"
	}
	text := fmt.Sprintf(bundleReadme, b.at.UTC().Format(time.RFC3339), nodes)
	if len(b.missing) > 0 {
		text += "\nMissing information:\n  " + strings.Join(b.missing, "\n  ") + "\n"
	}
	return text
}

// pack makes the archive.
func (b *bundle) pack() ([]byte, error) {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	t := tar.NewWriter(z)
	for _, f := range append([]document.DebugFile{{Name: "README.txt", Text: []byte(b.readme())}}, b.files...) {
		if err := t.WriteHeader(&tar.Header{Name: path.Join(b.dir, f.Name), Mode: 0o600, Size: int64(len(f.Text)), ModTime: b.at}); err != nil {
			return nil, fmt.Errorf("pack %s: %w", f.Name, err)
		}
		if _, err := t.Write(f.Text); err != nil {
			return nil, fmt.Errorf("pack %s: %w", f.Name, err)
		}
	}
	if err := errors.Join(t.Close(), z.Close()); err != nil {
		return nil, fmt.Errorf("pack the bundle: %w", err)
	}
	return out.Bytes(), nil
}
