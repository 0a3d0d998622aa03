package h2

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// responder sends responses, and decodes them with another implementation.
type responder struct {
	*peer
	decoder *hpack.Decoder
}

func newResponder(t *testing.T) responder {
	r := responder{newPeer(t), hpack.NewDecoder(tableSize, nil)}
	r.c.Indexes = true
	return r
}

func (r responder) respond(lines string) (size int, fields []hpack.HeaderField) {
	r.t.Helper()
	block := r.c.Respond(&Stream{ID: 1}, nil, []byte("HTTP/1.1 200 OK\r\n"+lines+"\r\n"), false)
	r.c.Out = nil
	fields, err := r.decoder.DecodeFull(block)
	got := ""
	for _, f := range fields {
		got += f.Name + ": " + f.Value + "\r\n"
	}
	if err != nil || got != ":status: 200\r\n"+lines {
		r.t.Fatalf("decoded %q, %v; want %q", got, err, lines)
	}
	return len(block), fields[1:]
}

var siteFields = "server: app\r\ncontent-security-policy: " + strings.Repeat("'self' ", 100) + "\r\n"

func TestRepeatedFieldsAreSentOnce(t *testing.T) {
	r := newResponder(t)
	r.c.Respond(&Stream{closed: true}, nil, []byte("HTTP/1.1 200 OK\r\n"+siteFields+"\r\n"), false)
	r.respond(siteFields)
	for i := range 500 {
		r.respond(fmt.Sprintf("x-trace: %040d\r\n", i))
	}
	if size, _ := r.respond(siteFields); size != 3 {
		t.Errorf("a repeated head has %d bytes, want one for each field", size)
	}
}

func TestCredentialsAreNeverIndexed(t *testing.T) {
	r := newResponder(t)
	for _, name := range []string{"set-cookie", "authorization", "www-authenticate", "x-csrf-token", "x-api-key"} {
		if _, fields := r.respond(name + ": value\r\n"); !fields[0].Sensitive {
			t.Errorf("%s may be indexed", name)
		}
	}
}

func TestAFullTableLearnsAChangedSite(t *testing.T) {
	r := newResponder(t)
	r.respond("x-former: " + strings.Repeat("x", 4000) + "\r\n")
	size := 0
	for range 100 {
		size, _ = r.respond(siteFields)
	}
	if size != 3 {
		t.Errorf("the head still has %d bytes", size)
	}
}

func TestTheTableKeepsToTheSizeOfThePeer(t *testing.T) {
	r, random := newResponder(t), rand.New(rand.NewPCG(1, 2))
	for _, size := range []uint32{0, 100, 65536, 500, 0, 4096} {
		r.WriteSettings(http2.Setting{ID: http2.SettingHeaderTableSize, Val: size})
		r.send()
		r.decoder.SetAllowedMaxDynamicTableSize(size)
		r.decoder.SetMaxDynamicTableSize(size)
		for range 2000 {
			r.respond(fmt.Sprintf("x-%d: %s\r\nvary: a\r\n", random.IntN(30), strings.Repeat("v", 20*random.IntN(9))))
		}
	}
}

func TestEachByteHasItsHuffmanCode(t *testing.T) {
	for c := range 256 {
		s := append([]byte{byte(c)}, "aaaaaaaaaaaaaaaa"...)
		want := hpack.AppendHuffmanString(nil, string(s))
		if got := AppendCoded(nil, 0, 7, s); got[0] != 0x80|byte(len(want)) || !bytes.Equal(got[1:], want) {
			t.Errorf("%q: got %x, want %x behind its length", s, got, want)
		}
	}
}
