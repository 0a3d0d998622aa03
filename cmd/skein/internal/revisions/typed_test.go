package revisions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/testkit/saved"
)

func TestAPassphraseIsWhatPeopleType(t *testing.T) {
	const phrase = "vier Wörter für später"
	b := document.Backup{Format: document.BackupFormat}
	c := New(&session.Session{})
	for how, text := range saved.Forms(phrase) {
		file := filepath.Join(t.TempDir(), "passphrase")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := c.passphrase(t.Context(), file, true); err != nil || got != phrase {
			t.Errorf("saved %s: %q, %v", how, got, err)
		}
		// What was sealed with the bytes of the file opens still.
		first, _, _ := strings.Cut(text, "\n")
		for _, with := range []string{phrase, strings.TrimRight(first, "\r")} {
			sealed, err := SealBackup(&b, with, 2)
			if err != nil {
				t.Fatal(err)
			}
			var key age.Identity
			if key, err = c.keyOf(t.Context(), filepath.Join(t.TempDir(), "shop.backup"), sealed, file); err == nil {
				_, err = openBackup("shop.backup", sealed, key)
			}
			if err != nil {
				t.Errorf("saved %s, sealed with %q: %v", how, with, err)
			}
		}
	}
	file := filepath.Join(t.TempDir(), "passphrase")
	if err := os.WriteFile(file, []byte(phrase+" \n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := c.passphrase(t.Context(), file, true); err == nil || !strings.Contains(err.Error(), "ends with a space") {
		t.Errorf("with a blank at its end: %v", err)
	}
}

func TestAPassphraseInUTF16WithoutAMarkOpensOnlyWhatItsBytesHaveSealed(t *testing.T) {
	const phrase, cause = "four unrelated words", "UTF-16 without a byte-order mark"
	wide := strings.Join(strings.Split(phrase, ""), "\x00") + "\x00"
	file := filepath.Join(t.TempDir(), "passphrase")
	if err := os.WriteFile(file, []byte(wide), 0o600); err != nil {
		t.Fatal(err)
	}
	c := New(&session.Session{})
	if _, err := c.passphrase(t.Context(), file, true); err == nil || !strings.Contains(err.Error(), cause) {
		t.Errorf("for a new backup: got %v, want a refusal", err)
	}
	open := func(sealedWith string) error {
		sealed, err := SealBackup(&document.Backup{Format: document.BackupFormat}, sealedWith, 2)
		if err != nil {
			t.Fatal(err)
		}
		key, err := c.keyOf(t.Context(), filepath.Join(t.TempDir(), "shop.backup"), sealed, file)
		if err == nil {
			_, err = openBackup("shop.backup", sealed, key)
		}
		return err
	}
	if err := open(wide); err != nil {
		t.Errorf("sealed with the bytes: %v", err)
	}
	if err := open(phrase); err == nil || !strings.Contains(err.Error(), cause) {
		t.Errorf("sealed with the text: got %v, want the cause", err)
	}
}

// A byte-order mark does not count for the size of a secret, and does not hide that one is too large.
func TestALargeSecretIsNotCut(t *testing.T) {
	for how, text := range saved.Forms(strings.Repeat("x", document.MaxSecret)) {
		if got, err := (New(&session.Session{Terminal: term.Terminal{In: strings.NewReader(text)}})).NewSecret("s"); err != nil || len(got) != document.MaxSecret {
			t.Errorf("the largest, saved %s: %d bytes, %v", how, len(got), err)
		}
	}
	for how, text := range saved.Forms(strings.Repeat("x", 3*document.MaxSecret)) {
		if got, err := (New(&session.Session{Terminal: term.Terminal{In: strings.NewReader(text)}})).NewSecret("s"); err == nil && len(got) <= document.MaxSecret {
			t.Errorf("too large, saved %s: it is cut to %d bytes, which the cluster takes", how, len(got))
		}
	}
}
