package engine_test

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine"
)

// www is a directory that everybody may look into, in dir or where tests have theirs.
func www(t *testing.T, dir string) string {
	t.Helper()
	root, err := os.MkdirTemp(dir, "skein-files-")
	if err != nil {
		t.Skipf("no directory for the files: %v", err)
	}
	t.Cleanup(func() { os.RemoveAll(root) })
	if err := os.Chmod(root, 0o755); err != nil {
		t.Fatal(err)
	}
	return root
}

func put(t *testing.T, root, name string, text []byte) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(root, name), text, 0o644); err != nil {
		t.Fatal(err)
	}
}

func filesFrontend(port int, root, more string) string {
	return fmt.Sprintf("frontend \"f\" {\n bind = [\"127.0.0.1\"]\n http = %d\n backend = \"b\"\n%s}\nbackend \"b\" {\n files { root = %q }\n}\n", port, more, root)
}

// What is in memory goes from file to socket; what is not, through goroutines; and TLS and HTTP/2 get copies. All get the same bytes, whoever is slow. Files
// of tmpfs are never read without waiting: the kernel does not offer it there.
func TestFilesArriveWhole(t *testing.T) {
	t.Parallel()
	body := make([]byte, 3<<20+17)
	rand.NewChaCha8([32]byte{1}).Read(body)
	for _, dir := range []string{"", "/dev/shm"} {
		root := www(t, dir)
		for n, name := range map[int]string{0: "0", 1: "1", 70_000: "70000", len(body): "all"} {
			put(t, root, name, body[:n])
		}
		r := start(t, engine.Options{}, func(port int) string { return filesFrontend(port, root, "") })
		s := startTLS(t, engine.Options{}, "https", "", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1})
		c := parse(t, strings.Replace(frontendTLS("https", s.port(), ""), "backend \"b\" {", fmt.Sprintf("backend \"b\" {\n files { root = %q }", root), 1))
		if err := s.e.Apply(c); err != nil {
			t.Fatal(err)
		}
		one := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
		t.Cleanup(one.CloseIdleConnections)
		for how, ask := range map[string]struct {
			*http.Client
			url string
		}{
			"HTTP/1.1": {&http.Client{Transport: one}, "http://" + r.addr}, "HTTP/2": {r.http2Client(false), "http://" + r.addr},
			"HTTPS": {&http.Client{Transport: one}, "https://" + s.addr}, "HTTP/2 in TLS": {s.http2Client(true), "https://" + s.addr},
		} {
			for range 2 { // the first time some of it may not be known yet
				for n, name := range map[int]string{0: "0", 1: "1", 70_000: "70000", len(body): "all"} {
					resp, err := ask.Get(ask.url + "/" + name)
					if err != nil {
						t.Fatalf("%s, %s: %v", how, name, err)
					}
					var got bytes.Buffer
					if _, err = io.CopyN(&got, resp.Body, int64(min(n, 1<<20))); err == nil && n == len(body) {
						time.Sleep(5 * time.Millisecond) // everything between us fills up
					}
					_, err2 := io.Copy(&got, resp.Body)
					resp.Body.Close()
					if err != nil || err2 != nil || resp.ContentLength != int64(n) || !bytes.Equal(got.Bytes(), body[:n]) {
						t.Errorf("%s, %s: %d bytes of %d, %v, %v", how, name, got.Len(), n, err, err2)
					}
				}
			}
		}
		waitFor(t, "the files to be closed", func() bool { return r.e.Stats().Loops[0].Servers == 0 })
	}
}

// Everything that is there for answers of servers is there for files: headers, pages, limits, the statistics of the backend.
func TestFilesAreAnsweredLikeABackend(t *testing.T) {
	t.Parallel()
	root := www(t, "")
	put(t, root, "a.txt", []byte("a"))
	r := start(t, engine.Options{}, func(port int) string {
		return filesFrontend(port, root, ` response_headers { set = { Cache-Control = "max-age=60" } }
 page {
  status  = 404
  body    = "nothing at ${path}"
  servers = true
 }
 route "app" {
  path    = "/app/*"
  backend = "b"
  rewrite { strip = "/app" }
 }
`)
	})
	if err := os.Mkdir(filepath.Join(root, "docs"), 0o755); err != nil {
		t.Fatal(err)
	}
	client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	defer client.CloseIdleConnections()
	for _, tc := range [][3]string{
		{"GET", "/a.txt", "200 max-age=60 a"}, {"GET", "/app/a.txt", "200 max-age=60 a"}, {"GET", "/b.txt", "404 max-age=60 nothing at /b.txt"},
		{"GET", "/app/docs", "301 /app/docs/ max-age=60 "}, {"POST", "/a.txt", "405 max-age=60 405 Method Not Allowed: files support only GET and HEAD\n"},
	} {
		q := request(t, tc[0], "http://"+r.addr+tc[1], strings.NewReader(strings.Repeat("x", 100_000)))
		resp, err := client.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		b, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		got := strings.Join(strings.Fields(fmt.Sprint(resp.StatusCode, " ", resp.Header.Get("Location"), " ", resp.Header.Get("Cache-Control"))), " ") + " " + string(b)
		if got != tc[2] {
			t.Errorf("%s %s: got %q, want %q", tc[0], tc[1], got, tc[2])
		}
	}
	if s := r.e.Stats().Backends[0]; s.Servers[0].Name != "files" || s.Servers[0].Requests != 5 || s.Servers[0].Status[2] != 2 || s.Servers[0].Status[4] != 2 {
		t.Errorf("the backend's statistics: %+v", s.Servers[0])
	}
	os.RemoveAll(root)
	resp, err := client.Get("http://" + r.addr + "/a.txt")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != 503 {
		t.Errorf("without the directory: %s", resp.Status)
	}
}

