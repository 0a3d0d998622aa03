package files

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

// Who asks for a directory sees what everybody may read, and nothing that is elsewhere; names stay names in the page.
func TestDirectoriesAreListedIfTheyShallBe(t *testing.T) {
	root := site(t)
	os.WriteFile(filepath.Join(root, "empty", "<b>&a\":c"), []byte("x"), 0o644)
	os.WriteFile(filepath.Join(root, "empty", "config.php"), []byte("password"), 0o644)
	os.WriteFile(filepath.Join(root, "empty", ".secret"), []byte("x"), 0o644)
	os.WriteFile(filepath.Join(root, "empty", "private"), []byte("x"), 0o600)
	os.Mkdir(filepath.Join(root, "empty", "z"), 0o755)
	os.Mkdir(filepath.Join(root, "closed"), 0o700)
	d := &config.Files{Root: root, Index: []string{"index.html"}, Autoindex: true}
	var a Answer
	got := ask(t, &a, d, "GET /empty/ HTTP/1.1", false)
	if !strings.HasPrefix(got, "200 text/html; charset=utf-8") {
		t.Fatal(got)
	}
	at := -1
	for _, want := range []string{`<a href="../">`, `<a href="./z/">z/</a>`, `<a href="./%3Cb%3E&amp;a%22:c">&lt;b&gt;&amp;a&#34;:c</a><td>1<td>`, `<a href="./x.txt">x.txt</a><td>0<td>2026-03-01 12:00`} {
		i := strings.Index(got, want)
		if i <= at {
			t.Errorf("%q is missing, or not in its place", want)
		}
		at = i
	}
	for _, hidden := range []string{"secret", "private", "config"} {
		if strings.Contains(got, hidden) {
			t.Errorf("%q is shown", hidden)
		}
	}
	for _, tc := range []struct{ request, want string }{
		{"GET / HTTP/1.1", "<p>start"},
		{"GET /empty HTTP/1.1", "301 /empty/"},
		{"HEAD /empty/ HTTP/1.1", "200 text/html"},
		{"GET /above/ HTTP/1.1", "404"},
		{"GET /closed/ HTTP/1.1", "403"},
		{"GET /.git/ HTTP/1.1", "404"},
	} {
		if got := ask(t, &a, d, tc.request, false); !strings.Contains(got, tc.want) {
			t.Errorf("%s: %q, want %q", tc.request, got, tc.want)
		}
	}
	if got := ask(t, &a, d, "GET /empty/ HTTP/1.1", true); got != ErrNeedsDisk.Error() {
		t.Errorf("a loop reads a directory: %q", got)
	}
	d.Index = nil
	if got := ask(t, &a, d, "GET / HTTP/1.1", false); !strings.Contains(got, "./manual/") || strings.Contains(got, "above") || strings.Contains(got, "./out") {
		t.Errorf("links are not followed within the directory alone: %s", got)
	}
	d.Autoindex = false
	if got := ask(t, &a, d, "GET /empty/ HTTP/1.1", false); !strings.HasPrefix(got, "404") {
		t.Errorf("a directory is listed that shall not be: %q", got)
	}
}

func TestAListedNameMayHaveABackslash(t *testing.T) {
	root := t.TempDir()
	err := errors.Join(os.Chmod(root, 0o755), os.Mkdir(root+"/d", 0o755), os.WriteFile(root+"/open", []byte("open"), 0o644),
		os.WriteFile(root+`/a\b`, []byte("one"), 0o644), os.WriteFile(root+`/d/x\..\..\open`, []byte("inside"), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	var a Answer
	for path, want := range map[string]string{
		"/": `href="./a%5Cb"`, "/a%5Cb": " one", "/a%5cb": " one",
		"/d/x%5C..%5C..%5Copen": " open", // Its route is that of /open.
	} {
		if got := ask(t, &a, &config.Files{Root: root, Autoindex: true}, "GET "+path+" HTTP/1.1", false); !strings.Contains(got, want) {
			t.Errorf("%s lacks %q: %q", path, want, got)
		}
	}
}

// Routes take /public%5Cx for /public/x. So it must get that file, as links made on Windows expect,
// and never a file beside the directory, which the route for /public/* does not cover.
func TestABackslashBehindADirectoryIsASlash(t *testing.T) {
	root := t.TempDir()
	err := errors.Join(os.Chmod(root, 0o755), os.Mkdir(root+"/public", 0o755), os.WriteFile(root+"/public/logo", []byte("logo"), 0o644),
		os.WriteFile(root+`/public\secret`, []byte("beside"), 0o644), os.WriteFile(root+`/public/a\b`, []byte("inside"), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	var a Answer
	for path, want := range map[string]string{"/public%5Clogo": " logo", "/public%5Csecret": noFile, "/public/a%5Cb": " inside"} {
		if got := ask(t, &a, &config.Files{Root: root}, "GET "+path+" HTTP/1.1", false); !strings.Contains(got, want) {
			t.Errorf("%s lacks %q: %q", path, want, got)
		}
	}
}

func TestAListingShowsWhatIsServed(t *testing.T) {
	root, data := t.TempDir(), t.TempDir()
	for _, err := range []error{
		os.Chmod(root, 0o755), os.Mkdir(root+"/lib.php", 0o755), os.WriteFile(root+"/php8", nil, 0o644), os.Mkdir(root+"/group", 0o750),
		os.MkdirAll(data+"/pub/v2", 0o755), os.Symlink(data+"/pub", root+"/pub"), os.Symlink(data+"/pub/v2", data+"/pub/latest"),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	d := &config.Files{Root: root, Autoindex: true, GroupReadable: true, Links: []string{data}}
	var a Answer
	for _, c := range [][2]string{{"/", ">php8<"}, {"/", ">lib.php/<"}, {"/lib.php", "301 /lib.php/"}, {"/group/", "200 "}, {"/pub/", ">latest/<"}} {
		if got := ask(t, &a, d, "GET "+c[0]+" HTTP/1.1", false); !strings.Contains(got, c[1]) {
			t.Errorf("%s lacks %q: %q", c[0], c[1], got)
		}
	}
	d.GroupReadable = false
	if got := ask(t, &a, d, "GET /group/ HTTP/1.1", false); got != ErrGroupOnly.Error() {
		t.Errorf("without group_readable: %q", got)
	}
}
