package main

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/servertest"
)

// patience is longer than the balancers' timeout for a response.
const patience = 70 * time.Second

const (
	badPath   = "/bad" // of the one request that harms a server
	phpScript = "/index.php"

	uploadTime = 1500 * time.Millisecond
)

// result is what the clients and servers of one round have seen.
type result struct {
	failed, failedGets int
	delayed            int           // These took over a second longer than their work.
	longest            time.Duration // The longest such delay.
	moved              int           // Responses from another server than the browser's last one.
	doubled            int           // POSTs that were executed more than once.
	atServers          int           // Requests and checks.

	served, repeated, badRuns       int // See the constants of count.
	checksPercent, lastSharePercent int
}

// clients are twenty browsers, each with its cookies.
type clients struct {
	transport *http.Transport
	browsers  [20]*http.Client
	running   sync.WaitGroup
	scenario  scenario

	mu sync.Mutex
	// mu guards the following.
	result     result
	lastServer map[*http.Client]string
}

func newClients(h *lab.Host) *clients {
	c := &clients{transport: &http.Transport{DialContext: h.Dial, MaxIdleConnsPerHost: 50}, lastServer: map[*http.Client]string{}}
	for i := range c.browsers {
		jar, _ := cookiejar.New(nil) // It never fails.
		c.browsers[i] = &http.Client{Transport: c.transport, Jar: jar, Timeout: patience}
	}
	return c
}

// run begins requests at random times until end, whatever becomes of the earlier ones.
func (c *clients) run(sc scenario, random *rand.Rand, end time.Time) {
	if sc.webSockets {
		for range c.browsers {
			c.running.Go(func() { c.session(end) })
		}
		return
	}
	workMs := cmp.Or(int(sc.work.Milliseconds()), 50)
	meanGap := float64(time.Second) / float64(cmp.Or(sc.rate, 100))
	for i, at := 0, time.Now(); at.Before(end); i++ {
		time.Sleep(time.Until(at))
		at = at.Add(time.Duration(random.ExpFloat64() * meanGap))
		method, query := "GET", fmt.Sprintf("work=%dms", workMs/2+random.IntN(workMs))
		if random.IntN(5) < max(sc.postFifths, 1) {
			method = "POST"
		}
		if random.IntN(10) < max(sc.oddTenths, 1) && sc.odd != "" {
			query = sc.odd
		}
		if sc.sticky && i < len(c.browsers) { // A browser has its cookie before it sends more.
			c.request(c.browsers[i], "GET", "/login", "")
			continue
		}
		c.running.Go(func() { c.request(c.browsers[i%len(c.browsers)], method, fmt.Sprintf("/%s/%d", method, i), query) })
	}
}

// request sends one request. It has succeeded if it gets the page of a server.
func (c *clients) request(browser *http.Client, method, path, query string) {
	began := time.Now()
	response, err := browser.Do(c.newRequest(browser, method, path+"?"+query))
	var server []byte
	if err == nil {
		server, err = io.ReadAll(response.Body)
		response.Body.Close()
	}
	work, _ := time.ParseDuration(strings.TrimPrefix(query, "work=")) // Other queries have none.
	if method == "POST" && c.scenario.uploads {
		work += uploadTime
	}
	failed := err != nil || !strings.HasPrefix(string(server), "web")
	c.count(failed, time.Since(began)-work)

	c.mu.Lock()
	defer c.mu.Unlock()
	if failed && method == "GET" {
		c.result.failedGets++
	}
	if last := c.lastServer[browser]; !failed && last != string(server) {
		c.lastServer[browser] = string(server)
		if last != "" {
			c.result.moved++
		}
	}
}

func (c *clients) newRequest(browser *http.Client, method, target string) *http.Request {
	app := c.scenario.app
	if app != nil && app.fastCGI {
		target = phpScript + target
	}
	var body io.Reader
	if method == "POST" {
		body = strings.NewReader("order")
	}
	q, _ := http.NewRequest(method, "http://"+frontAddress+target, body) // The URL is valid.
	if body != nil && c.scenario.uploads {
		q.Body = io.NopCloser(io.MultiReader(delay(uploadTime), body))
	}
	if app != nil {
		q.Header.Set("Visitor", fmt.Sprintf("%p", browser))
		// This is not sent. It makes Go repeat a POST after the end of a used connection, as browsers do.
		q.Header["Idempotency-Key"] = nil
	}
	return q
}

// delay is an empty reader that takes this long.
type delay time.Duration

func (d delay) Read([]byte) (int, error) {
	time.Sleep(time.Duration(d))
	return 0, io.EOF
}

// openWebSocket returns nil after a failure, which it counts.
func (c *clients) openWebSocket() io.ReadWriteCloser {
	q, _ := http.NewRequest("GET", "http://"+frontAddress+"/chat/room", nil) // The URL is valid.
	q.Header = http.Header{
		"Connection": {"Upgrade"}, "Upgrade": {"websocket"},
		"Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {servertest.WebSocketKey},
	}
	response, err := c.transport.RoundTrip(q)
	if err != nil || response.StatusCode != http.StatusSwitchingProtocols {
		c.count(true, 0)
		return nil
	}
	return response.Body.(io.ReadWriteCloser)
}

// session exchanges five messages a second until end, or until one gets no echo.
func (c *clients) session(end time.Time) {
	conn := c.openWebSocket()
	if conn == nil {
		return
	}
	defer conn.Close()
	var err error
	for message := make([]byte, 1); err == nil && time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		began, giveUp := time.Now(), time.AfterFunc(patience, func() { conn.Close() })
		if _, err = conn.Write(message); err == nil {
			_, err = conn.Read(message)
		}
		giveUp.Stop()
		c.count(err != nil, time.Since(began))
	}
}

func (c *clients) count(failed bool, delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if failed {
		c.result.failed++
	} else {
		c.result.served++
	}
	if delay > time.Second {
		c.result.delayed++
	}
	c.result.longest = max(c.result.longest, delay)
}

// wait returns the result when the last request has ended.
func (c *clients) wait() result {
	c.running.Wait()
	c.transport.CloseIdleConnections()
	return c.result
}
