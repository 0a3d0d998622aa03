package h3

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/quic-go/quicvarint"
)

// listen serves h behind a listener on loopback, as a loop would, and returns its address.
func listen(t *testing.T, h http.HandlerFunc) string {
	t.Helper()
	return listenWith(t, h, func(*Options) {}).socket.Addr().String()
}

// listenWith is listen with other options.
func listenWith(t *testing.T, h http.HandlerFunc, change func(*Options)) *Listener {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	about := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), DNSNames: []string{"example.com"}}
	der, err := x509.CreateCertificate(rand.Reader, about, about, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	socket, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	loop, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: h, Protocols: new(http.Protocols)}
	server.Protocols.SetUnencryptedHTTP2(true)
	go server.Serve(loop)
	t.Cleanup(func() { server.Close() })
	conf := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	o := Options{
		TLS:    func(*tls.ClientHelloInfo) (*tls.Config, error) { return conf, nil },
		Admits: func(netip.Addr) bool { return true },
		Dial:   func(Client) (io.ReadWriteCloser, error) { return net.Dial("tcp4", loop.Addr().String()) },
		Limits: limits(func(*Limits) {}),
	}
	change(&o)
	l, err := Listen(socket, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

// dial connects without sending anything.
func dial(t *testing.T, addr string) *quic.Conn {
	t.Helper()
	c, err := quic.DialAddr(t.Context(), addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h3"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.CloseWithError(0, "") })
	return c
}

func frameOf(kind uint64, payload string) string {
	return string(quicvarint.Append(quicvarint.Append(nil, kind), uint64(len(payload)))) + payload
}

// get is the field section of "GET / HTTP/3".
const get = "\x00\x00\xd1\xd7\xc1\x50\x0bexample.com"

// Mistakes for which the connection ends say which they are, and those of one request end only that.
func TestMistakesAreNamed(t *testing.T) {
	addr := listen(t, func(w http.ResponseWriter, q *http.Request) {
		io.Copy(io.Discard, q.Body)
		io.WriteString(w, "fine")
	})
	settings := "\x00" + frameOf(frameSettings, "")
	for name, tc := range map[string]struct {
		control, request string // what the client sends on a control stream and on a request stream, which it then ends
		conn             http3.ErrCode
		stream           http3.ErrCode
	}{
		"nothing wrong":                   {settings, frameOf(frameHeaders, get), 0, 0},
		"an unknown frame, then the head": {settings, frameOf(0x21, "grease") + frameOf(frameHeaders, get), 0, 0},
		"an unknown type of stream":       {"\x21grease", frameOf(frameHeaders, get), 0, 0},
		"a body before the head":          {settings, frameOf(frameData, "x"), http3.ErrCodeFrameUnexpected, 0},
		"a frame of HTTP/2":               {settings, frameOf(0x8, "x"), http3.ErrCodeFrameUnexpected, 0},
		"settings on a request":           {settings, frameOf(frameSettings, ""), http3.ErrCodeFrameUnexpected, 0},
		"a frame that is cut short":       {settings, frameOf(frameHeaders, get)[:9], http3.ErrCodeFrameError, 0},
		"a section that cannot be read":   {settings, frameOf(frameHeaders, "\x00\x00\x80"), http3.ErrCodeQPACKDecompressionFailed, 0},
		"a request without a path":        {settings, frameOf(frameHeaders, "\x00\x00\xd1\xd7"), 0, http3.ErrCodeMessageError},
		"two field sections":              {settings, frameOf(frameHeaders, get) + frameOf(frameHeaders, "\x00\x00") + frameOf(frameHeaders, "\x00\x00"), http3.ErrCodeFrameUnexpected, 0},
		"no settings":                     {"\x00" + frameOf(frameGoAway, "\x00"), "", http3.ErrCodeMissingSettings, 0},
		"settings twice":                  {settings + frameOf(frameSettings, ""), "", http3.ErrCodeFrameUnexpected, 0},
		"endless settings":                {"\x00\x04\x80\x01\x00\x00", "", http3.ErrCodeExcessiveLoad, 0},
		"a table that was not offered":    {"\x02\x3f\xe1\x1f", "", 0x201, 0},
		"a push of the client":            {"\x01\x00", "", http3.ErrCodeStreamCreationError, 0},
		"frames that do nothing":          {settings + strings.Repeat(frameOf(0x21, ""), maxNuisance), "", http3.ErrCodeExcessiveLoad, 0},
		"priorities that are no frames":   {settings + frameOf(framePriorityUpdate, ""), "", http3.ErrCodeFrameError, 0},
		"the priority of a later request": {settings + frameOf(framePriorityUpdate, "\x04u=1"), frameOf(frameHeaders, get), 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := dial(t, addr)
			control, err := c.OpenUniStream()
			if err != nil {
				t.Fatal(err)
			}
			io.WriteString(control, tc.control)
			var got []byte
			if tc.request != "" {
				s, err := c.OpenStream()
				if err != nil {
					t.Fatal(err)
				}
				io.WriteString(s, tc.request)
				s.Close()
				got, err = io.ReadAll(s)
				var reset *quic.StreamError
				if tc.conn == 0 && tc.stream != 0 && (!errors.As(err, &reset) || reset.ErrorCode != quic.StreamErrorCode(tc.stream)) {
					t.Fatalf("the stream ends with %v, want %v", err, tc.stream)
				}
			}
			if tc.conn != 0 {
				<-c.Context().Done()
				var why *quic.ApplicationError
				if err := context.Cause(c.Context()); !errors.As(err, &why) || why.ErrorCode != quic.ApplicationErrorCode(tc.conn) {
					t.Errorf("the connection ends with %v, want %v", err, tc.conn)
				}
			} else if tc.stream == 0 && !strings.HasSuffix(string(got), "fine") {
				t.Errorf("answered %q", got)
			}
		})
	}
}

// A client that gives up is noticed while its request is being handled, whether it has said all or not.
func TestAbandonedRequestsEnd(t *testing.T) {
	began, ended := make(chan struct{}), make(chan struct{})
	addr := listen(t, func(_ http.ResponseWriter, q *http.Request) {
		began <- struct{}{}
		<-q.Context().Done()
		ended <- struct{}{}
	})
	client := &http.Client{Transport: &http3.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer client.CloseIdleConnections()
	for name, body := range map[string]func() io.Reader{
		"GET":  func() io.Reader { return nil },
		"POST": func() io.Reader { r, _ := io.Pipe(); return r },
	} {
		ctx, cancel := context.WithCancel(t.Context())
		q, err := http.NewRequestWithContext(ctx, name, "https://"+addr+"/", body())
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			<-began
			cancel()
		}()
		if _, err := client.Do(q); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", name, err)
		}
		select {
		case <-ended:
		case <-time.After(5 * time.Second):
			t.Fatalf("%s: the request is still being handled", name)
		}
	}
}

