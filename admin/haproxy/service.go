package haproxy

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/config"
)

// Fill returns c with this process's own socket for each backend that the adapter serves. The
// sockets listen before the engine has c, so that no request finds one closed. inForce is the
// configuration that the engine has now, or nil.
func (a *Adapter) Fill(c, inForce *config.Config) (*config.Config, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for name, l := range a.services {
		if serviceOf(c, name) == nil && serviceOf(inForce, name) == nil {
			l.Close()
			delete(a.services, name)
		}
	}
	out := c
	for i, b := range c.Backends {
		if b.HAProxy == nil {
			continue
		}
		backend, server := *b, *b.Servers[0]
		server.Socket += "-" + a.token + "/" + b.Name
		if a.services[b.Name] == nil && !a.ended {
			l, err := net.Listen("unix", server.Socket)
			if err != nil {
				return nil, fmt.Errorf("serve backend %q: %w", b.Name, err)
			}
			a.services[b.Name] = ownListener{l}
			if a.http != nil {
				go a.http.Serve(a.services[b.Name]) // It ends with the listener.
			}
		}
		if out == c {
			out = new(*c)
			out.Backends = slices.Clone(c.Backends)
		}
		backend.Servers = []*config.Server{&server}
		out.Backends[i] = &backend
	}
	return out, nil
}

func serviceOf(c *config.Config, backend string) *config.HAProxyService {
	if c == nil || c.Backend(backend) == nil {
		return nil
	}
	return c.Backend(backend).HAProxy
}

func (a *Adapter) startServices(h http.Handler) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.http = &http.Server{Handler: h, ReadTimeout: commandTimeout, WriteTimeout: commandTimeout, IdleTimeout: time.Hour}
	for _, l := range a.services {
		go a.http.Serve(l) // It ends with the listener.
	}
}

// Close ends the statistics and the metrics. It is called when the engine has ended.
func (a *Adapter) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
	for _, l := range a.services {
		l.Close()
	}
	if a.http != nil {
		a.http.Close()
	}
}

// ownListener accepts only this process. An abstract socket has no permissions, and other users of
// the host must not get past the login of the route.
type ownListener struct{ net.Listener }

func (l ownListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if peer := peerOf(c); peer != nil && int(peer.Pid) == os.Getpid() {
			return c, nil
		}
		c.Close()
	}
}

const (
	maxReaders = 8        // So many HTTP responses are made at once. Each has a copy of all counters.
	maxUnsent  = 64 << 20 // Beyond these bytes, a finished response still counts as one of them.
)

// send makes a whole response before it writes any, so that clients which do not read keep nobody
// else waiting.
func (a *Adapter) send(w http.ResponseWriter, r *http.Request, write func(io.Writer, *table)) {
	select {
	case a.readers <- struct{}{}:
	case <-r.Context().Done():
		return
	}
	release := sync.OnceFunc(func() { <-a.readers })
	defer release()
	var body bytes.Buffer
	write(&body, a.table())
	size := int64(body.Cap())
	defer a.unsent.Add(-size)
	if a.unsent.Add(size) <= maxUnsent {
		release()
	}
	w.Write(body.Bytes()) // The connection is closed after an error.
}

func (a *Adapter) serveHTTP(w http.ResponseWriter, r *http.Request) {
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	service := serviceOf(a.from.Served.Get(), path.Base(local.String()))
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "text/plain")
	options := strings.FieldsFunc(r.RequestURI, func(c rune) bool { return c == ';' || c == '?' || c == '&' })
	switch {
	case service == nil:
		http.Error(w, "the configuration is changing; try again", http.StatusServiceUnavailable)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "this page changes nothing: use the socket, the dashboard or `skein server`", http.StatusMethodNotAllowed)
	case service.Metrics:
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		a.send(w, r, func(body io.Writer, t *table) { writeMetrics(body, t.within(service.Scope), a.info(t), r.URL.Query()) })
	case slices.Contains(options, "csv"):
		a.send(w, r, func(body io.Writer, t *table) {
			writeCSV(body, selected(t.within(service.Scope), options, service.Legends))
		})
	case slices.Contains(options, "json"), slices.Contains(options, "typed"):
		http.Error(w, "skein has these statistics only with ;csv. `skein status -o json` has its own", http.StatusNotImplemented)
	default:
		p := a.newPage(r, options)
		p.setHeaders(w.Header())
		a.send(w, r, func(body io.Writer, t *table) {
			p.write(body, selected(t.within(service.Scope), options, service.Legends))
		})
	}
}

// selected applies the options of a URL. As in HAProxy, addresses are shown only with legends.
func selected(rows []*row, options []string, legends bool) []*row {
	return slices.DeleteFunc(rows, func(r *row) bool {
		if !legends {
			delete(r.values, "addr")
		}
		return slices.ContainsFunc(options, func(option string) bool {
			if part, is := strings.CutPrefix(option, "scope="); is {
				return !strings.Contains(strings.ToLower(r.proxy), strings.ToLower(part))
			}
			return r.kind == serverRow && (option == "up" && !r.running() || option == "no-maint" && r.state() == maint)
		})
	})
}
