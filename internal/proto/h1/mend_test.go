package h1

import (
	"strings"
	"testing"
)

// Heads of servers that are merely ugly, and the neighbours of each that could be read in two ways. "|" is CR LF.
func TestMend(t *testing.T) {
	for _, c := range []struct{ what, in, want string }{
		{"lines that end with LF alone", "HTTP/1.1 200 OK\nA: b\nContent-Length: 2\n\n", "HTTP/1.1 200 OK|A: b|Content-Length: 2||"},
		{"some of them", "HTTP/1.1 200 OK|A: b\nContent-Length: 2||", "HTTP/1.1 200 OK|A: b|Content-Length: 2||"},
		{"a CR within a line", "HTTP/1.1 200 OK\nA: b\rc\n\n", "bare_lf"},
		{"a folded field", "HTTP/1.1 200 OK|A: b|  c|\td|Content-Length: 2||", "HTTP/1.1 200 OK|A: b c d|Content-Length: 2||"},
		{"a folded length", "HTTP/1.1 200 OK|Content-Length: 2| 3||", "folded_field"},
		{"a folded coding", "HTTP/1.1 200 OK|Transfer-Encoding: chunked| , gzip||", "folded_field"},
		{"white space before the first field", "HTTP/1.1 200 OK| A: b||", "folded_field"},
		{"one length twice", "HTTP/1.1 200 OK|Content-Length: 2|Content-Length: 2||", "HTTP/1.1 200 OK|Content-Length: 2||"},
		{"in one line", "HTTP/1.1 200 OK|Content-Length: 2, 2||", "HTTP/1.1 200 OK|Content-Length: 2||"},
		{"two lengths", "HTTP/1.1 200 OK|Content-Length: 2|Content-Length: 3||", "duplicate_content_length"},
		{"in one line", "HTTP/1.1 200 OK|Content-Length: 2, 3||", "bad_content_length"},
		{"no length", "HTTP/1.1 200 OK|Content-Length: two||", "bad_content_length"},
		{"a line that is no field", "HTTP/1.1 200 OK|A|Content-Length: 2||", "HTTP/1.1 200 OK|Content-Length: 2||"},
		{"another head instead", "HTTP/1.1 200 OK|HTTP/1.1 200 OK|Content-Length: 2||", "bad_field_name"},
		{"a padded status", "HTTP/1.1   200 OK|Content-Length: 2||", "HTTP/1.1 200 OK|Content-Length: 2||"},
		{"control characters", "HTTP/1.1 200 O\x01K|A: a\x00b\x1b\x7fc\td|Content-Length: 2||", "HTTP/1.1 200 O K|A: a b  c\td|Content-Length: 2||"},
		{"in a length", "HTTP/1.1 200 OK|Content-Length: \x0b2||", "bad_field_value"},
		{"a coding twice", "HTTP/1.1 200 OK|Transfer-Encoding: chunked|A: b|transfer-encoding: Chunked||", "HTTP/1.1 200 OK|Transfer-Encoding: chunked|A: b||"},
		{"in one line, where it means more", "HTTP/1.1 200 OK|Transfer-Encoding: chunked, chunked||", "bad_transfer_encoding"},
		{"the coding that is none", "HTTP/1.1 200 OK|Transfer-Encoding: identity|Content-Length: 2||", "HTTP/1.1 200 OK|Content-Length: 2||"},
		{"another coding", "HTTP/1.1 200 OK|Transfer-Encoding: gzip, chunked||", "unknown_transfer_coding"},
		{"empty lines before all", "|\nHTTP/1.1 200 OK|Content-Length: 2||", "HTTP/1.1 200 OK|Content-Length: 2||"},
		{"the version of another protocol", "HTTP/2.0 200 OK|Content-Length: 2||", "HTTP/1.1 200 OK|Content-Length: 2||"},
		{"of a third", "HTTP/3.0 200 OK|Content-Length: 2||", "bad_status_line"},
		{"a continued line that is no field", "HTTP/1.1 200 OK|A: b|C| d|Content-Length: 2||", "HTTP/1.1 200 OK|A: b|Content-Length: 2||"},
	} {
		in := []byte(lines(c.in) + "rest")
		var r Response
		for i := range len(in) - len("rest") { // whatever has arrived of it
			if e := r.Parse(in[:i], false, Limits{}); e != OK {
				if n, e := r.Mend(in[:i], false, Limits{}, e); n != 0 || e != OK && e.String() != c.want {
					t.Errorf("%s: after %d bytes %d, %v", c.what, i, n, e)
				}
			}
		}
		why := r.Parse(in, false, Limits{})
		if why == OK {
			t.Errorf("%s: Parse takes it", c.what)
			continue
		}
		n, e := r.Mend(in, false, Limits{}, why)
		if e != OK {
			if e.String() != c.want {
				t.Errorf("%s: %v, want %s", c.what, e, c.want)
			}
			continue
		}
		if got := string(r.mended); got != lines(c.want) || n != len(in)-len("rest") || r.N != len(got) {
			t.Errorf("%s: %q after %d bytes, want %q", c.what, got, n, lines(c.want))
		}
	}
}

