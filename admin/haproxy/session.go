package haproxy

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/internal/base/panics"
	"github.com/skeinlb/skein/internal/watch"
)

// Bounds of a socket. Further clients wait in its backlog.
const (
	maxSessions    = 32
	maxLine        = 64 << 10 // also of the entries that follow a command
	idleTimeout    = 2 * time.Minute
	commandTimeout = 30 * time.Second
)

// accept serves the clients of s until it is closed. Their sessions end then, because the level or
// the permissions that have admitted them may be gone.
func (a *Adapter) accept(ctx context.Context, s *socket) {
	var wg sync.WaitGroup
	defer wg.Wait()
	places := make(chan struct{}, maxSessions)
	for {
		places <- struct{}{}
		c, err := s.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil { // The process lacks descriptors.
			watch.Next(ctx, time.After(lookEvery))
			<-places
			continue
		}
		wg.Go(func() {
			defer func() { <-places }()
			defer c.Close()
			defer context.AfterFunc(ctx, func() { interrupt(c) })()
			panics.Catch(a.from.Log, func() { a.serve(ctx, c, level(slices.Index(levels, s.Level))) })
		})
	}
}

// interrupt ends the wait for a command, and leaves the session a moment to tell its client.
func interrupt(c net.Conn) {
	c.SetReadDeadline(time.Now())
	time.AfterFunc(time.Second, func() { c.Close() })
}

// closing ends an interrupted session. Scripts would take an empty answer for success.
const closing = "The socket is closing, and your last command may not have run. Connect again.\n\n"

// level is what a session may do. Each permits all that the lower ones do.
type level int

const (
	userLevel level = iota
	operatorLevel
	adminLevel
)

var levels = []string{"user", "operator", "admin"}

// session is one connection to a socket.
type session struct {
	*Adapter
	cluster *client.Client // It is nil without a cluster.
	out     *bufio.Writer
	level   level
	idle    time.Duration
	payload []string // These lines have followed a command that ends in "<<".

	interactive, quit bool
}

// serve runs one line of commands, or after `prompt` one after the other.
func (a *Adapter) serve(ctx context.Context, c net.Conn, l level) {
	s := &session{Adapter: a, out: bufio.NewWriter(c), level: l, idle: idleTimeout}
	if a.api != nil {
		s.cluster = a.api.Client(callerOf(c) + "@" + a.from.Node + " (haproxy socket)")
		defer s.cluster.Close()
	}
	in := bufio.NewReaderSize(c, maxLine)
	for first := true; !s.quit && (first || s.interactive || in.Buffered() > 0); first = false {
		c.SetDeadline(time.Now().Add(s.idle))
		if ctx.Err() != nil { // The new deadline may have replaced that of interrupt.
			break
		}
		line, err := s.read(in)
		if errors.Is(err, bufio.ErrBufferFull) {
			fmt.Fprintf(c, "The command is longer than %d KiB.\n\n", maxLine>>10)
		}
		// A page in a browser can send a request to a TCP socket, with commands in its body.
		if err != nil || strings.Contains(line, " HTTP/1.") {
			break
		}
		commands, payload := split(line), s.payload
		for i, words := range commands {
			if s.payload = nil; i == len(commands)-1 {
				s.payload = payload
			}
			if ctx.Err() != nil {
				break
			}
			c.SetDeadline(time.Now().Add(2 * commandTimeout))
			s.run(ctx, words)
			if s.quit {
				break
			}
			s.out.WriteString("\n")
			if s.interactive {
				s.out.WriteString("> ")
			}
			// A client that hangs loses its place. A script may have left without reading, and its
			// commands still count.
			if errors.Is(s.out.Flush(), os.ErrDeadlineExceeded) {
				return
			}
		}
	}
	if ctx.Err() != nil {
		io.WriteString(c, closing)
	}
}

// read returns the next line, and stores its payload.
func (s *session) read(in *bufio.Reader) (string, error) {
	next := func() (string, error) {
		line, err := in.ReadSlice('\n')
		if err == io.EOF && len(line) > 0 {
			err = nil
		}
		return strings.TrimSpace(string(line)), err
	}
	line, err := next()
	line, more := strings.CutSuffix(line, "<<")
	s.payload = nil
	for size := 0; more && err == nil; {
		entry, err := next()
		size += len(entry)
		switch {
		case size > maxLine:
			return "", bufio.ErrBufferFull
		case err != nil && err != io.EOF:
			return "", err
		case entry == "":
			return line, nil
		}
		s.payload = append(s.payload, entry)
	}
	return line, err
}

var (
	token   = regexp.MustCompile(`;|(?:\\.|[^\s;])+`)
	escaped = regexp.MustCompile(`\\(.)`)
)

// split returns the words of each command in a line. An empty line asks for help.
func split(line string) [][]string {
	all := [][]string{nil}
	for _, t := range token.FindAllString(cmp.Or(line, "help"), -1) {
		if t == ";" {
			all = append(all, nil)
		} else {
			all[len(all)-1] = append(all[len(all)-1], escaped.ReplaceAllString(t, "$1"))
		}
	}
	return slices.DeleteFunc(all, func(words []string) bool { return words == nil })
}
