package nodefile

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestAHostFindsItselfInTheMembers(t *testing.T) {
	a, b := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	for _, c := range []struct {
		host string
		have []netip.Addr
		want string
	}{
		{"lb2.example.com", []netip.Addr{b}, "lb2 192.0.2.2 <nil>"},
		{"localhost", []netip.Addr{a}, "host-192-0-2-1 192.0.2.1 <nil>"},
		{"lb1", nil, "none of the addresses"},
		{"lb1", []netip.Addr{a, b}, "several of the addresses"},
	} {
		n := &config.Node{Members: []netip.Addr{a, b}}
		err := complete(n, c.host, c.have)
		if got := fmt.Sprintln(n.Name, n.Advertise, err); !strings.Contains(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestASecretIsLongAndPrivate(t *testing.T) {
	long := strings.Repeat("k", minSecret)
	for _, c := range []struct {
		text string
		mode os.FileMode
		want string
	}{
		{"\uFEFF" + long + "\r\n", 0o640, `"` + long + `" <nil>`},
		{long[1:] + "\n", 0o600, "has 31 characters"},
		{strings.Repeat("k\x00", minSecret), 0o600, "UTF-16 without a byte-order mark"},
		{strings.Repeat("\x00k", minSecret), 0o600, "UTF-16 without a byte-order mark"},
		{"\xc3\x00k\x00" + long, 0o600, long + `" <nil>`}, // Random bytes may be zero.
		{long, 0o644, "open to all users"},
	} {
		path := filepath.Join(t.TempDir(), "secret")
		os.WriteFile(path, []byte(c.text), 0o600)
		os.Chmod(path, c.mode)
		r, err := Roster(&config.Node{SecretFile: path})
		if got := fmt.Sprintf("%q %v", r.Secret, err); !strings.Contains(got, c.want) || err != nil && r.Secret != nil {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestMistakesInTheWordsForFiles(t *testing.T) {
	const secret = "secret_file = \"/s\"\n"
	const one = secret + "members = [\"192.0.2.1\"]\n"
	for text, want := range map[string]string{
		one:                       "<nil>",
		`members = ["192.0.2.1"]`: `needs "secret_file"`,
		secret + `members = []`:   "empty",
		secret + `members = ["192.0.2.1", "fd00::1"]`:                    "both IPv4 and IPv6",
		one + `advertise = "192.0.2.2"`:                                  "lacks 192.0.2.2",
		one + `configuration = "edge.hcl"`:                               "not an absolute path",
		one + `certificate "a" { chain = "/c" }`:                         "has no key",
		one + `check "a" { http = "127.0.0.1/x" }`:                       "not a URL",
		one + `check "a" { tcp = "127.0.0.1" }`:                          "not an address with a port",
		one + "check \"a\" {\ntcp = \"[::1]:1\"\nhttp = \"http://a\"\n}": "more than one of",
		one + `secret "a" { file = "/s" }`:                               "must stay on the hosts",
	} {
		path := filepath.Join(t.TempDir(), "node.hcl")
		os.WriteFile(path, []byte(text), 0o600)
		if _, err := Read(path); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}
