package revisions

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/admin/backup"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/propose"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/base/plaintext"
)

// A backup is a JSON document in a file of age (age-encryption.org), encrypted with a passphrase: `age -d` opens it, too.

const (
	maxBackup     = limits.BackupBytes
	minPassphrase = 10
	backupTimeout = 2 * time.Minute
)

const passphraseFileUsage = "read the passphrase from the first line of this file, instead of asking for it"

func (c *Commands) BackupCommand() *cobra.Command {
	var from string
	var keep int
	cmd := &cobra.Command{
		Use:     "backup FILE",
		Short:   "Save the cluster's data in one file, encrypted with a passphrase",
		GroupID: session.GroupNode,
		Long: `Save the cluster's data in one file: the configuration, certificates with their keys, accounts at certificate authorities,
secrets, users, and runtime changes of servers, lists and maps. "skein restore" restores it, in this cluster or in one
with other hosts. The file does not contain nodes, VIP assignments and sticky tables.

The file is encrypted with a passphrase of at least 10 characters. Without the passphrase nobody can read it. The format is
that of age (age-encryption.org): "age -d FILE" shows the content.

With "-" as FILE, the backup goes to standard output. If FILE is a directory, the backup gets a name with its time there, and --keep
removes older ones.`,
		Args: session.Args("FILE"),
		RunE: func(cmd *cobra.Command, a []string) error {
			switch {
			case keep < 0 || keep > 0 && !isDirectory(a[0]):
				return term.Usagef("create the directory first", "--keep needs a directory, and a number above 0")
			case strings.HasSuffix(a[0], "/") && !isDirectory(a[0]):
				return advice.Errorf("create the directory first", "there is no directory %s", a[0])
			case a[0] == "-" && c.OutTTY:
				return term.Usagef("redirect it to a file or a program", "a backup is not written to a terminal")
			}
			passphrase, err := c.passphrase(cmd.Context(), from, true)
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), backupTimeout)
			defer cancel()
			b, err := c.Agent().Backup(ctx)
			if err != nil {
				return err
			}
			text, err := SealBackup(b, passphrase, scryptWork)
			if err != nil {
				return advice.Explain(err)
			}
			file, err := c.storeBackup(a[0], b, text, keep)
			if err != nil || file == "-" {
				return err
			}
			doc := backupDoc{File: file, Revision: b.Revision.Number, Certificates: len(b.Imported) + len(b.Managed), Bytes: len(text)}
			return c.Present(term.View{
				Doc: doc,
				Draw: func(bool) {
					fmt.Fprintf(c.Out, "%s has revision %d and %s; store the passphrase in another place\n", doc.File, doc.Revision, term.Count(doc.Certificates, "certificate"))
				},
				Names: func() []string { return []string{doc.File} },
			})
		},
	}
	cmd.Flags().StringVar(&from, "passphrase-file", "", passphraseFileUsage)
	cmd.Flags().IntVar(&keep, "keep", 0, "number of backups to keep in the directory (default: all)")
	cmd.AddCommand(c.backupVerifyCommand(), c.backupListCommand())
	return cmd
}

// backupDoc is what `backup -o json` prints.
type backupDoc struct {
	File         string `json:"file"`
	Revision     uint64 `json:"revision"`
	Certificates int    `json:"certificates"`
	Bytes        int    `json:"bytes"`
}

