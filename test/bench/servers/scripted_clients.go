package main

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// These clients cause their row's fault themselves, because it has to meet certain requests.

// evenly begins n calls of f within that time, and returns when all have ended.
func evenly(n int, within time.Duration, f func(i int)) {
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() { f(i) })
		time.Sleep(within / time.Duration(n))
	}
	running.Wait()
}

// slowPages requests pages of 1.5 s, while the first server sends its error page with 200.
func slowPages(_ context.Context, s *site, lasts time.Duration) error {
	if err := trouble("apology")(s); err != nil {
		return err
	}
	c := s.clients
	evenly(303, lasts, func(i int) { c.request(c.browsers[0], "GET", fmt.Sprint("/GET/", i), "work=1500ms") })
	return nil
}

// reconnects opens 300 WebSockets, while the first server needs 1.1 s for each.
func reconnects(_ context.Context, s *site, lasts time.Duration) error {
	if err := trouble("login=1100")(s); err != nil {
		return err
	}
	evenly(300, lasts, func(int) {
		if conn := s.clients.openWebSocket(); conn != nil {
			s.clients.count(conn.Close() != nil, 0)
		}
	})
	return nil
}

// stopsWithOpenGets crashes the first server four times, with 15 GETs open on reused connections.
// Their repetitions are wanted, so their paths do not count as duplicates.
func stopsWithOpenGets(_ context.Context, s *site, lasts time.Duration) error {
	const rounds = 4
	c := s.clients
	get := func(int) { c.request(c.browsers[0], "GET", "/open", "work=1000ms") }
	for range rounds {
		next := time.After(lasts / rounds)
		evenly(40, 100*time.Millisecond, get)
		time.AfterFunc(500*time.Millisecond, func() { _ = s.instances[0].get("/?crash") }) // It gets no response.
		evenly(30, 100*time.Millisecond, get)
		<-next
	}
	return nil
}
