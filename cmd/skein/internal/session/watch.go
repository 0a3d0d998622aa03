package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// WatchEvery is how often a page that goes on is drawn anew.
const WatchEvery = time.Second

// StatusToShow returns the status. Only programs get what each node reports of single servers.
func (c *Session) StatusToShow(ctx context.Context) (*document.Status, error) {
	if c.Machine() {
		return c.Agent().Status(ctx)
	}
	return c.Agent().BriefStatus(ctx)
}

// Watch draws a page of the cluster's status until it is interrupted.
func (c *Session) Watch(ctx context.Context, page func(*document.Status) term.View) error {
	return c.Redraw(ctx, func(ctx context.Context) (term.View, error) {
		s, err := c.StatusToShow(ctx)
		if err != nil {
			return term.View{}, err
		}
		return page(s), nil
	})
}

// Redraw draws a page until it is interrupted. If the agent goes away, it reports that and
// waits. In a pipe it reports it only once.
func (c *Session) Redraw(ctx context.Context, page func(context.Context) (term.View, error)) error {
	tick := time.NewTicker(WatchEvery)
	defer tick.Stop()
	said := ""
	var login Login
	for {
		ask, cancel := context.WithTimeout(ctx, 5*time.Second)
		v, err := page(ask)
		cancel()
		if ctx.Err() != nil {
			return nil
		}
		if login.Refused(err) {
			return err
		}
		if c.OutTTY {
			io.WriteString(c.Out, "\x1b[H\x1b[2J")
		}
		switch {
		case err == nil:
			said = ""
			if err := c.Present(v); err != nil {
				return err
			}
			if !c.OutTTY && !c.Machine() {
				fmt.Fprintln(c.Out)
			}
		case c.OutTTY || err.Error() != said:
			said = err.Error()
			c.ExitCode(err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// loginRetries is how often a login that has worked is tried again: an agent that has just started may not have the newest tokens yet.
const loginRetries = 10

// Login is what a command that goes on knows of its token or certificate. The zero value has not been tried.
type Login struct{ retries int }

// Refused takes the result of each request, and reports whether waiting is useless.
func (l *Login) Refused(err error) bool {
	if answer, ok := errors.AsType[*document.Error](err); !ok || answer.Code != document.CodeUnauthorized {
		l.retries = loginRetries
		return false
	}
	l.retries--
	return l.retries < 0
}