// Many requests at once, of all sizes and some with an upload that nobody reads: each gets its own answer, whole.
func TestRequestsDoNotMixUp(t *testing.T) {
	addr := listen(t, func(w http.ResponseWriter, q *http.Request) {
		var n int
		fmt.Sscanf(q.URL.Path, "/%d", &n)
		if q.Method == "PUT" {
			io.Copy(io.Discard, q.Body)
		}
		w.Header().Set("X-Size", fmt.Sprint(n))
		for part := strings.Repeat(fmt.Sprintf("%07d|", n), 1000); n > 0; n -= len(part) {
			io.WriteString(w, part[:min(n, len(part))])
		}
	})
	tr := &http3.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	defer tr.Close()
	var all sync.WaitGroup
	for i := range 120 {
		size := i * i * 30
		all.Go(func() {
			method := []string{"GET", "PUT", "POST"}[i%3]
			var body io.Reader
			if method != "GET" {
				body = strings.NewReader(strings.Repeat("up", i*i*10))
			}
			q, err := http.NewRequestWithContext(t.Context(), method, fmt.Sprintf("https://%s/%d", addr, size), body)
			if err != nil {
				t.Error(err)
				return
			}
			a, err := (&http.Client{Transport: tr}).Do(q)
			if err != nil {
				t.Errorf("%s of %d bytes: %v", method, size, err)
				return
			}
			defer a.Body.Close()
			got, err := io.ReadAll(a.Body)
			want := strings.Repeat(fmt.Sprintf("%07d|", size), size/8+1)[:size]
			if err != nil || string(got) != want || a.Header.Get("X-Size") != fmt.Sprint(size) {
				t.Errorf("%s of %d bytes: %d came, %v, %v", method, size, len(got), a.Header, err)
			}
		})
	}
	all.Wait()
}

// limits returns the limits of the tests, after a change.
func limits(change func(*Limits)) func() Limits {
	l := Limits{Head: 32 << 10, Requests: 100, Handshake: 5 * time.Second, Idle: 5 * time.Second, Client: time.Minute}
	change(&l)
	return func() Limits { return l }
}