// Of requests less is mended: whoever has read one before us must have read the same.
func TestMendOfRequests(t *testing.T) {
	for _, c := range []struct{ what, in, want string }{
		{"lines that end with LF alone", "GET / HTTP/1.0\nHost: a\nA: b\n\n", "GET / HTTP/1.0|Host: a|A: b||"},
		{"some of them", "GET / HTTP/1.1|Host: a\nA: b||", "bare_lf"},
		{"the last of them", "GET / HTTP/1.1|Host: a|\n", "bare_lf"},
		{"all but the last", "GET / HTTP/1.1\nHost: a\n|", "bare_lf"},
		{"a folded field", "POST / HTTP/1.1|Host: a|Content-Type: multipart/related;|\tboundary=\"a:b\"|Content-Length: 2||",
			"POST / HTTP/1.1|Host: a|Content-Type: multipart/related; boundary=\"a:b\"|Content-Length: 2||"},
		{"one that could be another field", "POST / HTTP/1.1|Host: a|A: b| Transfer-Encoding: chunked||", "folded_field"},
		{"with white space before the colon too", "POST / HTTP/1.1|Host: a|A: b| Content-Length : 2||", "folded_field"},
		{"one that could be the end of the head", "GET / HTTP/1.1|Host: a|A: b| |C: d||", "folded_field"},
		{"a folded length", "POST / HTTP/1.1|Host: a|Content-Length: 2| 3||", "folded_field"},
		{"a folded Host", "GET / HTTP/1.1|Host: a| b||", "folded_field"},
		{"control characters", "GET / HTTP/1.1|Host: a|Cookie: a=\x02b; c=\x7f||", "GET / HTTP/1.1|Host: a|Cookie: a=%02b; c=%7F||"},
		{"NUL", "GET / HTTP/1.1|Host: a|Cookie: a=\x00b||", "bad_field_value"},
		{"a CR", "GET / HTTP/1.1|Host: a|A: \x01b\rc||", "bare_cr"},
		{"in a coding", "POST / HTTP/1.1|Host: a|Transfer-Encoding: \x0bchunked||", "bad_field_value"},
		{"octets above ASCII in the target", "GET /caf\xc3\xa9?b=\xe9 HTTP/1.1|Host: a||", "GET /caf%C3%A9?b=%E9 HTTP/1.1|Host: a||"},
		{"and a blank", "GET /caf\xc3\xa9 b HTTP/1.1|Host: a||", "bad_target"},
		{"in the method", "G\xc3T / HTTP/1.1|Host: a||", "bad_method"},
		{"in the name of a host", "GET http://caf\xc3\xa9/ HTTP/1.1|Host: a||", "bad_target"},
		{"one length twice", "POST / HTTP/1.1|Host: a|Content-Length: 2|Content-Length: 2||", "POST / HTTP/1.1|Host: a|Content-Length: 2||"},
		{"two lengths", "POST / HTTP/1.1|Host: a|Content-Length: 2|Content-Length: 3||", "duplicate_content_length"},
		{"a coding twice", "POST / HTTP/1.1|Host: a|Transfer-Encoding: chunked|Transfer-Encoding: chunked||", "bad_transfer_encoding"},
		{"a line that is no field", "GET / HTTP/1.1|Host: a|A||", "bad_field_name"},
		{"beside a folded one", "GET / HTTP/1.1|Host: a|B: c| d|A||", "folded_field"},
	} {
		in := []byte(lines(c.in) + "rest")
		var r Request
		for i := range len(in) - len("rest") {
			if e := r.Parse(in[:i], Limits{}); e != OK {
				if n, e := r.Mend(in[:i], Limits{}, e); n != 0 || e != OK && e.String() != c.want {
					t.Errorf("%s: after %d bytes %d, %v", c.what, i, n, e)
				}
			}
		}
		why := r.Parse(in, Limits{})
		if why == OK {
			t.Errorf("%s: Parse takes it", c.what)
			continue
		}
		n, e := r.Mend(in, Limits{}, why)
		if e != OK {
			if e.String() != c.want {
				t.Errorf("%s: %v, want %s", c.what, e, c.want)
			}
			continue
		}
		if got := string(r.mended); got != lines(c.want) || n != len(in)-len("rest") || r.N != len(got) {
			t.Errorf("%s: %q after %d bytes, want %q", c.what, got, n, lines(c.want))
		}
	}
}

// Whatever comes of mending is a head that Parse takes alone, in which nothing is ugly.
func FuzzMend(f *testing.F) {
	for _, s := range []string{"HTTP/1.1 200 OK\nA: b\n c\n\n", "HTTP/1.0 404\r\nContent-Length: 1,1\r\nx\r\n\r\n"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		var r, again Response
		why := r.Parse(in, false, Limits{})
		if why == OK {
			return
		}
		n, e := r.Mend(in, false, Limits{}, why)
		if e != OK || n == 0 {
			return
		}
		if n > len(in) || again.Parse(r.mended, false, Limits{}) != OK || again.N != len(r.mended) || strings.Count(string(r.mended), "\n") != strings.Count(string(r.mended), "\r\n") {
			t.Fatalf("%q became %q (%d bytes)", in, r.mended, n)
		}
	})
}

func FuzzMendOfRequests(f *testing.F) {
	for _, s := range []string{"GET /\xe9 HTTP/1.0\nA: b\n c\n\n", "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1,1\r\nx: \x01\r\n\r\n"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		var r, again Request
		why := r.Parse(in, Limits{})
		if why == OK {
			return
		}
		n, e := r.Mend(in, Limits{}, why)
		if e != OK || n == 0 {
			return
		}
		if n > len(in) || again.Parse(r.mended, Limits{}) != OK || again.N != len(r.mended) || strings.Count(string(r.mended), "\n") != strings.Count(string(r.mended), "\r\n") {
			t.Fatalf("%q became %q (%d bytes)", in, r.mended, n)
		}
	})
}