func (c *Commands) RestoreCommand() *cobra.Command {
	var from string
	var yes bool
	cmd := &cobra.Command{
		Use: "restore FILE", Annotations: session.Recorded,
		Short:   "Restore a backup of \"skein backup\"",
		GroupID: session.GroupNode,
		Long: `Restore a backup in this cluster: certificates and secrets first, then the configuration, then what commands had set on servers, lists and
maps, then users that do not exist, with their tokens. The whole file is checked before anything is changed. Certificates, secrets and users
that are not in the backup stay, and so do certificates and secrets that a host's file supplies. What commands have set on servers, lists and maps since the backup is undone.

The command shows the changes, and asks if the cluster has a configuration already. "skein rollback" undoes the change of the configuration
and of servers, lists and maps. "skein cert rollback" and "skein secret rollback" restore what was replaced.

Before an upgrade, each node makes a backup automatically in the directory backups/ of its data_dir. These need no passphrase: the file "key"
beside them opens them.`,
		Args: session.Args("FILE"),
		RunE: func(cmd *cobra.Command, a []string) error {
			b, err := c.loadBackup(cmd.Context(), a[0], from)
			if err != nil {
				return err
			}
			return c.restore(cmd, b, yes)
		},
	}
	cmd.Flags().StringVar(&from, "passphrase-file", "", passphraseFileUsage)
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

func (c *Commands) restore(cmd *cobra.Command, b *document.Backup, yes bool) error {
	ctx := cmd.Context()
	ask, cancel := context.WithTimeout(ctx, 15*time.Second)
	now, err := c.Agent().Config(ask)
	cancel()
	if err != nil {
		return err
	}
	if !c.Machine() {
		fmt.Fprintf(c.Out, "a backup by %s of %s, with revision %d and %s\n", term.Clean(b.Node), b.At.Format("2006-01-02 15:04:05"), b.Revision.Number, term.Count(len(b.Imported)+len(b.Managed), "certificate"))
		if now.Text == b.Text {
			fmt.Fprintln(c.Out, "the configuration is the current one")
		} else {
			c.proposer.DrawApplying(changesBetween(now.Text, b.Text))
		}
	}
	req := document.RestoreRequest{Backup: *b, BasedOn: &now.Revision.Number}
	c.drawReplaced(ctx, req)
	if now.Revision.Number > 0 && !yes {
		if err := c.Confirm(ctx, fmt.Sprintf("replace revision %d with it?", now.Revision.Number)); err != nil {
			return err
		}
	}
	done, err := propose.Change(c.proposer, cmd, backupTimeout, func(ctx context.Context) (*document.Restored, error) {
		defer c.Progress("waiting for the nodes to store and run it").Stop()
		return c.Agent().Restore(ctx, req)
	})
	if err != nil {
		return err
	}
	draw.SortByNode(done.Nodes)
	err = c.Present(term.View{
		Doc: done,
		Draw: func(bool) {
			fmt.Fprintf(c.Out, "restored as revision %d\n", done.Revision)
			if done.Notes != "" {
				fmt.Fprintf(c.Out, "  %s\n", term.Clean(done.Notes))
			}
			if len(done.Users) > 0 {
				fmt.Fprintf(c.Out, "restored users: %s\n", term.Clean(term.List(done.Users)))
			}
		},
		Names: func() []string { return []string{fmt.Sprint(done.Revision)} },
	})
	if err != nil {
		return err
	}
	if !c.Machine() {
		for _, n := range done.Nodes {
			c.proposer.DrawApplied(&n, done.Revision)
		}
	}
	behind := slices.DeleteFunc(done.Nodes, func(n document.NodeApplied) bool { return n.OK })
	if len(behind) == 0 {
		return c.proposer.Settle(ctx, changesBetween(now.Text, b.Text))
	}
	if !c.Machine() {
		c.proposer.ComplainBehind(behind, done.Revision)
	}
	return term.Silent(term.ExitDifference)
}

// drawReplaced says what a restore changes besides the configuration. What cannot be compared does
// not stop the restore, which may be the remedy.
func (c *Commands) drawReplaced(ctx context.Context, req document.RestoreRequest) {
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	out := c.Out
	if c.Machine() {
		out = c.ErrOut
	}
	p, planError := c.Agent().PlanRestore(ctx, req)
	if now, err := c.Agent().Backup(ctx); err != nil {
		fmt.Fprintf(out, "certificates, secrets and users cannot be compared: %s\n", term.Clean(err.Error()))
	} else {
		for _, line := range replaced(now, &req.Backup, cmp.Or(p, &document.Plan{}).Supplied) {
			fmt.Fprintf(out, "  %s\n", term.Clean(line))
		}
	}
	if planError != nil {
		fmt.Fprintf(out, "runtime changes since the backup are undone, and cannot be listed: %s\n", term.Clean(planError.Error()))
		return
	}
	c.proposer.Announce(p)
	if p.Confirmation != nil {
		fmt.Fprintf(out, "note: revision %d is not confirmed, and will no longer be rolled back\n", p.Confirmation.Revision)
	}
}

// replaced lists the certificates and secrets that a restore of b adds to now or replaces, and the
// users that it adds. Those in supplied stay.
func replaced(now, b *document.Backup, supplied []string) (lines []string) {
	note := func(kind, name string, exists, same bool) {
		switch {
		case !exists:
			lines = append(lines, fmt.Sprintf("+ %s %q: from the backup", kind, name))
		case slices.Contains(supplied, kind+" "+name):
			lines = append(lines, fmt.Sprintf("= %s %q: stays, because a host's file supplies it", kind, name))
		case !same:
			lines = append(lines, fmt.Sprintf("~ %s %q: replaced by that of the backup", kind, name))
		}
	}
	for _, c := range b.Imported {
		i := slices.IndexFunc(now.Imported, func(o document.BackupCertificate) bool { return o.Name == c.Name })
		note("certificate", c.Name, i >= 0, i >= 0 && slices.Equal(now.Imported[i].Pairs, c.Pairs))
	}
	for _, s := range b.Secrets {
		i := slices.IndexFunc(now.Secrets, func(o document.BackupSecret) bool { return o.Name == s.Name })
		note("secret", s.Name, i >= 0, i >= 0 && now.Secrets[i].Value == s.Value)
	}
	for _, u := range b.Users {
		if !slices.ContainsFunc(now.Users, func(o document.BackupUser) bool { return o.Name == u.Name }) {
			lines = append(lines, fmt.Sprintf("+ user %q: %s, with the password and %s of the backup", u.Name, u.Role, term.Count(len(u.Tokens), "token")))
		}
	}
	return lines
}

// scryptWork is what a guess of the passphrase costs, as a power of two: about a second, and 256 MiB.
const scryptWork = 18

// SealBackup encrypts a backup.
func SealBackup(b *document.Backup, passphrase string, work int) ([]byte, error) {
	to, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		return nil, fmt.Errorf("encrypt the backup: %w", err)
	}
	to.SetWorkFactor(work)
	return backup.Seal(b, to)
}

