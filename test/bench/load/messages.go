package load

import (
	"bytes"
	"context"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"
)

// MessageKind is a way in which a server pushes small messages.
type MessageKind string

const (
	Events    MessageKind = "events"    // over HTTP/2
	WebSocket MessageKind = "websocket" // over HTTP/1.1
)

var messages = map[MessageKind][]byte{
	Events:    fmt.Appendf(nil, "data: %120s\n\n", "a price"),
	WebSocket: fmt.Appendf([]byte{0x81, 120}, "%120s", "a price"),
}

// ServeMessages is the server for jobs with Messages or Pages, in HTTP/1.1 and HTTP/2.
func ServeMessages(addr string) error {
	server := http.Server{Addr: addr, Handler: streamingServer(), Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	return server.ListenAndServe()
}

func streamingServer() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/", pushMessages)
	mux.HandleFunc(PagePath+"{size}/{pieces}/{pause}", servePage)
	for _, prefix := range []string{AssetPath, DynamicPath, ScriptPath, ChangingPath} {
		mux.HandleFunc(prefix, serveSite)
	}
	return mux
}

// pushMessages sends a client messages at random times. The query has their mean interval.
func pushMessages(w http.ResponseWriter, q *http.Request) {
	interval, err := time.ParseDuration(q.URL.RawQuery)
	if err != nil {
		return
	}
	control := http.NewResponseController(w)
	kind, to, flush := Events, io.Writer(w), control.Flush
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no")
	if key := q.Header.Get("Sec-WebSocket-Key"); key != "" {
		c, buffered, err := control.Hijack()
		if err != nil {
			return
		}
		defer c.Close()
		kind, to, flush = WebSocket, buffered, buffered.Flush
		sum := sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11")) // RFC 6455 4.2.2
		fmt.Fprintf(to, "HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n\r\n", base64.StdEncoding.EncodeToString(sum[:]))
	}
	for {
		if _, err := to.Write(messages[kind]); err != nil || flush() != nil {
			return
		}
		time.Sleep(rand.N(2 * interval))
	}
}

// runMessages counts messages as requests.
func runMessages(j Job) (Result, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var received, failed atomic.Uint64
	for range j.Conns {
		stream, err := subscribe(ctx, j)
		if err != nil {
			return Result{}, err
		}
		defer stream.Close()
		go func() {
			defer failed.Add(1)
			for got := bytes.Clone(messages[j.Messages]); ; received.Add(1) {
				if _, err := io.ReadFull(stream, got); err != nil || !bytes.Equal(got, messages[j.Messages]) {
					return
				}
			}
		}()
	}
	r := Result{Seconds: j.For.Seconds(), CPU: map[string]float64{}}
	for _, part := range []time.Duration{j.Warm, j.For} { // The second part leaves the differences.
		time.Sleep(part)
		r.Requests, r.Errors = received.Swap(0), failed.Load()
		for name, pids := range j.Watch {
			r.CPU[name] = -r.CPU[name]
			for _, pid := range pids {
				seconds, err := CPUTime(pid)
				if err != nil {
					return r, err
				}
				r.CPU[name] += seconds
			}
		}
	}
	return r, nil
}

func subscribe(ctx context.Context, j Job) (io.ReadCloser, error) {
	interval := time.Duration(float64(j.Conns) / j.Rate * float64(time.Second))
	q, err := http.NewRequestWithContext(ctx, "GET", fmt.Sprintf("https://%s/?%v", j.Addr, interval), nil)
	if err != nil {
		return nil, err
	}
	q.Host = "www.example.com"
	if j.Messages == WebSocket {
		q.Header = http.Header{"Connection": {"upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Version": {"13"}}
		q.Header.Set("Sec-WebSocket-Key", base64.StdEncoding.EncodeToString(make([]byte, 16)))
	}
	t := &http.Transport{ForceAttemptHTTP2: j.Messages == Events, TLSClientConfig: &tls.Config{InsecureSkipVerify: true, ServerName: "bench.example"}}
	p, err := t.RoundTrip(q)
	if err != nil {
		return nil, err
	}
	return p.Body, nil
}
