package traffic

import (
	"cmp"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/tail"
	"github.com/skeinlb/skein/state"
)

// Times of a stream of requests.
const (
	tailEvery     = 100 * time.Millisecond // between two batches
	tailHeartbeat = time.Second            // between two signs of life
	tailPatience  = 5 * time.Second        // for a sign of life from another node
	tailRetry     = time.Second            // between two attempts to reach a node
)

var TailQuery = []handler.Parameter{
	{Name: "status", About: "requests with one of these statuses, as in 404,5xx"},
	{Name: "host", About: "requests for this host, or for all below a name, as in *.example.com"},
	{Name: "backend", About: "requests for this backend"},
	{Name: "client", About: "requests from this address or network"},
	{Name: "slower", About: "requests that took at least this many seconds"},
}

// parseTailFilter reads the parameters of tailQuery.
func parseTailFilter(q url.Values) (f tail.Filter, err error) {
	f.Backend = q.Get("backend")
	if list := strings.Join(q["status"], ","); list != "" {
		const most = 16 // The loops compare each request with all of them.
		if strings.Count(list, ",") >= most {
			return f, document.Errorf(document.CodeBadRequest, "use a class, as in 4xx", "a filter can have at most %d statuses", most)
		}
		for text := range strings.SplitSeq(list, ",") {
			status, ok := tail.ParseStatus(text)
			if !ok {
				return f, document.Errorf(document.CodeBadRequest, "write it as 404 or 5xx", "%q is not a status", text)
			}
			f.Statuses = append(f.Statuses, status)
		}
	}
	if text := q.Get("host"); text != "" {
		host, ok := tail.ParseHost(text)
		if !ok {
			return f, document.Errorf(document.CodeBadRequest, "write it as shop.example.com or *.example.com, without a port", "%q is not a host", text)
		}
		f.Host = host
	}
	if text := q.Get("client"); text != "" {
		if f.Client, err = parseNetwork(text); err != nil {
			return f, err
		}
	}
	if text := q.Get("slower"); text != "" {
		seconds, err := strconv.ParseFloat(text, 64)
		valid := err == nil && seconds >= 0 && seconds <= 1e9
		if !valid {
			return f, document.Errorf(document.CodeBadRequest, "give a time of 0 or more", "%q is not a valid number of seconds", text)
		}
		f.Slower = time.Duration(seconds * float64(time.Second))
	}
	return f, nil
}

// storedNames returns a filter with the names that requests have, for one with those of the file.
func storedNames(q url.Values) url.Values {
	if backend := q.Get("backend"); backend != "" {
		q.Set("backend", config.StoredName(backend))
	}
	if host := q.Get("host"); host != "" {
		q.Set("host", config.AsciiHost(host))
	}
	return q
}

func (s *Handlers) GetTail(w http.ResponseWriter, r *http.Request) error {
	query := storedNames(r.URL.Query())
	if err := s.checkFilter(document.ConnectionFilter{Backend: query.Get("backend")}); err != nil {
		return err
	}
	peers := &tailPeers{server: s, query: query.Encode()}
	defer peers.stop()
	return s.streamTail(w, r, query, peers)
}

func (s *Handlers) GetNodeTail(w http.ResponseWriter, r *http.Request) error {
	return s.streamTail(w, r, r.URL.Query(), nil)
}

// streamTail sends the requests of this node, and those of peers unless that is nil.
func (s *Handlers) streamTail(w http.ResponseWriter, r *http.Request, query url.Values, peers *tailPeers) error {
	filter, err := parseTailFilter(query)
	if err != nil {
		return err
	}
	own, ok := s.opts.Tail.Follow(filter)
	if !ok {
		w.Header().Set("Retry-After", "10")
		return document.Errorf(document.CodeTooMany, "end another `skein tail`, or close the view Requests in a dashboard",
			"the requests of %s have %d followers already, which is the maximum", s.opts.Self, tail.MaxFollowers)
	}
	defer own.Close()
	out := handler.OpenStream(w, r)
	out.Send("", document.TailEvent{Node: &document.TailNode{Name: s.opts.Self}})
	ending := handler.EndingOf(r)
	tick := time.NewTicker(tailEvery)
	defer tick.Stop()
	var heartbeat time.Time
	for {
		if time.Since(heartbeat) >= tailHeartbeat {
			if !handler.StillHas(r, state.Operator) {
				return nil
			}
			heartbeat = time.Now()
			out.Say(":\n\n")
			if peers != nil {
				peers.update(r.Context())
			}
		}
		lost := own.Drain(func(q *tail.Request) { out.Send("", document.TailEvent{Request: describeRequest(s.opts.Self, q)}) })
		if peers != nil {
			events, dropped := peers.backlog.Take()
			for _, e := range events {
				out.Send("", e)
			}
			lost += dropped
		}
		if lost > 0 {
			out.Send("", document.TailEvent{Lost: lost})
		}
		if out.Flush() != nil {
			return nil // The reader is gone.
		}
		select {
		case <-tick.C:
		case <-r.Context().Done():
			return nil
		case <-ending:
			return nil
		}
	}
}

func describeRequest(node string, q *tail.Request) *document.TailRequest {
	return &document.TailRequest{
		At: q.End.UTC(), Node: node, Client: q.Client.String(), Protocol: q.Protocol,
		Method: tail.Visible(q.Method), Path: tail.Visible(q.Path),
		Host:   cmp.Or(tail.Visible(q.Host), tail.Visible([]byte(q.ServerName))),
		Status: q.Status, Seconds: q.Took.Seconds(), Cause: q.Cause, Retries: q.Retries,
		Frontend: q.Frontend, Route: q.Route, Backend: q.Backend, Server: q.Server,
		BytesIn: q.In, BytesOut: q.Out,
	}
}