// keyOf is what opens a backup: a passphrase, or the key beside one that a node has made before an upgrade.
func (c *Commands) keyOf(ctx context.Context, path string, sealed []byte, passphraseFile string) (age.Identity, error) {
	key, err := backup.KeyBeside(path, sealed)
	if err != nil {
		return nil, advice.Errorf("a backup that a node made automatically needs the file \"key\" of its directory: copy both", "open %s: %v", path, err)
	}
	if key != nil {
		return key, nil
	}
	passphrase, err := c.passphrase(ctx, passphraseFile, false)
	if err != nil {
		return nil, err
	}
	with, err := age.NewScryptIdentity(passphrase)
	if err != nil {
		return nil, advice.Errorf("", "open %s: %v", path, err)
	}
	if passphraseFile == "" {
		return with, nil
	}
	// Former versions took the bytes of the file, a byte-order mark included.
	text, err := session.ReadImported(passphraseFile)
	if err != nil {
		return nil, advice.Explain(fmt.Errorf("read the passphrase: %w", err))
	}
	if cause := plaintext.CheckMark(text); cause != nil {
		// Some versions have sealed backups with the bytes of such a file, and others with its text.
		if _, err := age.Decrypt(bytes.NewReader(sealed), with); errors.As(err, new(*age.NoIdentityMatchError)) {
			return nil, advice.Errorf("", "open %s: the passphrase in %s %v", path, passphraseFile, cause)
		}
	}
	raw, _, _ := strings.Cut(string(text), "\n")
	if raw = strings.TrimRight(raw, "\r"); raw == passphrase {
		return with, nil
	}
	former, err := age.NewScryptIdentity(raw)
	if err != nil {
		return nil, advice.Errorf("", "open %s: %v", path, err)
	}
	return session.AnyOf{with, former}, nil
}

