package engine_test

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/coding/codingtest"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// enoughToStore is a number of requests after which a body has been stored and used, even if a new
// period of counting has begun between them.
const enoughToStore = 20

// fetchScript returns the plain body. It asks for gzip, unless the fields name another coding.
func fetchScript(t *testing.T, r *kit.Rig, c *http.Client, method, path string, fields ...string) []byte {
	t.Helper()
	q := kit.Request(t, method, "http://"+r.Addr+path, nil)
	q.Header.Set("Accept-Encoding", "gzip")
	for pair := range slices.Chunk(fields, 2) {
		q.Header.Set(pair[0], pair[1])
	}
	p, err := c.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	return plainBody(t, p)
}

func plainBody(t *testing.T, p *http.Response) []byte {
	t.Helper()
	defer p.Body.Close()
	plain, err := codingtest.NewReader(p.Header.Get("Content-Encoding"), p.Body)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(plain)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

func TestWhichResponsesAreCompressedOnce(t *testing.T) {
	const html, public = "Content-Type: text/html", "Cache-Control: public"
	server := kit.ServeHTTP(t, new(scriptServer).serve)
	for _, c := range []struct {
		method, fields, front string
		stored                bool
	}{
		{"GET", "", "", true},
		{"GET", "Vary: Accept-Language", "", true},
		{"GET", html + "|" + public, "", true},
		{"GET", html, "cache {}", true},
		{"GET", html, `response_headers { set = { Cache-Control = "public" } }`, true},
		{"GET", html, "", false},
		{"GET", "Content-Type: application/json", "", false},
		{"POST", "", "", false},
		{"GET", "Status: 404", "", false},
		{"GET", "Cache-Control: private", "", false},
		{"GET", `Cache-Control: max-age=5, Private="X-User"`, "", false},
		{"GET", public + ", no-store", "", false},
		{"GET", public + "|Set-Cookie: a=b", "", false},
		{"GET", "Vary: Accept, Cookie", "", false},
		{"GET", "Vary: Authorization", "", false},
		{"GET", "Vary: *", "", false},
		{"GET", public, `response_headers { set = { Cache-Control = "private" } }`, false},
		{"GET", "", `response_headers { add = { Set-Cookie = "id=${request_id}" } }`, false},
	} {
		t.Run(c.method+" "+c.fields+c.front, func(t *testing.T) {
			r := kit.Start(t, engine.Options{}, func(port int) string {
				return kit.Compressing(port, c.front+"\n", "", server)
			})
			client := kit.PlainClient(t)
			for range enoughToStore {
				got := fetchScript(t, r, client, c.method, "/2000", "X-Fields", c.fields)
				if !bytes.Equal(got, script(2000, never)) {
					t.Fatalf("got %q", got)
				}
			}
			if st := r.Engine.Stats().Compression; st.Reused > 0 != c.stored || st.Used > 0 != c.stored {
				t.Errorf("got %+v, want a stored body: %v", st, c.stored)
			}
		})
	}
}

func TestAFileThatChangesWithTheSameSizeAndTimeIsCompressedAnew(t *testing.T) {
	const size = 100_000
	root := kit.Www(t, "")
	r := kit.Start(t, engine.Options{}, func(port int) string {
		return kit.FilesFrontend(port, root, "compression = [\"zstd\", \"br\", \"gzip\"]\n")
	})
	c := kit.PlainClient(t)
	for i, coding := range []string{"gzip", "zstd", "br"} {
		for _, flip := range []int{never, size - 1, i} {
			want, reused := script(size, flip), r.Engine.Stats().Compression.Reused
			kit.Put(t, root, "a.txt", want)
			if err := os.Chtimes(filepath.Join(root, "a.txt"), time.Unix(1e9, 0), time.Unix(1e9, 0)); err != nil {
				t.Fatal(err)
			}
			kit.WaitFor(t, "a use of the stored body", func() bool {
				if !bytes.Equal(fetchScript(t, r, c, "GET", "/a.txt", "Accept-Encoding", coding), want) {
					t.Fatalf("in %s, the file with another byte at %d is wrong", coding, flip)
				}
				return r.Engine.Stats().Compression.Reused > reused
			})
			if got := fetchScript(t, r, c, "GET", "/a.txt", "Range", "bytes=10-19"); !bytes.Equal(got, want[10:20]) {
				t.Fatalf("a range is %q", got)
			}
		}
	}
}

// The body is the largest that is stored, and only the end of the connection ends it.
func TestAClientOfHTTP10GetsALargeStoredBody(t *testing.T) {
	noise := make([]byte, 2<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // It never fails.
	want, root := hex.AppendEncode(nil, noise), kit.Www(t, "")
	kit.Put(t, root, "a.txt", want)
	r := kit.Start(t, engine.Options{}, func(port int) string {
		return kit.FilesFrontend(port, root, "compression = [\"gzip\"]\ncache {}\n")
	})
	kit.WaitFor(t, "a use of the stored body", func() bool {
		c, err := net.Dial("tcp", r.Addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(kit.ClientTimeout()))
		fmt.Fprint(c, "GET /a.txt HTTP/1.0\r\nAccept-Encoding: gzip\r\n\r\n")
		p, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := plainBody(t, p); !bytes.Equal(got, want) {
			t.Fatalf("got %d other bytes", len(got))
		}
		return r.Engine.Stats().Compression.Reused > 0
	})
}

// The server never pauses, but sends single bytes until the client has received one.
func TestAStoredBodyIsNotHeldBackWhileItsServerTrickles(t *testing.T) {
	const size = 4 << 20
	var received atomic.Bool
	body, trickled := bytes.Repeat(script(1<<10, never), size>>10), make(chan int, 1)
	server := kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Content-Type", "text/css")
		w.Header().Set("Content-Length", strconv.Itoa(size))
		at := 0
		if q.URL.RawQuery != "" {
			for ; at < size && !received.Load(); at++ {
				_, _ = w.Write(body[at : at+1])
				w.(http.Flusher).Flush()
			}
			trickled <- at
		}
		_, _ = w.Write(body[at:])
	})
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.Compressing(port, "", "", server) })
	c := kit.PlainClient(t)
	for range enoughToStore {
		fetchScript(t, r, c, "GET", "/")
	}
	q := kit.Request(t, "GET", "http://"+r.Addr+"/?slowly", nil)
	q.Header.Set("Accept-Encoding", "gzip")
	p, err := c.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Body.Close()
	buffered := bufio.NewReader(p.Body)
	_, err = buffered.Peek(1)
	received.Store(true)
	p.Body = io.NopCloser(buffered)
	if err != nil || <-trickled == size || !bytes.Equal(plainBody(t, p), body) {
		t.Errorf("the body was held back, or is wrong: %v", err)
	}
}

func TestStoredBodiesLastUntilNoSiteCompresses(t *testing.T) {
	server := kit.ServeHTTP(t, new(scriptServer).serve)
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.Compressing(port, "", "", server) })
	c := kit.PlainClient(t)
	for range enoughToStore {
		fetchScript(t, r, c, "GET", "/2000")
	}
	compressing := kit.Compressing(r.Port(), "", "", server)
	for _, text := range []string{compressing, compressionLine.ReplaceAllString(compressing, "")} {
		if err := r.Engine.Apply(kit.Parse(t, text)); err != nil {
			t.Fatal(err)
		}
		if used := r.Engine.Stats().Compression.Used; used > 0 != (text == compressing) {
			t.Errorf("%d bytes are stored with\n%s", used, text)
		}
	}
}

var compressionLine = regexp.MustCompile(`compression\s*=.*`)
