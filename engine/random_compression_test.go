package engine_test

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/coding/codingtest"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// never is the place in a body of what does not happen.
const never = -1

var scriptText = sync.OnceValue(func() (b []byte) {
	for random := rand.New(rand.NewPCG(1, 1)); len(b) < 300_000; {
		word := uint64(random.N(1 + random.N(3000)))
		b = append(strconv.AppendUint(b, word*word*word*7919, 36), "(.,;"[random.N(4)])
	}
	return b
})

// script returns the body of that size, with another byte at flip.
func script(size, flip int) []byte {
	b := slices.Clone(scriptText()[:size])
	if flip != never {
		b[flip] = '!'
	}
	return b
}

// scriptVisit is what the server does with one request. Places are offsets in the body.
type scriptVisit struct {
	flip, pause, fail int
	step              int           // bytes that are written at once
	resume            chan struct{} // It ends the pause.
}

// scriptServer gives all versions of a script one path, one length and one ETag. The path is the
// length, X-Visit names a visit, and X-Fields has fields for the response, divided by "|".
type scriptServer struct {
	visits sync.Map
	serial atomic.Int64
}

func (s *scriptServer) serve(w http.ResponseWriter, q *http.Request) {
	size, _ := strconv.Atoi(q.URL.Path[1:])
	v := scriptVisit{flip: never, pause: never, fail: never, step: size}
	if named, ok := s.visits.Load(q.Header.Get("X-Visit")); ok {
		v = named.(scriptVisit)
	}
	h := w.Header()
	h.Set("Content-Type", "text/javascript")
	h.Set("Content-Length", strconv.Itoa(size))
	h.Set("ETag", `"1"`)
	h.Set("Cache-Control", "max-age=600")
	for field := range strings.SplitSeq(q.Header.Get("X-Fields"), "|") {
		if name, value, ok := strings.Cut(field, ": "); ok {
			h.Set(name, value)
		}
	}
	if q.ProtoMajor == 2 {
		// An announced trailer would take the length away, and with it the store.
		h.Set("X-Trails", q.Header.Get("X-Visit"))
		h.Set(http.TrailerPrefix+"X-Size", strconv.Itoa(size))
	}
	if status, err := strconv.Atoi(h.Get("Status")); err == nil {
		w.WriteHeader(status)
	}
	for at, body := 0, script(size, v.flip); at < size; {
		if at == v.pause {
			<-v.resume
		}
		if at == v.fail {
			panic(http.ErrAbortHandler)
		}
		end := min(at+v.step, size)
		for _, event := range []int{v.pause, v.fail} {
			if event > at {
				end = min(end, event)
			}
		}
		_, _ = w.Write(body[at:end]) // The client may have left.
		w.(http.Flusher).Flush()
		at = end
	}
}

// Whatever is stored, each client decompresses what its own server has sent, or gets an error after
// a part of that. A server that pauses waits until its client has the bytes so far, so nothing may
// be held back for good.
func TestRandomBodiesThatAreCompressedOnce(t *testing.T) {
	eachSeed(t, 6, func(t *testing.T, seed uint64) {
		random, server := rand.New(rand.NewPCG(seed, 0)), new(scriptServer)
		r := startCompressing(t, seed, server)
		sizes := []int{1024 + random.N(4000), 16<<10 + random.N(3) - 1, 70_000 + random.N(200_000)}
		codings := []string{"gzip", "zstd", "br"}
		clients := append(kit.EveryVersion(t, r), slowClient(t))
		calm := func(size int, coding string) {
			server.visit(t, r, clients[0], size, coding, scriptVisit{never, never, never, size, nil}, false)
		}
		for _, size := range sizes {
			for _, coding := range codings {
				for range enoughToStore / 2 {
					calm(size, coding)
				}
			}
		}
		before := r.Engine.Stats().Compression
		if seed%3 == 2 { // From now on the store is full, and new bodies evict others.
			r.Engine.BoundCompressed(before.Used * 2 / 3)
		}
		var all sync.WaitGroup
		for i, c := range slices.Repeat(clients, 2) {
			random := rand.New(rand.NewPCG(seed, uint64(i+1)))
			all.Go(func() {
				for range *randomVisits {
					size := sizes[random.N(len(sizes))]
					server.visit(t, r, c, size, codings[random.N(3)], drawVisit(random, size), random.N(15) == 0)
				}
			})
		}
		all.Wait()
		reused := r.Engine.Stats().Compression.Reused - before.Reused
		t.Logf("%d bodies came from the store", reused)
		if reused == 0 {
			t.Error("the store was not used")
		}
		kit.WaitFor(t, "all loans of the store to end", func() bool {
			r.Engine.BoundCompressed(0)
			return r.BackendIdle() && r.Engine.Stats().Compression.Used == 0
		})
		r.End()
		if err := r.Engine.CheckBuffers(); err != nil {
			t.Error(err)
		}
	})
}

