package h3

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/quic-go/qpack"
	"golang.org/x/net/http2/hpack"

	"github.com/skeinlb/skein/engine/internal/h2"
)

// fieldsOf decodes a header block of HTTP/2.
func fieldsOf(t *testing.T, block []byte) (out []string) {
	t.Helper()
	d := hpack.NewDecoder(0, func(f hpack.HeaderField) { out = append(out, f.Name+"="+f.Value) })
	if _, err := d.Write(block); err != nil {
		t.Fatalf("the block for the loop: %v", err)
	}
	return out
}

// What another program writes is read as it was meant, and the other way round: each entry of the static table, and fields of all lengths.
func TestFieldsPassThrough(t *testing.T) {
	var fields []h2.Field
	for _, f := range static {
		fields = append(fields, h2.Field{Name: f.name, Value: f.value}, h2.Field{Name: f.name, Value: []byte("something else")})
	}
	random := rand.New(rand.NewPCG(1, 2))
	text := func(from string, n int) []byte {
		b := make([]byte, n)
		for i := range b {
			b[i] = from[random.IntN(len(from))]
		}
		return b
	}
	for range 300 {
		fields = append(fields, h2.Field{Name: text("abcdefghijklmnopqrstuvwxyz0123456789-_", 1+random.IntN(200)), Value: text("abc019 ~\"{}\x80\xff", random.IntN(400))})
	}
	var want []string
	var theirs bytes.Buffer
	enc := qpack.NewEncoder(&theirs)
	for _, f := range fields {
		want = append(want, fmt.Sprintf("%s=%s", f.Name, f.Value))
		if err := enc.WriteField(qpack.HeaderField{Name: string(f.Name), Value: string(f.Value)}); err != nil {
			t.Fatal(err)
		}
	}
	var h head
	if err := h.decode(theirs.Bytes(), math.MaxInt); err != nil {
		t.Fatal(err)
	}
	if got := fieldsOf(t, h.block); !reflect.DeepEqual(got, want) {
		t.Errorf("read as\n%q, want\n%q", got, want)
	}
	ours := new(encoder).appendSection(nil, fields)
	if err := h.decode(ours, math.MaxInt); err != nil {
		t.Fatal(err)
	}
	if got := fieldsOf(t, h.block); !reflect.DeepEqual(got, want) {
		t.Errorf("what we write is read as\n%q, want\n%q", got, want)
	}
	next := qpack.NewDecoder().Decode(ours)
	for i := range want {
		f, err := next()
		if got := f.Name + "=" + f.Value; err != nil || got != want[i] {
			t.Fatalf("another program reads field %d as %q, %v; want %q", i, got, err, want[i])
		}
	}
}

func TestSectionsThatAreRefused(t *testing.T) {
	for name, section := range map[string]string{
		"empty":                          "",
		"without a base":                 "\x00",
		"with the dynamic table":         "\x02\x00\x80",
		"an entry of the dynamic table":  "\x00\x00\x80",
		"an entry behind the base":       "\x00\x00\x10",
		"no such entry":                  "\x00\x00\xff\x24",
		"the name of a dynamic entry":    "\x00\x00\x40\x00",
		"a name that is cut short":       "\x00\x00\x25ab",
		"a value that is cut short":      "\x00\x00\x51\x05ab",
		"a value that is not there":      "\x00\x00\x51",
		"a number without an end":        "\x00\x00\x51\x7f\xff\xff\xff\xff\xff",
		"padding that is no end of text": "\x00\x00\x51\x81\x00",
	} {
		if new(head).decode([]byte(section), math.MaxInt) == nil {
			t.Errorf("%s: taken", name)
		}
	}
}

func FuzzSection(f *testing.F) {
	f.Add(new(encoder).appendSection(nil, []h2.Field{{Name: []byte(":method"), Value: []byte("GET")}, {Name: []byte("x"), Value: []byte("y")}}))
	f.Add([]byte("\x00\x00\x51\x81\x1f\x2b\x03ab"))
	f.Fuzz(func(t *testing.T, b []byte) {
		var h head
		if h.decode(b, math.MaxInt) != nil {
			return
		}
		fields := fieldsOf(t, h.block)
		var again []h2.Field
		d := hpack.NewDecoder(0, func(f hpack.HeaderField) {
			again = append(again, h2.Field{Name: []byte(f.Name), Value: []byte(f.Value)})
		})
		if _, err := d.Write(h.block); err != nil {
			t.Fatal(err)
		}
		if err := h.decode(new(encoder).appendSection(nil, again), math.MaxInt); err != nil || !reflect.DeepEqual(fieldsOf(t, h.block), fields) {
			t.Errorf("%q becomes %q, %v", fields, fieldsOf(t, h.block), err)
		}
	})
}
