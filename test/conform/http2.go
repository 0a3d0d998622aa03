package conform

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// frame is a HEADERS frame if it has fields, and else a DATA frame.
type frame struct {
	fields []string // names and values
	data   string
}

// encode returns all that a client of HTTP/2 sends for one request. The last frame ends the stream.
func encode(frames []frame) []byte {
	out := bytes.NewBufferString(http2.ClientPreface)
	w := http2.NewFramer(out, nil)
	w.WriteSettings()
	var block bytes.Buffer
	e := hpack.NewEncoder(&block)
	for i, f := range frames {
		end := i == len(frames)-1
		if f.fields == nil {
			w.WriteData(1, end, []byte(crlf(f.data)))
			continue
		}
		block.Reset()
		for v := f.fields; len(v) > 0; v = v[2:] {
			e.WriteField(hpack.HeaderField{Name: crlf(v[0]), Value: crlf(v[1])})
		}
		w.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndHeaders: true, EndStream: end})
	}
	return out.Bytes()
}

// runHTTP2 sends the frames of the case and reads the response. A stream that is reset counts as "cut".
func (t *talk) runHTTP2(r *Result) {
	t.SetDeadline(time.Now().Add(t.patience))
	t.Write(encode(t.c.frames))
	m, err := readStream(t.r)
	switch {
	case err == nil:
		t.got, t.answers, t.first = []string{m.status()}, []*message{m}, m
	case errors.Is(err, os.ErrDeadlineExceeded):
		t.got = []string{"silence"}
	case isBad(err):
		r.blame("the client gets what is not canonical: %v", err)
		fallthrough
	default:
		t.got = []string{"cut"}
	}
}

// readStream reads the only response of a connection.
func readStream(r io.Reader) (*message, error) {
	in := http2.NewFramer(nil, r)
	in.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	m := &message{}
	for ended := false; !ended; {
		f, err := in.ReadFrame()
		if errors.As(err, new(http2.StreamError)) {
			return nil, bad("%v", err)
		} else if err != nil {
			return nil, err
		}
		switch f := f.(type) {
		case *http2.RSTStreamFrame, *http2.GoAwayFrame:
			return nil, io.ErrUnexpectedEOF
		case *http2.DataFrame:
			m.Body, ended = m.Body+string(f.Data()), f.StreamEnded()
		case *http2.MetaHeadersFrame:
			to := &m.Trailers
			if status := f.PseudoValue("status"); status != "" {
				m.Start, to = "HTTP/2.0 "+status+" ", &m.Fields
			}
			for _, h := range f.RegularFields() {
				*to = append(*to, field{h.Name, strings.TrimSpace(h.Value)})
			}
			ended = f.StreamEnded()
		}
	}
	if m.Start == "" {
		return nil, bad("a response without a status")
	}
	return m, nil
}