// startCompressing starts an engine with the filters that the seed chooses. Any six seeds in a row
// have each of them.
func startCompressing(t *testing.T, seed uint64, s *scriptServer) *kit.Rig {
	front, back := "http3 = true\ncompression = [\"zstd\", \"br\", \"gzip\"]\n", "backend \"b\" {\n"
	server := kit.ServeHTTP(t, s.serve)
	if seed%2 == 0 {
		_, server = kit.ServeHTTP2(t, s.serve)
		back += "http2 = true\n"
	}
	if seed%3 == 0 {
		front += "cache {}\n"
	}
	if seed%5 < 2 {
		back += "buffer_responses = true\n"
	}
	if seed%4 == 1 {
		front += "bandwidth { response = \"4MB/s\" }\n"
	}
	r := kit.StartTLS(t, engine.Options{Loops: 1 + int(seed/2%3)}, "https", "", server)
	text := strings.Replace(kit.FrontendTLS("https", r.Port(), front, server), "backend \"b\" {", back, 1)
	if err := r.Engine.Apply(kit.Parse(t, text)); err != nil {
		t.Fatal(err)
	}
	r.Engine.SpoilReleasedBuffers()
	if seed%7 < 3 {
		r.Engine.ShrinkBounds()
	}
	return r
}

// slowClient speaks HTTP/2 with a window so small that nearly every body has to wait for it.
func slowClient(t *testing.T) *http.Client {
	transport := &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true,
		DisableCompression: true, HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 5000},
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

func drawVisit(random *rand.Rand, size int) scriptVisit {
	seldom := func(oneIn int) int {
		if random.N(oneIn) > 0 {
			return never
		}
		return []int{1, size - 1, 1 + random.N(size-1), 1 + random.N(size-1)}[random.N(4)]
	}
	step := []int{size, 1 + size/2, 1 + size/7, 4096}[random.N(4)]
	return scriptVisit{flip: seldom(16), pause: seldom(8), fail: seldom(20), step: step}
}

// visit asks for a script, and judges the response. A client that leaves reads only its head.
func (s *scriptServer) visit(t *testing.T, r *kit.Rig, c *http.Client, size int, coding string, v scriptVisit, leaves bool) {
	name := strconv.FormatInt(s.serial.Add(1), 10)
	v.resume = make(chan struct{})
	resume := sync.OnceFunc(func() { close(v.resume) })
	defer resume()
	s.visits.Store(name, v)
	// The query keeps the versions apart in the cache, but not in the store of compressed bodies.
	q := kit.Request(t, "GET", fmt.Sprintf("https://%s/%d?%d,%d,%d", r.Addr, size, v.flip, v.fail, v.pause), nil)
	q.Header.Set("Accept-Encoding", coding)
	q.Header.Set("X-Visit", name)
	p, err := (&http.Client{Transport: c.Transport, Timeout: kit.ClientTimeout()}).Do(q)
	if err != nil {
		if v.fail == never {
			t.Errorf("%d bytes in %s, %+v: %v", size, coding, v, err)
		}
		return
	}
	defer p.Body.Close()
	if leaves || v.fail != never && p.StatusCode != http.StatusOK {
		return
	}
	var got bytes.Buffer
	plain, err := codingtest.NewReader(p.Header.Get("Content-Encoding"), p.Body)
	if err == nil && v.pause != never {
		_, err = io.CopyN(&got, plain, int64(v.pause))
	}
	resume()
	if err == nil {
		_, err = got.ReadFrom(plain)
	}
	isPart := bytes.HasPrefix(script(size, v.flip), got.Bytes())
	isWhole := err == nil && got.Len() == size
	if !isPart || v.fail == never && !isWhole || v.fail != never && err == nil {
		t.Errorf("%s in %s, %+v: got %d of %d bytes, equal so far: %v, error: %v",
			p.Proto, coding, v, got.Len(), size, isPart, err)
	}
	// The cache keeps no trailers, and HTTP/1.1 has none after a length.
	if isWhole && p.Header.Get("X-Trails") == name && p.ContentLength < 0 {
		_, _ = io.Copy(io.Discard, p.Body) // A decoder may stop before the end of the stream.
		if got := p.Trailer.Get("X-Size"); got != strconv.Itoa(size) {
			t.Errorf("%s in %s, %+v: the trailer is %q", p.Proto, coding, v, got)
		}
	}
}
