package verify

import (
	"fmt"
	"net"
	"net/http/cookiejar"
	"strings"
	"testing"
	"time"
)

// A listener never responds. The run ends after a few requests, and its error names them.
func TestRequestsThatStallEndTheRunAndAreNamed(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	requests := make([]request, 2*maxStalls)
	for i := range requests {
		if requests[i], err = parse(fmt.Sprintf("GET http://%v/%d", l.Addr(), i)); err != nil {
			t.Fatal(err)
		}
	}
	c := &client{idle: map[route]*peekedConn{}, timeout: 10 * time.Millisecond}
	c.jar, _ = cookiejar.New(nil) // It fails only for options.
	_, err = c.askAll(t.Context(), requests)
	for i, q := range requests {
		if got, want := strings.Contains(fmt.Sprint(err), q.line), i < maxStalls; got != want {
			t.Errorf("%s in the error %v: got %v, want %v", q.line, err, got, want)
		}
	}
}

func TestARequestThatStallsIsNoRefusal(t *testing.T) {
	for _, answers := range [][2]string{{stalled, "403"}, {"403", stalled}, {stalled, stalled}} {
		if got := testJudge().Compare([]Probe{{Line: "GET http://a.test/"}}, answers[:1], answers[1:]); len(got) != 1 {
			t.Errorf("%q: got %v, want one difference", answers, got)
		}
	}
}
