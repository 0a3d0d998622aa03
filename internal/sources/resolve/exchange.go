package resolve

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

const (
	// suspect is the number of records from which an answer by UDP may be a part of a longer list.
	// Consul cuts lists to the datagram's size, or to three records, without setting the TC bit.
	suspect = 3
	// confirmTime bounds the query by TCP for such a list. If it fails, the datagram counts.
	confirmTime = time.Second
	// fileLife is the life of an answer from /etc/hosts, which Go reads again after 5 s.
	fileLife = 5 * time.Second
)

// session carries the queries of one lookup. Go's resolver decides what is asked and of whom, as
// the host's files say. The session learns what that resolver does not report: the life of the
// answers, and whether a query has failed.
type session struct {
	hasNext bool // Another session follows with another server if this one is silent.

	mu sync.Mutex
	// mu guards the following.
	ttl      uint32                         // the least, in seconds
	queries  map[dnsmessage.Question]result // the best result of each, since conclude
	silent   map[string]bool                // servers that have let a query time out
	answerer string                         // the server that has answered last
}

type result uint8

const (
	unanswered result = iota
	refused           // with SERVFAIL, REFUSED or the like
	settled           // with records, or with the statement that there are none
)

func newSession() *session {
	return &session{ttl: math.MaxUint32, queries: map[dnsmessage.Question]result{}, silent: map[string]bool{}}
}

// life is how long all of the answers are true.
func (s *session) life() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ttl == math.MaxUint32 {
		return fileLife
	}
	return time.Duration(s.ttl) * time.Second
}

// answeredBy reports whether the last answer has come from that address.
func (s *session) answeredBy(server netip.Addr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	at, err := netip.ParseAddrPort(s.answerer)
	return err == nil && at.Addr() == server
}

// conclude ends the search for one name, whose outcome is err. "No such host" is an answer only if
// it is true of every name of the search list, and Go reports it if it is true of one.
func (s *session) conclude(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer clear(s.queries)
	for q, r := range s.queries {
		if r != settled && notFound(err) {
			return &net.DNSError{Err: "the resolver fails for " + q.Name.String(), IsTimeout: r == unanswered}
		}
	}
	return err
}

// admit notes a query, unless it is not to be sent. As in the C library, a search ends at a name for
// which no server answers: a later domain of the list may have another host of that name.
func (s *session) admit(q dnsmessage.Question, server string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for other, r := range s.queries {
		if r == unanswered && other != q {
			return false
		}
	}
	s.queries[q] = max(s.queries[q], unanswered)
	// A lookup waits for a silent server only once, if there is another one.
	return !s.silent[server] || !s.hasNext && (s.answerer == "" || s.answerer == server)
}

func (s *session) note(q dnsmessage.Question, server string, answer *dnsmessage.Message, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.silent[server] = errors.Is(err, os.ErrDeadlineExceeded); err != nil {
		return
	}
	r := refused
	if answer.RCode == dnsmessage.RCodeSuccess || answer.RCode == dnsmessage.RCodeNameError {
		r = settled
	}
	s.queries[q], s.answerer = max(s.queries[q], r), server
	for _, record := range answer.Answers {
		s.ttl = min(s.ttl, record.Header.TTL)
	}
}

func (s *session) dial(ctx context.Context, network, server string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, server)
	if err != nil {
		return nil, err
	}
	return &exchange{Conn: c, ctx: ctx, session: s, server: server}, nil
}

// exchange is the connection for one query. It is no net.PacketConn, so Go's resolver puts the
// length before each message, and takes answers of any size.
type exchange struct {
	net.Conn
	ctx     context.Context
	session *session
	server  string
	answer  bytes.Reader
}

func (e *exchange) Read(b []byte) (int, error) { return e.answer.Read(b) }

// Write sends a query and waits for its answer.
func (e *exchange) Write(framed []byte) (int, error) {
	if e.session.hasNext {
		_ = e.SetDeadline(time.Now().Add(serverTime))
	}
	defer context.AfterFunc(e.ctx, func() { _ = e.SetDeadline(time.Unix(1, 0)) })()
	var query dnsmessage.Message
	if len(framed) < 2 || query.Unpack(framed[2:]) != nil || len(query.Questions) != 1 {
		return 0, errors.New("the query is malformed")
	}
	q := query.Questions[0]
	if !e.session.admit(q, e.server) {
		return 0, os.ErrDeadlineExceeded
	}
	raw, answer, err := roundTrip(e.Conn, framed, &query)
	if _, udp := e.Conn.(net.PacketConn); udp && err == nil && !answer.Truncated && len(answer.Answers) >= suspect {
		if all, whole := e.byTCP(framed, &query); whole != nil && len(whole.Answers) > len(answer.Answers) {
			raw, answer = all, whole
		}
	}
	if e.session.note(q, e.server, answer, err); err != nil {
		return 0, err
	}
	e.answer.Reset(append(binary.BigEndian.AppendUint16(nil, uint16(len(raw))), raw...))
	return len(framed), nil
}

// byTCP repeats a query by TCP. It returns nil if that fails.
func (e *exchange) byTCP(framed []byte, query *dnsmessage.Message) ([]byte, *dnsmessage.Message) {
	deadline := time.Now().Add(confirmTime)
	c, err := (&net.Dialer{Deadline: deadline}).DialContext(e.ctx, "tcp", e.server)
	if err != nil {
		return nil, nil
	}
	defer c.Close()
	_ = c.SetDeadline(deadline)
	raw, answer, _ := roundTrip(c, framed, query)
	return raw, answer
}

// roundTrip sends a query, and returns the header and the answer section of its response.
func roundTrip(c net.Conn, framed []byte, query *dnsmessage.Message) ([]byte, *dnsmessage.Message, error) {
	_, udp := c.(net.PacketConn)
	if udp {
		framed = framed[2:]
	}
	_, err := c.Write(framed)
	for err == nil {
		var raw []byte
		if raw, err = receive(c, udp); err != nil {
			break
		}
		var p dnsmessage.Parser
		head, malformed := p.Start(raw)
		if malformed == nil && head.Response && head.ID == query.ID && repeats(&p, query.Questions[0]) {
			records, _ := p.AllAnswers() // A truncated message may end in a record.
			return raw, &dnsmessage.Message{Header: head, Answers: records}, nil
		}
	}
	return nil, nil, err
}

// repeats reads the questions of a response, and reports whether it is one to q (RFC 5452 9.1). Some
// servers leave the question out of an error.
func repeats(p *dnsmessage.Parser, q dnsmessage.Question) bool {
	all, err := p.AllQuestions()
	if err != nil || len(all) == 0 {
		return err == nil
	}
	return all[0].Type == q.Type && strings.EqualFold(all[0].Name.String(), q.Name.String())
}

func receive(c net.Conn, udp bool) ([]byte, error) {
	b := make([]byte, 4096)
	if udp {
		n, err := c.Read(b)
		return b[:n], err
	}
	if _, err := io.ReadFull(c, b[:2]); err != nil {
		return nil, err
	}
	b = make([]byte, binary.BigEndian.Uint16(b))
	_, err := io.ReadFull(c, b)
	return b, err
}