// The rest of a file that was changed while a client took its beginning is not sent: the client must see that it has not got it all.
func TestAFileThatShrinksCutsItsAnswerOff(t *testing.T) {
	t.Parallel()
	const size = 64 << 20
	root := www(t, "")
	path := filepath.Join(root, "big")
	put(t, root, "big", nil)
	for _, encrypted := range []bool{false, true} {
		if err := os.Truncate(path, size); err != nil {
			t.Fatal(err)
		}
		r := start(t, engine.Options{}, func(port int) string { return filesFrontend(port, root, "") })
		client := &http.Client{Transport: &http.Transport{}}
		if encrypted { // or rather, what is copied
			client = r.http2Client(false)
		}
		resp, err := client.Get("http://" + r.addr + "/big")
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(path, 1000); err != nil {
			t.Fatal(err)
		}
		if n, err := io.Copy(io.Discard, resp.Body); err == nil || n >= size {
			t.Errorf("HTTP/%d: got %d bytes, %v", resp.ProtoMajor, n, err)
		}
		resp.Body.Close()
		client.CloseIdleConnections()
	}
}

// A disk that does not answer keeps nobody waiting but those who want something from it. A file whose reading blocks is played by a lease that is not
// given back: to open the file waits for it.
func TestADiskThatHangsHoldsUpNobodyElse(t *testing.T) {
	t.Parallel()
	root := www(t, "")
	put(t, root, "quick", []byte("quick"))
	put(t, root, "stuck", []byte("stuck"))
	fd, err := unix.Open(filepath.Join(root, "stuck"), unix.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		t.Skipf("no leases here: %v", err)
	}
	r := start(t, engine.Options{}, func(port int) string { return filesFrontend(port, root, "") })
	stuck := make(chan error, 1)
	go func() {
		resp, err := http.Get("http://" + r.addr + "/stuck")
		if err == nil {
			resp.Body.Close()
		}
		stuck <- err
	}()
	for range 50 {
		resp, err := http.Get("http://" + r.addr + "/quick")
		if err != nil {
			t.Fatal(err)
		}
		if b, _ := io.ReadAll(resp.Body); string(b) != "quick" {
			t.Fatalf("%q", b)
		}
		resp.Body.Close()
	}
	select {
	case err := <-stuck:
		t.Fatalf("the disk did not hang: %v", err)
	default:
	}
	unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_UNLCK)
	if err := <-stuck; err != nil {
		t.Error(err)
	}
}

func TestServingFilesAllocatesNothing(t *testing.T) {
	root := www(t, "")
	put(t, root, "a.txt", []byte("ok"))
	r := start(t, engine.Options{}, func(port int) string { return filesFrontend(port, root, "") })
	c := r.dial()
	const times = 2000
	n := allocations(t, c, times, []byte("GET /a.txt HTTP/1.1\r\nHost: x\r\n\r\n"), []byte("GET /a.txt HTTP/1.1\r\nHost: x\r\nIf-None-Match: \"x\"\r\n\r\n"))
	if n > times/20 {
		t.Errorf("%d requests made %d allocations", times, n)
	}
}

// Pages stand in the place of what is wrong with files, as with all that skein answers by itself.
func TestErrorsOfFilesHaveTheOperatorsPages(t *testing.T) {
	t.Parallel()
	root := www(t, "")
	r := start(t, engine.Options{}, func(port int) string {
		return filesFrontend(port, root, " page {\n status = 404\n body = \"nothing at ${path}\"\n}\n")
	})
	resp, err := http.Get("http://" + r.addr + "/none")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if b, err := io.ReadAll(resp.Body); resp.StatusCode != 404 || string(b) != "nothing at /none" {
		t.Errorf("%d %q, %v", resp.StatusCode, b, err)
	}
}