// openBackup decrypts what backup.Seal made. A file that was cut short or changed is refused whole.
func openBackup(name string, sealed []byte, with age.Identity) (*document.Backup, error) {
	r, err := age.Decrypt(bytes.NewReader(sealed), with)
	var wrong *age.NoIdentityMatchError
	switch {
	case errors.As(err, &wrong):
		return nil, advice.Errorf("", "wrong passphrase or key for %s", name)
	case err != nil:
		return nil, advice.Errorf("`skein backup FILE` writes a backup", "%s is not a backup of skein, or is damaged", name)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		return nil, advice.Errorf("use another copy of it", "%s is damaged or incomplete: %v", name, err)
	}
	var head struct {
		Format  int    `json:"format"`
		Version string `json:"version"`
	}
	if err := json.Unmarshal(text, &head); err != nil || head.Format < 1 {
		return nil, advice.Errorf("`skein backup FILE` writes a backup", "%s is not a backup of skein", name)
	}
	if head.Format > document.BackupFormat {
		return nil, advice.Errorf("use that version, or a later one", "%s was made by skein %s, and this version cannot read its format", name, term.Clean(head.Version))
	}
	var b document.Backup
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&b); err != nil {
		return nil, advice.Errorf("use the version that made it, skein "+term.Clean(head.Version), "%s: %v", name, err)
	}
	return &b, nil
}

func (c *Commands) readBackup(path string) (name string, sealed []byte, err error) {
	name, in := "stdin", c.In
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return path, nil, advice.Explain(fmt.Errorf("read the backup: %w", err))
		}
		defer f.Close()
		name, in = path, f
	}
	// A device or a pipe has no size that could be checked first.
	if sealed, err = io.ReadAll(io.LimitReader(in, maxBackup+1)); err == nil && len(sealed) > maxBackup {
		err = fmt.Errorf("%s is larger than %d MiB", name, maxBackup>>20)
	}
	if err != nil {
		return name, nil, advice.Explain(fmt.Errorf("read the backup: %w", err))
	}
	return name, sealed, nil
}

// passphrase reads one from a file, or asks for it: twice when it is new.
func (c *Commands) passphrase(ctx context.Context, file string, isNew bool) (string, error) {
	var p string
	if file != "" {
		text, err := session.ReadImported(file)
		if err != nil {
			return "", advice.Explain(fmt.Errorf("read the passphrase: %w", err))
		}
		if err := plaintext.CheckMark(text); err != nil && isNew {
			return "", advice.Errorf("", "the passphrase in %s %v", file, err)
		}
		p = session.FirstLine(text)
	} else if p = c.TypedPassphrase; p == "" {
		var err error
		if p, err = c.AskSecret("passphrase: "); err != nil {
			return "", err
		}
		c.TypedPassphrase = p
		if isNew {
			again, err := c.AskSecret("repeat: ")
			if err != nil {
				return "", err
			}
			if again != p {
				return "", advice.Errorf("", "the two passphrases differ; nothing was written")
			}
		}
	}
	if isNew && strings.TrimSpace(p) != p {
		return "", advice.Errorf("remove it: it is invisible when the passphrase is typed", "the passphrase begins or ends with a space")
	}
	if isNew && len([]rune(p)) < minPassphrase {
		return "", advice.Errorf("use for example four unrelated words", "a passphrase needs %d characters", minPassphrase)
	}
	if p == "" {
		return "", advice.Errorf("", "the passphrase is empty")
	}
	return p, ctx.Err()
}
