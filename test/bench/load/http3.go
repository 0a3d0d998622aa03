package load

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/qpack"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"
)

// h3Client sends one request again and again over some connections of HTTP/3. It uses bare QUIC
// streams, because a whole client would need more CPU than the proxy.
type h3Client struct {
	conns   []*quic.Conn
	next    atomic.Uint64
	request []byte // It is a HEADERS frame.
	want    int
	readers sync.Pool
}

const h3Data, h3Headers, h3Settings = 0, 1, 4

func dialHTTP3(j Job) (*h3Client, error) {
	q, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(j.Requests[0])))
	if err != nil {
		return nil, err
	}
	var section bytes.Buffer
	fields := qpack.NewEncoder(&section)
	for _, f := range [][2]string{{":method", q.Method}, {":scheme", "https"}, {":authority", q.Host}, {":path", q.RequestURI}} {
		err = errors.Join(err, fields.WriteField(qpack.HeaderField{Name: f[0], Value: f[1]}))
	}
	c := &h3Client{want: j.Want, request: append(quicvarint.Append([]byte{h3Headers}, uint64(section.Len())), section.Bytes()...)}
	c.readers.New = func() any { return bufio.NewReaderSize(nil, 32<<10) }
	secure := tlsConfig(nil)
	secure.NextProtos = []string{"h3"}
	for err == nil && len(c.conns) < j.Conns {
		var conn *quic.Conn
		if conn, err = quic.DialAddr(context.Background(), j.Addr, secure, nil); err != nil {
			break
		}
		c.conns = append(c.conns, conn)
		var control *quic.SendStream
		if control, err = conn.OpenUniStream(); err == nil {
			_, err = control.Write([]byte{0, h3Settings, 0})
		}
	}
	if err != nil {
		c.close()
	}
	return c, err
}

func (c *h3Client) close() {
	const noError = 0x100
	for _, conn := range c.conns {
		conn.CloseWithError(noError, "")
	}
}

// ask makes one request, and compares the status and the length of the answer.
func (c *h3Client) ask() error {
	s, err := c.conns[c.next.Add(1)%uint64(len(c.conns))].OpenStreamSync(context.Background())
	if err != nil {
		return err
	}
	s.SetDeadline(time.Now().Add(silence))
	if err := errors.Join(s.TryWriteAll(c.request), s.Close()); err != nil {
		return err
	}
	in := c.readers.Get().(*bufio.Reader)
	defer c.readers.Put(in)
	in.Reset(s)
	const status200 = 0xc0 | 25 // It is an entry of QPACK's static table, behind two bytes of prefix.
	for got, ok := 0, false; ; {
		kind, err := quicvarint.Read(in)
		if err == io.EOF && ok && got == c.want {
			return nil
		}
		length, unread := quicvarint.Read(in)
		if err = errors.Join(err, unread); err != nil {
			return fmt.Errorf("got %d bytes of %d, status 200: %v: %w", got, c.want, ok, err)
		}
		if kind == h3Data {
			got += int(length)
		} else if b, _ := in.Peek(3); kind == h3Headers && len(b) == 3 && b[2] == status200 {
			ok = true
		}
		if _, err := in.Discard(int(length)); err != nil {
			return err
		}
	}
}

// runHTTP3 does a job with a goroutine for each stream.
func runHTTP3(j Job) (Result, error) {
	c, err := dialHTTP3(j)
	if err != nil {
		return Result{}, err
	}
	defer c.close()
	j.Conns *= j.Streams
	return (&shaker{Job: j}).run(func() (bool, error) { return false, c.ask() })
}

func checkHTTP3(j Job) error {
	j.Conns = 1
	c, err := dialHTTP3(j)
	if err != nil {
		return err
	}
	defer c.close()
	return c.ask()
}
