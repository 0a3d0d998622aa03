// Package metrics shows what a node has counted to Prometheus. It reads everything when it is asked.
//
// It counts nothing itself, keeps nothing between two scrapes and decides nothing. The one rule: a family is declared once, in
// families, with its help, and docs/reference/metrics.md is written from there.
//
// It is not meant for other programs.
package metrics

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/base/panics"
	"github.com/skeinlb/skein/internal/outcome"
)

// Sources are what is asked at a scrape. Nil ones are not there: a witness carries no traffic.
type Sources struct {
	Version      string
	Engine       func() engine.Stats
	Sites        func() map[outcome.Place][outcome.NumClasses]uint64
	Node         func() document.NodeReport // of a member of a cluster
	Alone        func() document.NodeReport // of a node without one: StartedAt, Blocked, Servers and Tables
	Certificates func() []document.CertificateStatus
	Alarms       func() []document.Alarm // of the whole cluster
	VIPs         func() []string         // the names of those in the configuration
	Splits       func() []document.Split
}

// read asks each source once, and returns what shows the answers to a sink.
func (from Sources) read() (show []func(*sink)) {
	show = append(show, func(s *sink) { s.gauge("skein_build_info", 1, from.Version, runtime.Version()) })
	show = append(show, func(s *sink) { s.counter("skein_panics_total", panics.Count()) })
	if from.Engine != nil {
		stats := from.Engine()
		show = append(show, func(s *sink) { s.engine(stats) })
	}
	if from.Sites != nil {
		sites := from.Sites()
		show = append(show, func(s *sink) { s.sites(sites) })
	}
	if from.Node != nil {
		report := from.Node()
		show = append(show, func(s *sink) { s.node(report) })
	}
	if from.Alone != nil {
		report := from.Alone()
		show = append(show, func(s *sink) { s.local(report) })
	}
	if from.Alarms != nil {
		alarms := from.Alarms()
		show = append(show, func(s *sink) { s.alarms(alarms) })
	}
	if from.VIPs != nil {
		names := from.VIPs()
		show = append(show, func(s *sink) {
			s.gauge("skein_vips", float64(len(names)))
			for _, name := range names {
				s.gauge("skein_vip_configured", 1, name)
			}
		})
	}
	if from.Splits != nil {
		splits := from.Splits()
		show = append(show, func(s *sink) { s.splits(splits) })
	}
	if from.Certificates != nil {
		certs := from.Certificates()
		show = append(show, func(s *sink) { s.certificates(certs) })
	}
	return show
}

// maxScrapes is how many scrapes are answered at once.
const maxScrapes = 4

// scraper answers scrapes in the text format, which every reader of Prometheus's metrics takes.
type scraper struct {
	from    Sources
	process prometheus.Gatherer // the metrics of the process and of Go's runtime
	running chan struct{}
}

func (h *scraper) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	select {
	case h.running <- struct{}{}:
		defer func() { <-h.running }()
	default:
		http.Error(w, fmt.Sprintf("%d scrapes are being served already; try again later", maxScrapes), http.StatusServiceUnavailable)
		return
	}
	wanted, err := familiesFor(r.URL.Query())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	process, err := h.process.Gather()
	if err != nil {
		http.Error(w, "read the metrics of the process: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", string(expfmt.NewFormat(expfmt.TypeTextPlain)))
	w.Header().Set("Vary", "Accept-Encoding")
	out := bufio.NewWriterSize(w, 64<<10)
	if acceptsGzip(r.Header.Get("Accept-Encoding")) {
		w.Header().Set("Content-Encoding", "gzip")
		zipped, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
		defer zipped.Close()
		out.Reset(zipped)
	}
	for _, f := range process {
		_, _ = expfmt.MetricFamilyToText(out, f) // Flush reports a client that has gone
	}
	sources := h.from.read()
	for _, f := range wanted {
		s := newSink(out, f)
		for _, show := range sources {
			show(s)
		}
		if r.Context().Err() != nil {
			panic(http.ErrAbortHandler) // a part must not look like the whole
		}
	}
	_ = out.Flush()
}

// familiesFor returns the families that a scrape asks for. Those of single servers are most of the
// samples of a large installation.
func familiesFor(query url.Values) ([]family, error) {
	withServers, err := strconv.ParseBool(cmp.Or(query.Get("servers"), "true"))
	if err != nil {
		return nil, fmt.Errorf("servers is true or false, not %q", query.Get("servers"))
	}
	return slices.DeleteFunc(families(), func(f family) bool { return !withServers && slices.Contains(f.labels, "server") }), nil
}

func acceptsGzip(header string) bool {
	for item := range strings.SplitSeq(header, ",") {
		if coding, weight, has := strings.Cut(strings.ReplaceAll(item, " ", ""), ";q="); coding == "gzip" {
			return !has || strings.Trim(weight, "0.") != ""
		}
	}
	return false
}

// Handler answers scrapes at /metrics.
func Handler(from Sources) http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", &scraper{from: from, process: r, running: make(chan struct{}, maxScrapes)})
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "skein: the metrics are at /metrics") })
	return mux
}

// Serve answers scrapes on l until ctx ends.
func Serve(ctx context.Context, log *slog.Logger, l net.Listener, h http.Handler) error {
	s := &http.Server{Handler: panics.Handler(log, h), ReadHeaderTimeout: 5 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 5 * time.Minute}
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve metrics: %w", err)
	}
	return nil
}

// retryAfter is the pause between attempts to listen.
const retryAfter = time.Second

// Run listens on an address and serves until ctx ends. What keeps it from listening is said once and tried again: an address may
// be there later, and a node has more to do than to be watched. shut hears why the port is not open, and nil when it is.
func Run(ctx context.Context, address string, from Sources, log *slog.Logger, shut func(error)) {
	h := Handler(from)
	said := ""
	for ctx.Err() == nil {
		l, err := net.Listen("tcp", address)
		shut(err)
		if err == nil {
			log.Info("port for metrics open", "address", l.Addr().String())
			err, said = Serve(ctx, log, l, h), ""
		}
		if err != nil && err.Error() != said {
			said = err.Error()
			log.Warn("port for metrics not open", "why", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(retryAfter):
		}
	}
}
