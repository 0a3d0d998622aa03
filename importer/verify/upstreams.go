package verify

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/fcgi"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/standin"
)

// fault is what servers of an upstream do wrong from the start.
type fault struct {
	story  string
	method string
	all    bool // It hits all servers but the backups, and not only the first.
	state  State
	closes bool
	status int
}

var faults = []fault{
	{story: "the servers are slow", method: "GET", all: true, state: Slow},
	{story: "a server closes its connections", method: "GET", closes: true},
	{story: "a server hangs", method: "GET", state: Hung},
	{story: "a server refuses connections", method: "POST", state: Down},
	{story: "the servers refuse connections", method: "GET", all: true, state: Down},
	{story: "a server closes its connections", method: "POST", closes: true},
	{story: "a server responds with 500", method: "GET", status: 500},
	{story: "a server responds with 502", method: "GET", status: 502},
	{story: "a server responds with 503", method: "GET", status: 503},
}

// upstreamDrill is one fault behind one location.
type upstreamDrill struct {
	standin.Upstream
	use int
	fault
}

// Upstreams compares nginx and skein while servers fail. It returns the number of drills, and the
// first difference of each location. The program must have called lab.Enter.
func (d Drills) Upstreams(ctx context.Context, upstreams []standin.Upstream) (drills int, found []PoolFinding, err error) {
	const unit, atOnce = 100 * time.Millisecond, 100
	var pending []upstreamDrill
	for _, f := range faults {
		for _, u := range upstreams {
			for use := range u.Uses {
				if len(pending) < maxDrills && (f.all || len(u.Backup) > 1) {
					pending = append(pending, upstreamDrill{u, use, f})
				}
			}
		}
	}
	drills = len(pending)
	for _, slowdown := range slowdowns[:3] { // A difference counts if it stays at a slower pace.
		var again []upstreamDrill
		found = nil
		for part := range slices.Chunk(pending, atOnce) {
			seen, err := d.playUpstreams(ctx, part, slowdown*unit)
			if err != nil {
				return 0, nil, err
			}
			for i, u := range part {
				if seen[0][i] == seen[1][i] {
					continue
				}
				again = append(again, u)
				if at := u.Uses[u.use]; !slices.ContainsFunc(found, func(f PoolFinding) bool { return f.Place == at }) {
					found = append(found, PoolFinding{at, u.Name, Finding{After: u.story, Subject: u.method + " requests", Original: seen[0][i], Import: seen[1][i]}})
				}
			}
		}
		pending = again
	}
	return drills, found, nil
}

// playUpstreams returns what the clients of nginx, and those of skein, have seen in each drill.
func (d Drills) playUpstreams(ctx context.Context, all []upstreamDrill, unit time.Duration) (seen [2][]string, err error) {
	text := "events { worker_connections 1000; }\nhttp {\naccess_log off;\nserver { listen 127.0.0.1:80; return 204; }\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		text += kind + "_temp_path " + kind + ";\n"
	}
	for slot, u := range all {
		text += u.Write(slot, unit)
	}
	text += "}\n"
	res, err := d.Convert([]byte(text))
	if err != nil {
		return seen, err
	}
	var wg sync.WaitGroup
	for n := range seen {
		b, failed := NewBench()
		if failed != nil {
			return seen, failed
		}
		defer func() { err = errors.Join(err, b.Close()) }()
		defer wg.Wait()
		command, failed := b.importedCommand(d.Skein, res)
		if n == 0 {
			command, failed = b.originalCommand(importer.Nginx, "nginx.conf")
		}
		asked := make([]atomic.Int64, len(all))
		for slot, u := range all {
			failed = errors.Join(failed, u.listen(b, slot, unit, &asked[slot]))
		}
		if err := errors.Join(failed, b.Write("nginx.conf", text)); err != nil {
			return seen, err
		}
		if _, _, err := b.start(ctx, []string{"GET http://ready/"}, command); err != nil {
			return seen, err
		}
		seen[n] = make([]string, len(all))
		for slot, u := range all {
			wg.Go(func() { seen[n][slot] = u.play(ctx, b, slot, unit, &asked[slot]) })
		}
	}
	wg.Wait()
	return seen, ctx.Err()
}

// listen starts the servers, which end with the bench. asked counts the requests of faulty ones.
func (u upstreamDrill) listen(b *Bench, slot int, unit time.Duration, asked *atomic.Int64) error {
	for i, backup := range u.Backup {
		var own fault
		if i == 0 || u.all && !backup {
			own = u.fault
		}
		if own.state == Down {
			continue
		}
		l, err := b.host.Listen("tcp", netip.AddrPortFrom(standin.SlotAddress(slot, i), 80).String())
		if err != nil {
			return err
		}
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				go own.serve(l, &peekedConn{c, bufio.NewReader(c)}, backup, unit, asked)
			}
		}()
	}
	return nil
}

func (f fault) serve(l net.Listener, c *peekedConn, backup bool, unit time.Duration, asked *atomic.Int64) {
	first, err := c.in.Peek(1)
	if err == nil && f.story != "" {
		asked.Add(1)
	}
	if f.state == Hung {
		io.Copy(io.Discard, c)
	}
	if err != nil || f.closes || f.state == Hung {
		c.Close()
		return
	}
	respond := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if f.state == Slow {
			time.Sleep(standin.SlowResponse * unit)
		}
		w.Header().Set("X-Server", map[bool]string{false: "a server", true: "a backup"}[backup])
		w.WriteHeader(cmp.Or(f.status, http.StatusOK))
	})
	if first[0] == fastCGIVersion {
		fcgi.Serve(&oneConn{l, c}, respond)
	} else {
		http.Serve(&oneConn{l, c}, respond)
	}
}

// play sends requests one after the other, and describes what has become of them.
func (u upstreamDrill) play(ctx context.Context, b *Bench, slot int, unit time.Duration, asked *atomic.Int64) string {
	c := &http.Client{Timeout: 50 * unit, Transport: &http.Transport{DialContext: b.host.Dial, DisableKeepAlives: true}}
	var seen []string
	send := func(n int) {
		for range n {
			outcome := "fail"
			q, _ := http.NewRequestWithContext(ctx, u.method, fmt.Sprintf("http://%v/%d", standin.Frontend(slot), u.use), nil) // It is valid.
			if resp, err := c.Do(q); err == nil {
				resp.Body.Close()
				if resp.StatusCode == http.StatusOK {
					outcome = "are served by " + resp.Header.Get("X-Server")
				}
			}
			standin.Add(&seen, outcome)
		}
	}
	if u.all {
		send(1)
		return seen[0]
	}
	send(3 * len(u.Backup))
	// skein ejects a server in the background. One that only lags gets a request after a second.
	time.Sleep(unit + time.Second)
	before := asked.Load()
	send(len(u.Backup))
	text := strings.Join(slices.Sorted(slices.Values(seen)), ", or ")
	if asked.Load() > before {
		text += "; the faulty server stays in use"
	}
	return text
}
