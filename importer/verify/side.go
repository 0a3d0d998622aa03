package verify

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/standin"
)

// side is one program's part of a drill: its servers and its clients.
type side struct {
	bench    *Bench
	pool     *standin.Pool
	slot     int
	unit     time.Duration
	attempts chan attempt
	servers  []*scripted

	ports    []map[string]bool // The checks of each server have gone there.
	open     []served
	clients  int // So many have connected.
	reached  map[served]bool
	previous int // It is the server of a sticky pool's clients before the last change.
}

// served is a client, or without conn what became of it.
type served struct {
	server int // It is -1 if no server has responded.
	layers string
	conn   *peekedConn
}

func newSide(b *Bench, p *standin.Pool, slot int, unit time.Duration, attempts chan attempt) *side {
	s := &side{bench: b, pool: p, slot: slot, unit: unit, attempts: attempts, previous: -1}
	for i := range p.Servers {
		s.ports = append(s.ports, map[string]bool{})
		addresses := []netip.Addr{standin.SlotAddress(slot, 2*i)}
		if p.Servers[i].OtherAddress {
			addresses = append(addresses, addresses[0].Next())
		}
		s.servers = append(s.servers, &scripted{bench: b, pool: p, unit: unit, index: i, addresses: addresses})
	}
	return s
}

func (s *side) close() {
	for _, server := range s.servers {
		server.set(Down) // It cannot fail.
		server.dismiss()
	}
	for _, c := range s.open {
		c.conn.Close()
	}
}

// awaitChecks waits until each of the servers has had so many whole checks from now on. It gives up
// when they are long overdue, because a wrong import may not check at all.
func (s *side) awaitChecks(ctx context.Context, servers []int, checks int) {
	const spare = standin.SlotSize - 1
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second+time.Duration(10*(checks+1))*s.unit)
	defer cancel()
	for len(s.attempts) > 0 {
		<-s.attempts
	}
	// Attempts arrive in order, so those behind this one have begun after the call.
	s.bench.host.Dial(ctx, "tcp", netip.AddrPortFrom(standin.SlotAddress(s.slot, spare), 1).String())
	missing, seen, counting := map[int]bool{}, map[attempt]int{}, false
	for _, i := range servers {
		if s.pool.Servers[i].Checked {
			missing[i] = true
		}
	}
	for len(missing) > 0 {
		select {
		case <-ctx.Done():
			return
		case a := <-s.attempts:
			i := a.address / 2
			if counting = counting || a.address == spare; !counting || i >= len(s.servers) {
				continue
			}
			s.ports[i][[]string{"port ", "its other address, port "}[a.address%2]+fmt.Sprint(a.port)] = true
			if seen[a]++; seen[a] > checks*s.pool.Check.Connections {
				delete(missing, i)
			}
		}
	}
}

// checks describes what the checks of a server have sent.
func (s *side) checks(i int) string {
	if len(s.ports[i]) == 0 {
		return "no check"
	}
	return strings.Join(append(slices.Sorted(maps.Keys(s.ports[i])), s.servers[i].received()...), "; ")
}

// connect opens the connections of n more clients, and keeps those that a server has accepted.
func (s *side) connect(n int) error {
	var all []*peekedConn
	err := s.bench.host.Run(func() error {
		for range n {
			from := netip.AddrFrom4([4]byte{198, 18, 200, 1})
			if s.clients++; !s.pool.Sticky {
				from = netip.AddrFrom4([4]byte{198, 18, byte(201 + s.clients%47), byte(s.clients * 37)})
			}
			d := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0)), KeepAlive: -1}
			c, err := d.Dial("tcp", standin.Frontend(s.slot).String())
			if err != nil {
				s.reached[served{server: -1}] = true
				continue
			}
			fmt.Fprintf(c, "%s%d HTTP/1.1\r\nHost: www.example.com\r\n\r\n", clientHello, s.clients)
			all = append(all, &peekedConn{c, bufio.NewReaderSize(c, 256)})
		}
		return nil
	})
	end := time.Now().Add(answerTimeout)
	for _, c := range all {
		c.SetReadDeadline(end)
		number, layers, _ := strings.Cut(nextLine(c), " ")
		server, failed := strconv.Atoi(number)
		if failed != nil {
			server = -1
			c.Close()
		} else {
			s.open = append(s.open, served{server, layers, c})
		}
		s.reached[served{server: server, layers: layers}] = true
	}
	return err
}

// nextLine returns the next line of a scripted server to its client, or "" if none comes.
func nextLine(c *peekedConn) string {
	for {
		line, err := c.in.ReadString('\n')
		if text, is := strings.CutPrefix(line, servedBy); is {
			return strings.TrimSpace(text)
		}
		if err != nil || strings.HasPrefix(line, "HTTP/1.1 50") || strings.HasPrefix(line, "HTTP/1.0 50") {
			return ""
		}
	}
}

// name returns how a server is called in the comparison. Which server a sticky client gets is
// each program's own choice.
func (s *side) name(server int) string {
	switch {
	case !s.pool.Sticky:
		return s.pool.Servers[server].Name
	case server == s.previous:
		return "the server in use"
	}
	return "a new server"
}

// chosen describes the servers that clients have reached. A client that fails while others are
// served does not count, because skein always tries another server.
func (s *side) chosen() string {
	var names []string
	for c := range s.reached {
		if c.server >= 0 {
			names = append(names, strings.TrimSpace(s.name(c.server)+" "+c.layers))
		}
	}
	if slices.Sort(names); names == nil {
		return "no server"
	}
	return strings.Join(names, ", ")
}

// survivors ends the open connections, and reports for each server whether it still had them.
func (s *side) survivors() map[string]bool {
	for _, server := range s.servers {
		server.dismiss()
	}
	kept := map[string]bool{}
	end := time.Now().Add(answerTimeout)
	for _, c := range s.open {
		c.conn.SetReadDeadline(end)
		kept[s.name(c.server)] = nextLine(c.conn) != ""
		c.conn.Close()
	}
	s.open = nil
	return kept
}
