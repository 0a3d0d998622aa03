package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/admin/backup"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

func TestBackupsAreVerifiedAndListedWithoutACluster(t *testing.T) {
	enterFiles(t)
	text, err := os.ReadFile("https.hcl")
	if err != nil {
		t.Fatal(err)
	}
	chain, _ := os.ReadFile("shop.pem")
	key, _ := os.ReadFile("shop.key")
	with := func(key []byte) []document.BackupCertificate {
		return []document.BackupCertificate{{Name: "shop", Pairs: []document.BackupPair{{Algorithm: "ecdsa", Chain: string(chain), Key: string(key)}}}}
	}
	w := &world{t: t}
	for i, c := range []struct {
		certificates []document.BackupCertificate
		want         string
	}{
		{with(key), "is complete: revision 3, 1 certificate"},
		{nil, `cannot be restored: there is no certificate "shop"`},
		{with(chain), `cannot be restored: certificate "shop"`},
	} {
		b := &document.Backup{Format: 1, At: time.Unix(int64(i), 0), Revision: document.Revision{Number: 3}, Text: string(text), Imported: c.certificates}
		path, err := backup.Keep("backups", b)
		if err != nil {
			t.Fatal(err)
		}
		if got := w.run("skein backup verify " + path); !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
	if got := w.run("skein backup verify /dev/zero"); !strings.Contains(got, "larger than 64 MiB") {
		t.Errorf("an endless file: %s", got)
	}
	if err := os.WriteFile("backups/cut.age", []byte("age-encryption.org/v1\n-> X25519 "), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := w.run("skein backup list backups"); strings.Count(got, " shop ") != 2 || !strings.Contains(got, "unreadable") || !strings.HasSuffix(got, "exit 2\n") {
		t.Errorf("got\n%s", got)
	}
}

func TestANodeThatWasNeverUpgradedListsNoBackups(t *testing.T) {
	dir := t.TempDir()
	for data, want := range map[string]bool{dir: true, filepath.Join(dir, "mistyped"): false} {
		var out bytes.Buffer
		c := &session.Session{Terminal: term.Terminal{Out: &out, ErrOut: &out, Env: func(string) string { return "" }}}
		code := run(t.Context(), c, []string{"backup", "list", "--data-dir", data})
		if (code == 0) != want || strings.Contains(out.String(), "there are no backups") != want {
			t.Errorf("%s: exit code %d, %q", data, code, &out)
		}
	}
}

func TestTheEnvironmentNamesTheAgentUnlessAFlagDoes(t *testing.T) {
	enterFiles(t)
	synctest.Test(t, func(t *testing.T) {
		for line, want := range map[string]string{
			"status":                    "error: there is no token in SKEIN_TOKEN",
			"status --socket none.sock": "no agent on none.sock",
			"check edge.hcl":            "edge.hcl is valid",
		} {
			var out bytes.Buffer
			env := map[string]string{"SKEIN_ADDRESS": "https://127.0.0.1:7943", "SKEIN_TOKEN": "wrong"}
			c := &session.Session{Terminal: term.Terminal{Out: &out, ErrOut: &out, Env: func(name string) string { return env[name] }}}
			if run(t.Context(), c, strings.Fields(line)); !strings.Contains(out.String(), want) {
				t.Errorf("%s: got %q, want %q", line, &out, want)
			}
		}
	})
}
