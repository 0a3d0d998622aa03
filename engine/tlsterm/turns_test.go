package tlsterm

import (
	"crypto/tls"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// slowSide takes its time to choose a certificate, and notes whether too many did so at once.
type slowSide struct {
	chain     tls.Certificate
	computing atomic.Int64
	crowded   atomic.Bool
}

func (s *slowSide) begin(c net.Conn) *tls.Conn {
	return tls.Server(c, &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		defer s.computing.Add(-1)
		if s.computing.Add(1) > int64(cores) {
			s.crowded.Store(true)
		}
		time.Sleep(20 * time.Millisecond)
		return &s.chain, nil
	}})
}

func TestOneHandshakeForEachCoreComputesAndSilentClientsHaveNoTurn(t *testing.T) {
	var h Handshakes
	defer h.Close()
	side := &slowSide{chain: chain(t, "ecdsa", "a.test")}
	for range cores {
		fd, _ := pair(t)
		h.start(fd, side, time.Hour, nil, func(*Conn, Reason) {})
	}
	results := make(chan result, 4*cores)
	for range cap(results) {
		fd, client := pair(t)
		h.start(fd, side, time.Minute, nil, func(c *Conn, why Reason) { results <- result{c, why} })
		go tls.Client(client, &tls.Config{InsecureSkipVerify: true}).Handshake()
	}
	for range cap(results) {
		r := <-results
		if r.why != Done {
			t.Fatalf("a handshake has ended with reason %d", r.why)
		}
		unix.Close(r.conn.FD())
	}
	if side.crowded.Load() {
		t.Errorf("more than %d handshakes have computed at once", cores)
	}
}

func TestOnlyHandshakesThatWaitForAProcessorAreABacklog(t *testing.T) {
	var backlogs atomic.Int64
	h := Handshakes{Backlogged: func() { backlogs.Add(1) }}
	defer h.Close()
	side := &slowSide{chain: chain(t, "ecdsa", "a.test")}
	for want := range int64(2) {
		h.turns.unstarted.Add(want) // It stands for a worker that the scheduler has not run yet.
		for range 2 {               // The second one finds an idle worker.
			fd, client := pair(t)
			done := make(chan *Conn, 1)
			h.start(fd, side, time.Minute, nil, func(c *Conn, _ Reason) { done <- c })
			if err := tls.Client(client, &tls.Config{InsecureSkipVerify: true}).Handshake(); err != nil {
				t.Fatal(err)
			}
			_ = unix.Close((<-done).FD())
		}
		if got := backlogs.Load(); min(got, 1) != want || h.turns.unstarted.Load() != want {
			t.Errorf("with %d waiting: %d backlogs, and %d count as waiting", want, got, h.turns.unstarted.Load())
		}
	}
}
