package h1

import (
	"slices"
	"testing"
)

// An empty last field used to be skipped, so the address before it passed for the client's.
func TestAnEmptyForwardedForIsAHop(t *testing.T) {
	name := []byte("X-Forwarded-For")
	var r Request
	r.Fields = []Field{{Name: name, Value: []byte("192.0.2.1, 192.0.2.2")}, {Name: name}}
	var got []string
	r.ForwardedFor(func(text []byte) bool { got = append(got, string(text)); return true })
	if want := []string{"", "192.0.2.2", "192.0.2.1"}; !slices.Equal(got, want) {
		t.Errorf("hops: got %q, want %q", got, want)
	}
}

func TestCommasAndBlanksSeparateHops(t *testing.T) {
	for _, list := range []string{"a, b,", "a b", "a,,b , ", "a ,b"} {
		var r Request
		r.Fields = []Field{{Name: []byte("X-Forwarded-For"), Value: []byte(list)}}
		var got []string
		r.ForwardedFor(func(text []byte) bool { got = append(got, string(text)); return true })
		if want := []string{"b", "a"}; !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", list, got, want)
		}
	}
}
