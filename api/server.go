package api

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/base/panics"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/internal/tail"
	"github.com/skeinlb/skein/internal/watch"
)

// Bounds of the API. A configuration of 4 MiB is at most twice that as JSON.
const (
	maxBody      = limits.RequestBytes
	maxBackup    = limits.BackupBytes
	maxLogin     = 4 << 10
	headTimeout  = 5 * time.Second
	readTimeout  = 30 * time.Second
	writeTimeout = 2 * time.Minute // an apply waits for slow nodes
	idleTimeout  = 2 * time.Minute
	stopTimeout  = 2 * time.Second
	replayWait   = 3 * time.Second // from the start, until requests no longer wait for the log
)

// Server answers the admin API. Any number of Serve calls may run at once.
type Server struct {
	opts Options
	mux  *http.ServeMux
	by   map[string]route // by pattern of mux

	created time.Time

	parts
}

// New returns a server of o. It listens nowhere yet.
func New(o Options) *Server {
	if o.Tail == nil {
		o.Tail = new(tail.Hub)
	}
	s := &Server{opts: o, mux: http.NewServeMux(), created: time.Now()}
	s.parts = newParts(o, s.isAct)
	s.route()
	return s
}

// Handler returns the API as a handler, for tests.
func (s *Server) Handler() http.Handler { return s.mux }

// Listen opens the unix socket at path for the owner and the group of the data directory. It replaces what a dead agent left and
// refuses to replace a living one's.
func Listen(path string) (net.Listener, error) {
	l, err := net.Listen("unix", path)
	if errors.Is(err, syscall.EADDRINUSE) {
		// A plain file refuses connections as a dead agent's socket does.
		if info, statErr := os.Lstat(path); statErr == nil && info.Mode()&fs.ModeSocket == 0 {
			return nil, fmt.Errorf("listen on %s: a file with that name exists and is not a socket", path)
		}
		if c, dialErr := net.DialTimeout("unix", path, time.Second); dialErr == nil {
			c.Close()
			return nil, fmt.Errorf("listen on %s: another agent answers there", path)
		} else if !errors.Is(dialErr, syscall.ECONNREFUSED) {
			return nil, fmt.Errorf("listen on %s: it exists: %w", path, dialErr)
		}
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("remove the socket of a dead agent: %w", err)
		}
		l, err = net.Listen("unix", path)
	}
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", path, err)
	}
	if err := os.Chmod(path, 0o660); err != nil {
		l.Close()
		return nil, fmt.Errorf("set the mode of %s: %w", path, err)
	}
	return l, nil
}

// Serve answers on l until ctx ends, then lets requests under way finish for a moment. It closes l.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	return s.serve(ctx, handler.PlainListener{Listener: l}, s.mux)
}

func (s *Server) serve(ctx context.Context, l net.Listener, h http.Handler) error {
	srv := &http.Server{
		Handler:           panics.Handler(s.opts.Log, s.afterReplay(h)),
		ReadHeaderTimeout: headTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    handler.MaxHead,
		ConnContext: func(c context.Context, conn net.Conn) context.Context {
			return handler.WithEnding(handler.WithCaller(c, conn), ctx.Done())
		},
		ErrorLog: slog.NewLogLogger(s.opts.Log.Handler(), slog.LevelDebug),
	}
	stopped := make(chan struct{})
	done := make(chan struct{})
	go func() { // ends with ctx or with Serve
		defer close(done)
		select {
		case <-ctx.Done():
			ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
			defer cancel()
			if srv.Shutdown(ctx) != nil {
				srv.Close()
			}
		case <-stopped:
		}
	}()
	err := srv.Serve(l)
	close(stopped)
	<-done
	s.peers.CloseIdle()
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serve the API on %s: %w", l.Addr(), err)
}

// afterReplay holds requests back while a new agent reads its log. systemd reports the start
// earlier, and the next command of a script would not find its node, server or configuration.
// Questions about this node and the status do not wait, because they show how far it is.
func (s *Server) afterReplay(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		left, path := replayWait-time.Since(s.created), r.URL.Path
		exempt := path == "/v1/status" || path == "/v1/node" || strings.HasPrefix(path, "/v1/node/")
		if s.opts.Started != nil && left > 0 && !exempt {
			watch.Next(r.Context(), time.After(left), s.opts.Started)
		}
		h.ServeHTTP(w, r)
	})
}

// handle turns a handler's error into an answer. It is the only place that does.
func (s *Server) handle(h handler.Func) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(handler.WithNode(r.Context(), s.opts.Self))
		r.Body = http.MaxBytesReader(w, r.Body, bodyLimit(r))
		var err error
		if panics.Catch(s.opts.Log, func() { err = h(w, r) }) {
			err = document.Errorf(document.CodeInternal, "the agent's log has the cause: please report it. `skein status` shows whether a change was made",
				"internal error in the agent")
		}
		if err == nil {
			return
		}
		e := *handler.AsError(err)
		if v := s.opts.Views.Get(); errors.Is(err, handler.ErrNoLeader) && s.opts.TakeOver != nil && v.Founded() {
			e.Hint += ". " + status.TakeoverHint(v.Level())
		}
		e.Message, e.Hint = redact.Text(e.Message), redact.Text(e.Hint)
		if e.Code == document.CodeInternal {
			s.opts.Log.Error("api request failed", "method", r.Method, "path", s.concealer.Text(r.URL.Path), "err", e.Message)
		}
		handler.WriteJSON(w, e.Status(), e)
	})
}

// bodyLimit is how large a request may be. A backup has all certificates in it.
func bodyLimit(r *http.Request) int64 {
	switch r.URL.Path {
	case "/v1/restore", "/v1/restore/plan":
		return maxBackup
	case "/v1/session": // anybody may send one
		return maxLogin
	}
	return maxBody
}
