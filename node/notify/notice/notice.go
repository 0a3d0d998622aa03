// Package notice tells people elsewhere what has happened: by a POST to a web address, or by mail.
//
// A Sender tries each event a few times, in order. Callers with a queue of their own use Attempts.
// Where it goes to may be a
// secret: no message of this package has more of an address than the host.
//
// It is not meant for other programs.
package notice

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"
)

// Message is what is told.
type Message struct {
	Text string // in one line
	Body []byte // the same for programs, as JSON

	delivery *delivery // nil: this is the only attempt
}

// Way takes a message to where it is read, within timeouts of its own. An error that is Final is
// not tried again.
type Way func(context.Context, Message) error

// Final is an error that another attempt would not mend.
type Final struct{ error }

func (f Final) Unwrap() error { return f.error }

// later is an error whose receiver has asked for a pause.
type later struct {
	error
	wait time.Duration
}

const (
	waitMost    = 10 * time.Minute // for a receiver that asks for it; all later messages wait too
	waitingMost = 256              // messages
)

// pauses are those between attempts.
var pauses = []time.Duration{time.Second, 5 * time.Second, 30 * time.Second, 2 * time.Minute}

// Sender takes messages one way, in order. Any goroutine may call its methods; Run runs once.
type Sender struct {
	way     Way
	log     *slog.Logger
	waiting chan Message

	mu sync.Mutex
	// mu guards the following.
	trouble string
}

// NewSender returns one that sends nothing before Run.
func NewSender(way Way, log *slog.Logger) *Sender {
	return &Sender{way: way, log: log, waiting: make(chan Message, waitingMost)}
}

// Send has m told. It never waits: when too many are on their way, m is lost.
func (s *Sender) Send(m Message) {
	select {
	case s.waiting <- m:
	default:
		s.note(errors.New("the notification queue is full"))
		s.log.Error("event notification dropped", "what", m.Text, "err", "the notification queue is full")
	}
}

// Trouble is why the last message was not told, or the present one is not yet; "": all is told.
func (s *Sender) Trouble() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.trouble
}

func (s *Sender) note(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.trouble = ""; err != nil {
		s.trouble = err.Error()
	}
}

// Run sends until ctx ends.
func (s *Sender) Run(ctx context.Context) {
	for {
		select {
		case m := <-s.waiting:
			s.send(ctx, m)
		case <-ctx.Done():
			return
		}
	}
}

func (s *Sender) send(ctx context.Context, m Message) {
	m.delivery = newDelivery()
	for attempt := 0; ; attempt++ {
		err := s.way(ctx, m)
		if ctx.Err() != nil {
			return
		}
		s.note(err)
		if err == nil {
			return
		}
		if errors.As(err, &Final{}) || attempt == len(pauses) {
			s.log.Error("event notification dropped", "what", m.Text, "err", err)
			return
		}
		asked, _ := errors.AsType[later](err)
		select {
		case <-time.After(max(pauses[attempt], min(asked.wait, waitMost))):
		case <-ctx.Done():
			return
		}
	}
}
