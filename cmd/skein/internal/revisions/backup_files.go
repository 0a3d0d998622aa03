package revisions

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/admin/backup"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// backupSummary is what a backup has, without keys and values.
type backupSummary struct {
	File           string    `json:"file"`
	Error          string    `json:"error,omitempty"` // why it cannot be opened
	At             time.Time `json:"at,omitzero"`
	Node           string    `json:"node,omitempty"`
	Version        string    `json:"version,omitempty"`
	Revision       uint64    `json:"revision"`
	RuntimeChanges int       `json:"runtime_changes"`
	Certificates   []string  `json:"certificates"`
	Secrets        []string  `json:"secrets"`
	Users          []string  `json:"users"`
}

func summarizeBackup(file string, b *document.Backup) backupSummary {
	s := backupSummary{
		File: file, At: b.At, Node: b.Node, Version: b.Version, Revision: b.Revision.Number, RuntimeChanges: len(b.Servers) + len(b.ServerEntries) + len(b.Splits),
		Certificates: append([]string{}, slices.Concat(
			term.Names(b.Imported, func(c document.BackupCertificate) string { return c.Name }),
			term.Names(b.Managed, func(c document.BackupManaged) string { return c.Name }))...),
		Secrets: append([]string{}, term.Names(b.Secrets, func(s document.BackupSecret) string { return s.Name })...),
		Users:   append([]string{}, term.Names(b.Users, func(u document.BackupUser) string { return u.Name })...),
	}
	for _, l := range b.Lists {
		s.RuntimeChanges += len(l.Add) + len(l.Remove)
	}
	for _, m := range b.Maps {
		s.RuntimeChanges += len(m.Set) + len(m.Remove)
	}
	return s
}

// loadBackup reads and decrypts a backup. It needs no agent.
func (c *Commands) loadBackup(ctx context.Context, path, passphraseFile string) (*document.Backup, error) {
	name, sealed, err := c.readBackup(path)
	if err != nil {
		return nil, err
	}
	with, err := c.keyOf(ctx, path, sealed, passphraseFile)
	if err != nil {
		return nil, err
	}
	return openBackup(name, sealed, with)
}

func (c *Commands) backupVerifyCommand() *cobra.Command {
	var from string
	cmd := &cobra.Command{
		Use:   "verify FILE",
		Short: "Check that a backup can be restored, without a cluster",
		Long: `Check that a backup can be restored. The command decrypts the whole file, reads its configuration, and checks that every certificate
has its key and that everything the configuration names is there. It needs no agent. With "-" as FILE it reads standard input.`,
		Args: session.Args("FILE"),
		RunE: func(cmd *cobra.Command, a []string) error {
			b, err := c.loadBackup(cmd.Context(), a[0], from)
			if err != nil {
				return err
			}
			if err := b.Verify(); err != nil {
				return advice.Errorf("use another backup", "%s cannot be restored: %s", a[0], term.Clean(err.Error()))
			}
			s := summarizeBackup(a[0], b)
			return c.Present(term.View{
				Doc: s,
				Draw: func(bool) {
					fmt.Fprintf(c.Out, "%s is complete: revision %d, %s, %s, %s, %s\n", s.File, s.Revision, term.Count(len(s.Certificates), "certificate"),
						term.Count(len(s.Secrets), "secret"), term.Count(len(s.Users), "user"), term.Count(s.RuntimeChanges, "runtime change"))
				},
				Names: func() []string { return []string{s.File} },
			})
		},
	}
	cmd.Flags().StringVar(&from, "passphrase-file", "", passphraseFileUsage)
	return cmd
}

func (c *Commands) backupListCommand() *cobra.Command {
	var from string
	cmd := &cobra.Command{
		Use:   "list [FILE|DIRECTORY...]",
		Short: "List backups and what they contain, without a cluster",
		Long: `List backups and what they contain, without keys and values. Of a directory it lists the files that end in .age. Without an
argument it lists the backups that this node has made before upgrades. It needs no agent.

The exit code is 2 if one of the files cannot be opened.`,
		Args: session.Args("[FILE|DIRECTORY]..."),
		RunE: func(cmd *cobra.Command, a []string) error {
			if len(a) == 0 {
				a = []string{filepath.Join(c.DataDirectory(), "backups")}
				if _, err := os.Stat(a[0]); os.IsNotExist(err) && isDirectory(c.DataDirectory()) {
					a = nil // The first upgrade creates the directory.
				}
			}
			all, problems := []backupSummary{}, map[string]error{}
			for _, path := range a {
				files := []string{path}
				if isDirectory(path) {
					var err error
					if files, err = backup.Files(path); err != nil {
						return advice.Explain(err)
					}
				}
				for _, file := range files {
					b, err := c.loadBackup(cmd.Context(), file, from)
					if err != nil {
						problems[file], b = err, &document.Backup{}
					}
					s := summarizeBackup(file, b)
					s.Error = draw.ErrorText(err)
					all = append(all, s)
				}
				if err := cmd.Context().Err(); err != nil {
					return err
				}
			}
			if len(problems) > 0 && len(problems) == len(all) {
				return problems[slices.Min(slices.Collect(maps.Keys(problems)))]
			}
			err := c.Present(term.View{
				Doc: struct {
					Backups []backupSummary `json:"backups"`
				}{all},
				Draw:  func(wide bool) { c.drawBackups(all, wide) },
				Names: func() []string { return term.Names(all, func(s backupSummary) string { return s.File }) },
			})
			if len(problems) > 0 {
				return cmp.Or(err, error(term.Silent(term.ExitDifference)))
			}
			return err
		},
	}
	cmd.Flags().StringVar(&from, "passphrase-file", "", passphraseFileUsage)
	return cmd
}

func (c *Commands) drawBackups(all []backupSummary, wide bool) {
	if len(all) == 0 {
		fmt.Fprintln(c.Out, "there are no backups")
		return
	}
	some := func(names []string) string {
		if wide {
			return term.Clean(strings.Join(names, ", "))
		}
		return term.Clean(draw.Few(names, 3))
	}
	t := term.NewTable("FILE", "MADE", "NODE", "REVISION", "RUNTIME", "CERTIFICATES", "SECRETS", "USERS")
	for _, s := range all {
		if s.Error != "" {
			t.Row(term.Clean(s.File), term.Toned(term.Bad, "unreadable"), "", "", "", "", "", "")
			fmt.Fprintln(c.ErrOut, term.Clean(s.Error))
			continue
		}
		t.Row(term.Clean(s.File), s.At.Local().Format(time.DateTime), term.Clean(s.Node), s.Revision, s.RuntimeChanges, some(s.Certificates), some(s.Secrets), some(s.Users))
	}
	c.DrawTable(t)
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// storeBackup writes a backup to a file, into a directory or, for "-", to standard output. It
// returns the name of the file.
func (c *Commands) storeBackup(to string, b *document.Backup, sealed []byte, keep int) (string, error) {
	switch {
	case to == "-":
		_, err := c.Out.Write(sealed)
		return to, err
	case isDirectory(to):
		path, err := backup.Store(to, b, sealed, keep)
		if err != nil {
			return "", advice.Explain(err)
		}
		return path, nil
	}
	return to, session.CreateFile(to, sealed, 0o600)
}
