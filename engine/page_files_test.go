package engine

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine/plan"
)

func TestAPageIsTheSameHoweverItIsSaved(t *testing.T) {
	t.Parallel()
	const text = "HTTP/1.0 503 Service Unavailable\r\nContent-Type: text/plain\r\n\r\nZurück um 8"
	wide, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\uFEFF"+text)))
	if err != nil {
		t.Fatal(err)
	}
	for name, saved := range map[string][]byte{"plain": []byte(text), "with a byte-order mark": []byte("\uFEFF" + text), "UTF-16": wide} {
		path := filepath.Join(t.TempDir(), "503.http")
		if err := os.WriteFile(path, saved, 0o644); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, 0o644); err != nil { // whatever the umask is
			t.Fatal(err)
		}
		if got, err := pageFile(path); err != nil || got != (plan.File{Body: "Zurück um 8", ContentType: "text/plain"}) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

// An editor that saves a page as Unicode leaves its meta tag as it was. Browsers obey the byte-order
// mark, but skein removes that.
func TestAPagesByteOrderMarkOutranksItsMetaTag(t *testing.T) {
	t.Parallel()
	const text = `<meta charset="iso-8859-1">Zurück um 8`
	wide, err := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\uFEFF"+text)))
	if err != nil {
		t.Fatal(err)
	}
	for name, saved := range map[string][]byte{"UTF-8": []byte("\uFEFF" + text), "UTF-16": wide} {
		path := filepath.Join(t.TempDir(), "503.html")
		if err := errors.Join(os.WriteFile(path, saved, 0o644), os.Chmod(path, 0o644)); err != nil {
			t.Fatal(err)
		}
		want := plan.File{Body: text, ContentType: "text/html; charset=utf-8"}
		if got, err := pageFile(path); err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, want)
		}
	}
}

func TestAPageInUTF16WithoutAMarkIsRefused(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "503.html")
	if err := errors.Join(os.WriteFile(path, []byte("<\x00h\x001\x00>\x00"), 0o644), os.Chmod(path, 0o644)); err != nil {
		t.Fatal(err)
	}
	if _, err := pageFile(path); err == nil || !strings.Contains(err.Error(), "UTF-16 without a byte-order mark") {
		t.Errorf("got %v, want a refusal", err)
	}
}

// Opening a named pipe would wait for a writer, and every later configuration with it.
func TestAPipeIsRefusedAsAPage(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "503.html")
	if err := unix.Mkfifo(path, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := pageFile(path); err == nil || !strings.Contains(err.Error(), "is not a file") {
		t.Errorf("got %v, want a refusal", err)
	}
}
