package h1

import (
	"bytes"
	"slices"
	"testing"

	"github.com/skeinlb/skein/internal/config"
)

func TestSplitFindsWhatParseFindsInAnAppendedHead(t *testing.T) {
	edits := CompileEdits(config.HeaderEdits{Remove: []string{"Accept"}})
	added := edits.With([]byte("X-Added:  a: b \r\nX-Empty: \r\n"))
	for _, text := range []string{
		"GET / HTTP/1.0\r\n\r\n",
		"HEAD /a:b?c HTTP/1.1\r\nHost: a:80\r\nAccept: */*\r\nEmpty:\r\nCookie:\ta=1; b=2 \r\nCookie: c\r\n\r\n",
		"POST / HTTP/1.1\r\nHost: a\r\nConnection: x\r\nX: 1\r\nContent-Length: 6\r\n\r\n",
	} {
		var received, want, got Request
		if e := received.Parse([]byte(text), Limits{}); e != OK {
			t.Fatalf("%q: %v", text, e)
		}
		head := received.AppendHead(nil, &ToServer{Edits: &added, Proto: "https"})
		withBody := append(slices.Clip(head), "a: b\r\n"...)
		want.Parse(withBody, Limits{})
		got.Split(withBody)
		same := func(a, b Field) bool {
			return bytes.Equal(a.Name, b.Name) && bytes.Equal(a.Value, b.Value) && a.Value != nil
		}
		if got.N != len(head) || !bytes.Equal(got.Method, want.Method) || !slices.EqualFunc(got.Fields, want.Fields, same) {
			t.Errorf("%q: got %d bytes with %s and %v", head, got.N, got.Method, got.Fields)
		}
		for n := range head {
			if got.Split(head[:n]); got.N != 0 {
				t.Errorf("%q counts as whole", head[:n])
			}
		}
	}
}
