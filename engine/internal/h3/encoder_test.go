package h3

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/skeinlb/skein/engine/internal/h2"
)

// The Huffman code does not shorten these names and values, so they can be read in the bytes.
func TestSectionsReferOnlyToAcknowledgedEntries(t *testing.T) {
	e := encoder{capacity: 220}
	fields := []h2.Field{
		{Name: []byte("vary"), Value: []byte("A")},
		{Name: []byte("x"), Value: []byte("B")},
		{Name: []byte("set-cookie"), Value: []byte("C")},
	}
	const vary, x, cookie = "\x5f\x2c\x01A", "\x21x\x01B", "\x7e\x01C"
	for i, want := range []string{"\x00\x00" + vary + x + cookie, "\x02\x00\x80" + x + cookie, "\x03\x00\x81\x80" + cookie} {
		if got := e.appendSection(nil, fields); string(got) != want {
			t.Errorf("with %d entries acknowledged: %q, want %q", i, got, want)
		}
		if valid := e.acknowledge(1); valid != (i < 2) {
			t.Errorf("acknowledgement %d of two entries: valid = %v", i+1, valid)
		}
	}
	if want := "\x02\x3f\xbd\x01\xfb\x01A\x41x\x01B"; string(e.instructions) != want {
		t.Errorf("the encoder stream has %q, want %q", e.instructions, want)
	}
}

func TestAClientWithATableGetsARepeatedFieldOnce(t *testing.T) {
	long := strings.Repeat("~", 500)
	c := dial(t, listen(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Link", long) }))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	control, _ := c.OpenUniStream()
	decoder, _ := c.OpenUniStream()
	io.WriteString(control, "\x00"+frameOf(frameSettings, "\x01\x50\x00"))
	go func() {
		c.AcceptUniStream(ctx) // The control stream comes first.
		c.AcceptUniStream(ctx)
		io.WriteString(decoder, "\x03\x01")
	}()
	for got := []byte(long); len(got) >= len(long); {
		s, err := c.OpenStreamSync(ctx)
		if err != nil {
			t.Fatalf("the field is still in each response: %v", err)
		}
		io.WriteString(s, frameOf(frameHeaders, get))
		s.Close()
		if got, err = io.ReadAll(s); err != nil {
			t.Fatal(err)
		}
	}
	io.WriteString(decoder, "\x30")
	var closed *quic.ApplicationError
	if _, err := c.AcceptStream(ctx); !errors.As(err, &closed) || closed.ErrorCode != quic.ApplicationErrorCode(errDecoderStream) {
		t.Errorf("after an acknowledgement of entries that were not sent: %v", err)
	}
}
