package main

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"
)

// scenario is a row of the table. By default two servers get 100 requests a second, a fifth of them
// POSTs, with 25 to 75 ms of work each.
type scenario struct {
	name  string
	lasts time.Duration     // Requests go on for so long after the start of the event.
	event func(*site) error // It may be nil.

	http2      bool // The balancer speaks it to the servers.
	webSockets bool // Twenty sessions replace the requests. Each has failed if it ends.
	named      bool // The servers have DNS names, with a TTL of ten minutes.
	sticky     bool
	far        bool // The first server is 200 ms away.
	overloads  bool // The table has the requests that the servers got.

	rate    int    // Requests a second; 0 means 100.
	workers int    // Of each server; 0 means unlimited.
	odd     string // This query replaces that of every tenth request.

	// The following are for ordinary days.
	app     *application  // nil: the servers are those of servertest.
	servers int           // 0 means two.
	program clientProgram // It replaces the built-in clients.
	bounds  counts
	alone   bool // The row needs so much CPU time that no other runs beside it.

	work        time.Duration // The mean work of a request; 0 means 50 ms.
	postFifths  int           // So many of five requests are POSTs; 0 means one.
	oddTenths   int           // So many of ten requests are odd; 0 means one.
	uploads     bool          // The body of a POST takes 1.5 s.
	costlyCheck bool          // The check works as long as a page.
	canary      bool          // The weights are 99 and 1.
	sharedName  bool          // One DNS name has the addresses of all servers.
	tls         bool
}

func scenarios() []scenario {
	const second = time.Second
	powerLoss := func(s *site) error { return s.hosts[0].PowerOff() }
	return []scenario{
		{name: "a server crashes", lasts: 8 * second, event: func(s *site) error { s.servers[0].Crash(); return nil }},
		{name: "it loses power", lasts: 15 * second, event: powerLoss},
		{name: "the same with HTTP/2", lasts: 15 * second, event: powerLoss, http2: true},
		{name: "the same with WebSockets", lasts: 15 * second, event: powerLoss, webSockets: true},
		{name: "it freezes", lasts: 15 * second, event: func(s *site) error { s.servers[0].Freeze(true); return nil }},
		{name: "it responds with 503", lasts: 15 * second, event: func(s *site) error { s.servers[0].Failing.Store(true); return nil }},
		{name: "its cable is out for 14 s", lasts: 20 * second, event: cut(14*second, 0)},
		{name: "both get new addresses in turn", lasts: 25 * second, event: replaceInTurn, named: true},
		{name: "the network is away for 6 s", lasts: 12 * second, event: cut(6*second, 0, 1)},
		{name: "both stall for 6 s", lasts: 12 * second, event: stallBoth},

		{name: "harmless: long polls", lasts: 10 * second, odd: "work=15s", rate: 10},
		{name: "harmless: a report of 8 s, one worker each", lasts: 14 * second, event: slowReport, workers: 1, rate: 10},
		{name: "harmless: a server 200 ms away", lasts: 10 * second, far: true},
		{name: "harmless: sticky clients, a cut of 2 s", lasts: 8 * second, event: cut(2*second, 0), sticky: true},
		{name: "harmless: the balancer pauses for 2 s", lasts: 8 * second, event: pauseBalancer, sticky: true},
		{name: "harmless: servers at 70 % load", lasts: 15 * second, workers: 2, rate: 56},
		{name: "harmless: one client causes 503s", lasts: 10 * second, odd: "status=503"},
		{name: "harmless: servers at 125 % load", lasts: 15 * second, workers: 2, overloads: true},
	}
}

// cut returns the event in which these servers lose their network for a time.
func cut(lasts time.Duration, servers ...int) func(*site) error {
	return func(s *site) (err error) {
		for _, i := range servers {
			err = errors.Join(err, s.world.Cut(s.hosts[i]))
		}
		time.Sleep(lasts)
		return errors.Join(err, s.world.Heal())
	}
}

func stallBoth(s *site) error {
	for _, server := range s.servers {
		server.Freeze(true)
		defer server.Freeze(false)
	}
	time.Sleep(6 * time.Second)
	return nil
}

// replaceInTurn stops each server gracefully, and starts it under its name on another host.
func replaceInTurn(s *site) error {
	for i, server := range s.servers {
		if err := errors.Join(server.Shutdown(), s.hosts[i].PowerOff(), s.startServer(i)); err != nil {
			return err
		}
		time.Sleep(8 * time.Second)
	}
	return nil
}

func slowReport(s *site) error {
	s.clients.request(s.clients.browsers[0], "GET", "/report", "work=8s")
	return nil
}

func pauseBalancer(s *site) error {
	err := s.front.Signal(unix.SIGSTOP)
	time.Sleep(2 * time.Second)
	return errors.Join(err, s.front.Signal(unix.SIGCONT))
}
