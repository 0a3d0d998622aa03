package plan

import (
	"net/netip"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/proto/h1"
)

// So many errors are let pass, one more turns the client away for a time, and then it begins anew.
func TestWhoHasTooManyErrorsIsTurnedAwayForATime(t *testing.T) {
	l, _ := compileLimit(t, "errors = \"3/m\"\nban = \"10m\"", nil)
	a, b := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	at := func(d time.Duration) int64 { return int64(time.Hour + d) }
	errors := func(who netip.Addr, d time.Duration, n int) {
		t.Helper()
		for range n {
			w, wait := l.Watch(nil, who, at(d))
			if wait != 0 {
				t.Fatalf("%v is turned away after %v for %v", who, d, wait)
			}
			w.Failed(at(d))
		}
	}
	turned := func(who netip.Addr, d, want time.Duration) {
		t.Helper()
		if _, wait := l.Watch(nil, who, at(d)); wait != want {
			t.Errorf("after %v %v has to wait for %v, want %v", d, who, wait, want)
		}
	}
	errors(a, 0, 3)
	turned(a, 0, 0)
	errors(a, 20*time.Second, 1) // one each 20 s
	errors(a, 20*time.Second, 1)
	turned(a, 20*time.Second, 10*time.Minute)
	turned(a, 5*time.Minute, 5*time.Minute+20*time.Second)
	turned(b, 0, 0)
	errors(a, 11*time.Minute, 3) // all is forgotten
	turned(a, 11*time.Minute, 0)
	if _, ok := l.Allow(nil, b, at(0)); !ok || l.Refused() != 2 {
		t.Errorf("a request without an error counts, or %d were refused and not 2", l.Refused())
	}
}

func TestAClientOfSeveralParts(t *testing.T) {
	request := func(line, fields string) *h1.Request {
		var q h1.Request
		if e := q.Parse([]byte("GET "+line+" HTTP/1.1\r\n"+fields+"\r\n"), h1.Limits{}); e != h1.OK {
			t.Fatal(e)
		}
		return &q
	}
	one, two := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	l, _ := compileLimit(t, "rate = \"1/s\"\nkey = [client, host, path, header[\"X-User\"]]", nil)
	first := l.account(request("/login?a", "Host: WWW.example.com\r\nX-User: ann\r\n"), one)
	if first == 0 || first != l.account(request("/x/../%6cogin", "Host: www.example.com\r\nX-User: ann\r\n"), one) {
		t.Error("a path or a host in other letters is another client")
	}
	for name, other := range map[string]uint64{
		"client": l.account(request("/login", "Host: www.example.com\r\nX-User: ann\r\n"), two),
		"host":   l.account(request("/login", "Host: example.com\r\nX-User: ann\r\n"), one),
		"path":   l.account(request("/log", "Host: www.example.com\r\nX-User: ann\r\n"), one),
		"header": l.account(request("/login", "Host: www.example.com\r\n"), one),
	} {
		if other == first || other == 0 {
			t.Errorf("another %s is the same client, or none", name)
		}
	}
	l, _ = compileLimit(t, "rate = \"1/s\"\nkey = [header[\"a\"], cookie[\"b\"]]", nil)
	if l.account(request("/", "Host: x\r\n"), one) != 0 {
		t.Error("a request without any part has an account")
	}
}

func TestAFullTableKeepsTheBanOfAClientThatGoesOn(t *testing.T) {
	l, _ := compileLimit(t, "errors = \"1/h\"\nban = \"1h\"\nsize = 100", nil)
	now := int64(time.Hour)
	fail := func(client int) time.Duration {
		now++
		w, wait := l.Watch(nil, netip.AddrFrom4([4]byte{198, 18, byte(client >> 8), byte(client)}), now)
		w.Failed(now)
		return wait
	}
	fail(0)
	fail(0)
	for other := 1; other < 1000; other++ {
		if fail(other); fail(0) == 0 {
			t.Fatalf("the ban is gone after %d other clients", other)
		}
	}
}
