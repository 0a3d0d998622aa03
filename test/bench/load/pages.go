package load

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// PagePath begins the targets at which ServeMessages sends a Text in pieces.
const PagePath = "/page/"

// PageTarget returns the target of a Text of size bytes, with a pause between its pieces.
func PageTarget(size, pieces int, pause time.Duration) string {
	return fmt.Sprintf("%s%d/%d/%v", PagePath, size, pieces, pause)
}

var longestPage = sync.OnceValue(func() []byte { return Text(1 << 20) })

// servePage reads the request's body, and sends what its PageTarget asks for, without a length.
func servePage(w http.ResponseWriter, q *http.Request) {
	size, _ := strconv.Atoi(q.PathValue("size"))
	pieces, _ := strconv.Atoi(q.PathValue("pieces"))
	pause, err := time.ParseDuration(q.PathValue("pause"))
	if err == nil {
		_, err = io.Copy(io.Discard, q.Body)
	}
	if err != nil || pieces < 1 || size < pieces || size > len(longestPage()) {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "text/html")
	if q.Header.Get("Content-Type") == "application/grpc" {
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	}
	for piece := range slices.Chunk(longestPage()[:size], size/pieces) {
		if _, err := w.Write(piece); err != nil || http.NewResponseController(w).Flush() != nil {
			return
		}
		time.Sleep(pause)
	}
}

// runPages does a job with net/http's client of HTTP/2, which obeys flow control and costs more
// than the proxy. It takes the requests in turn, and compares the decoded body with Text.
func runPages(j Job) (Result, error) {
	conns := make([]*http.Transport, j.Conns)
	for i := range conns {
		conns[i] = &http.Transport{TLSClientConfig: tlsConfig(nil), ForceAttemptHTTP2: true, MaxConnsPerHost: 1, DisableCompression: true}
		defer conns[i].CloseIdleConnections()
	}
	var next atomic.Uint64
	upload := make([]byte, j.Upload)
	j.Conns *= j.Streams
	return (&shaker{Job: j}).run(func() (bool, error) {
		n := next.Add(1)
		conn := conns[n%uint64(len(conns))]
		if j.Together {
			return false, askTogether(conn, j)
		}
		return false, askPage(conn, j, j.Requests[n%uint64(len(j.Requests))], upload)
	})
}

func askTogether(t *http.Transport, j Job) error {
	errs := make([]error, len(j.Requests))
	var all sync.WaitGroup
	for i, head := range j.Requests {
		all.Go(func() { errs[i] = askPage(t, j, head, nil) })
	}
	all.Wait()
	return errors.Join(errs...)
}

func askPage(t *http.Transport, j Job, head, upload []byte) error {
	q, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(head)))
	if err != nil {
		return err
	}
	q.RequestURI, q.URL.Scheme, q.URL.Host, q.Body = "", "https", j.Addr, nil
	if len(upload) > 0 {
		q.Method, q.Body, q.ContentLength = http.MethodPost, io.NopCloser(bytes.NewReader(upload)), int64(len(upload))
	}
	ctx, cancel := context.WithTimeout(context.Background(), silence)
	defer cancel()
	p, err := t.RoundTrip(q.WithContext(ctx))
	if err != nil {
		return err
	}
	defer p.Body.Close()
	want, coded := longestPage()[:j.Want], j.Coded
	if j.Site {
		serial, _ := strconv.Atoi(p.Header.Get(serialField)) // A file has none.
		want, coded = siteContent(q.URL.Path, serial)
	}
	body, err := io.ReadAll(p.Body)
	if err == nil && coded {
		body, err = decoded(p.Header.Get("Content-Encoding"), body)
	}
	if err == nil && (p.ProtoMajor != 2 || p.StatusCode != http.StatusOK || !bytes.Equal(body, want)) {
		err = fmt.Errorf("got %s %s with %d bytes, want HTTP/2.0 200 with the text of %d", p.Proto, p.Status, len(body), len(want))
	}
	return err
}
