package traces

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestContextsAreReadAsTheyAreWritten(t *testing.T) {
	const good = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	c, ok := Parse([]byte(good))
	if !ok || !c.Sampled || string(c.AppendLine(nil)) != "Traceparent: "+good+"\r\n" {
		t.Errorf("%v %s", ok, c.AppendLine(nil))
	}
	for text, want := range map[string]bool{
		"":                        false,
		good[:54]:                 false,
		good + "-more":            false, // version 0 has no more
		"01" + good[2:] + "-more": true,
		"01" + good[2:] + "more":  false,
		"ff" + good[2:]:           false,
		"00-0AF7651916CD43DD8448EB211C80319C-b7ad6b7169203331-01":  false,
		"00-00000000000000000000000000000000-b7ad6b7169203331-01":  false,
		"00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01":  false,
		"00-0af7651916cd43dd8448eb211c80319c-b7ad6b716920333x-01":  false,
		"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331--01": false,
	} {
		if _, ok := Parse([]byte(text)); ok != want {
			t.Errorf("%q: %v", text, ok)
		}
	}
	head := []byte("GET / HTTP/1.1\r\nHost: x\r\n" + string(c.AppendLine(nil)) + "\r\n")
	Restamp(head, [8]byte{1, 2, 3, 4, 5, 6, 7, 8})
	if want := "GET / HTTP/1.1\r\nHost: x\r\nTraceparent: 00-0af7651916cd43dd8448eb211c80319c-0102030405060708-01\r\n\r\n"; string(head) != want {
		t.Errorf("%s", head)
	}
}

// span writes one.
func span(r *Ring) bool {
	c := Context{Trace: [16]byte{1}, Span: [8]byte{2}}
	r.Begin(&c, [8]byte{}, Server, []byte("GET"), 1, 2)
	Text(r, "url.path", "/cart")
	r.Number("http.response.status_code", 200)
	return r.End(false)
}

// A collector that wants to be asked again is, one that has no use for a request is not, and what it refuses is counted.
func TestSpansAreSentAgainWhereThatHelps(t *testing.T) {
	for _, tc := range []struct {
		name      string
		answers   []int
		body      string
		sent, bad uint64
	}{
		{"it is busy for a moment", []int{503, 429, 200}, "", 3, 0},
		{"it is a gateway", []int{202}, "", 3, 0},
		{"it does not want them", []int{400}, "", 0, 3},
		{"it is busy for good", []int{503, 503, 503, 503}, "", 0, 3},
		{"it refuses one", []int{200}, "\x0a\x02\x08\x01", 2, 1},
	} {
		asked := 0
		collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tc.answers[min(asked, len(tc.answers)-1)])
			w.Write([]byte(tc.body))
			asked++
		}))
		s := New(Options{Node: "lb1", Loops: 1})
		s.pause = time.Millisecond
		s.Configure(&Settings{URL: collector.URL, All: true})
		r := s.Ring(0)
		for i := range 3 {
			if first := span(r); first != (i == 0) {
				t.Errorf("span %d is the first: %v", i, first)
			}
		}
		r.Flush()
		s.send(t.Context(), s.batch(<-s.queue))
		collector.Close()
		if st := s.Stats(); st.Sent != tc.sent || st.Dropped != tc.bad || asked != len(tc.answers) || (st.Problem == "") != (tc.sent > 0) {
			t.Errorf("%s: %+v after %d requests", tc.name, st, asked)
		}
		if s.Configure(nil); s.Stats().Problem != "" {
			t.Errorf("%s: the problem outlasts the collector", tc.name)
		}
	}
}

// Nobody takes the spans: the loop goes on at once, without allocating, and what does not fit is counted.
func TestALoopNeverWaitsForTheCollector(t *testing.T) {
	s := New(Options{Node: "lb1", Loops: 1})
	r := s.Ring(0)
	for s.Stats().Dropped == 0 {
		span(r)
	}
	if n := testing.AllocsPerRun(2000, func() { span(r) }); n > 0 {
		t.Errorf("%v allocations for each span", n)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	before := s.Stats().Dropped
	s.Run(ctx) // nothing is configured: all that waits is lost, and counted
	if after := s.Stats().Dropped; after <= before || len(s.queue) != 0 {
		t.Errorf("%d dropped after %d, %d blocks are left", after, before, len(s.queue))
	}
}
