package api

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/state"
)

// Bounds of a look at connections.
const (
	usualConnections  = 100
	mostConnections   = 5000
	mostConnectionIDs = 1000
	connectionTimeout = 5 * time.Second // for a node with very many of them
)

// Connection is a client's connection to a node, or what a client's port has said by UDP. What clients have written is as in a URL: visible ASCII.
type Connection struct {
	ID          string  `json:"id"`
	Node        string  `json:"node"`
	Client      string  `json:"client"` // with its port
	Frontend    string  `json:"frontend"`
	Protocol    string  `json:"protocol"`      // "http/1.1", "http/2", "http/3", "tcp", "udp"
	TLS         string  `json:"tls,omitempty"` // its version; "": none
	State       string  `json:"state"`         // "handshake", "idle", "request", "queued", "connecting", "waiting", "answering", "tunnel", "closing", "forwarded"
	AgeSeconds  float64 `json:"age_seconds"`
	IdleSeconds float64 `json:"idle_seconds"` // since a byte came or went
	BytesIn     uint64  `json:"bytes_in"`     // from the client
	BytesOut    uint64  `json:"bytes_out"`
	Streams     int     `json:"streams,omitempty"` // requests at once, of HTTP/2

	// Of the request or session under way; of several the oldest.
	For     string `json:"for,omitempty"` // whom a trusted proxy names as the client
	Backend string `json:"backend,omitempty"`
	Server  string `json:"server,omitempty"`
	Method  string `json:"method,omitempty"`
	Host    string `json:"host,omitempty"`
	Path    string `json:"path,omitempty"` // without the query
}

// ConnectionFilter says which connections are meant: those that everything fits that is said.
type ConnectionFilter struct {
	IDs          []string `json:"ids,omitempty"`           // connections with these IDs
	Node         string   `json:"node,omitempty"`          // connections to this node
	Client       string   `json:"client,omitempty"`        // an address or a network, as in 192.0.2.0/24
	Frontend     string   `json:"frontend,omitempty"`      // connections to this frontend
	Backend      string   `json:"backend,omitempty"`       // connections with an open request or session on this backend
	Server       string   `json:"server,omitempty"`        // of the backend, if that is said too
	OlderSeconds float64  `json:"older_seconds,omitempty"` // connections that have been open for at least this time
}

// ConnectionList is the newest connections that were chosen, and how many there are.
type ConnectionList struct {
	Count       int               `json:"count"` // also of those that are not in the list
	Connections []Connection      `json:"connections"`
	Nodes       []NodeConnections `json:"nodes"`
}

// NodeConnections is a node's part in it.
type NodeConnections struct {
	Node  string `json:"node"`
	Count int    `json:"count"`
	Error string `json:"error,omitempty"` // why it is not known

	Connections []Connection `json:"connections,omitempty"` // when the node itself was asked
}

// ConnectionsClosed says how many connections were ended.
type ConnectionsClosed struct {
	Count int               `json:"count"`
	Nodes []NodeConnections `json:"nodes"`
}

// ConnectionChoice is a filter as a node's engine takes it.
type ConnectionChoice struct {
	IDs                       []uint64 // nil: any
	Client                    netip.Prefix
	Frontend, Backend, Server string
	Older                     time.Duration
}

// ConnectionID is how a connection of a node is called.
func ConnectionID(node string, id uint64) string { return node + "/" + strconv.FormatUint(id, 36) }

// choice reads f for one node. none says that nothing there can be meant.
func (f *ConnectionFilter) choice(node string) (c ConnectionChoice, none bool, err error) {
	c = ConnectionChoice{Frontend: f.Frontend, Backend: f.Backend, Server: f.Server}
	if len(f.IDs) > mostConnectionIDs {
		return c, false, errorf(CodeBadRequest, "give fewer IDs, or select by client, frontend or server", "%d connections are more than the maximum of %d", len(f.IDs), mostConnectionIDs)
	}
	for _, id := range f.IDs {
		on, number, _ := strings.Cut(id, "/")
		n, err := strconv.ParseUint(number, 36, 64)
		if err != nil || on == "" {
			return c, false, errorf(CodeBadRequest, "`skein conn list -o name` shows them", "%q is not the ID of a connection", id)
		}
		if on == node {
			c.IDs = append(c.IDs, n)
		}
	}
	if f.Client != "" {
		if c.Client, err = parseNetwork(f.Client); err != nil {
			return c, false, err
		}
	}
	if math.IsNaN(f.OlderSeconds) || f.OlderSeconds < 0 || f.OlderSeconds > 1e9 {
		return c, false, errorf(CodeBadRequest, "write it as 30s or 1h", "%g seconds is not a valid age", f.OlderSeconds)
	}
	c.Older = time.Duration(f.OlderSeconds * float64(time.Second))
	return c, f.Node != "" && f.Node != node || len(f.IDs) > 0 && len(c.IDs) == 0, nil
}

func parseNetwork(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		a = a.Unmap().WithZone("")
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return p, errorf(CodeBadRequest, "write it as 192.0.2.7 or 192.0.2.0/24", "%q is neither an address nor a network", text)
	}
	return p.Masked(), nil
}

// Words are f in the words of the command line, for people.
func (f *ConnectionFilter) Words() string {
	var words []string
	for _, w := range []struct{ name, value string }{
		{"node", f.Node}, {"client", f.Client}, {"frontend", f.Frontend}, {"backend", f.Backend}, {"server", f.Server},
	} {
		if w.value != "" {
			words = append(words, w.name+" "+w.value)
		}
	}
	if f.OlderSeconds > 0 {
		words = append(words, "older than "+time.Duration(f.OlderSeconds*float64(time.Second)).String())
	}
	return strings.Join(append(words, f.IDs...), ", ")
}

// Query is f behind the "?" of a URL.
func (f *ConnectionFilter) Query(most int) string {
	q := url.Values{"id": f.IDs}
	for name, v := range map[string]string{"node": f.Node, "client": f.Client, "frontend": f.Frontend, "backend": f.Backend, "server": f.Server} {
		if v != "" {
			q.Set(name, v)
		}
	}
	if f.OlderSeconds != 0 {
		q.Set("older", strconv.FormatFloat(f.OlderSeconds, 'f', -1, 64))
	}
	if most != 0 {
		q.Set("limit", strconv.Itoa(most))
	}
	return q.Encode()
}

// filterIn reads what Query has written.
func filterIn(r *http.Request) (f ConnectionFilter, most int, err error) {
	q := r.URL.Query()
	f = ConnectionFilter{
		IDs: q["id"], Node: q.Get("node"), Client: q.Get("client"), Frontend: q.Get("frontend"), Backend: q.Get("backend"), Server: q.Get("server"),
	}
	if text := q.Get("older"); text != "" {
		if f.OlderSeconds, err = strconv.ParseFloat(text, 64); err != nil {
			return f, 0, errorf(CodeBadRequest, "write a number of seconds", "older = %q is not valid", text)
		}
	}
	most = usualConnections
	if text := q.Get("limit"); text != "" {
		if most, err = strconv.Atoi(text); err != nil || most < 0 || most > mostConnections {
			return f, 0, errorf(CodeBadRequest, fmt.Sprintf("write a number up to %d", mostConnections), "limit = %q is not valid", text)
		}
	}
	return f, most, nil
}

func (s *Server) getConnections(w http.ResponseWriter, r *http.Request) error {
	f, most, err := filterIn(r)
	if err != nil {
		return err
	}
	if err := s.checkFilter(f); err != nil {
		return err
	}
	all := ConnectionList{Connections: []Connection{}}
	all.Nodes = s.connections(r.Context(), f, func(ctx context.Context, node string, out *NodeConnections) error {
		return s.ask(ctx, node, "/v1/node/connections?"+f.Query(most), out)
	}, func() NodeConnections { return s.ownConnections(f, most, false) })
	for i := range all.Nodes {
		n := &all.Nodes[i]
		all.Count += n.Count
		all.Connections = append(all.Connections, n.Connections...)
		n.Connections = nil
	}
	slices.SortStableFunc(all.Connections, func(a, b Connection) int { return cmp.Compare(a.AgeSeconds, b.AgeSeconds) })
	all.Connections = all.Connections[:min(len(all.Connections), most)]
	return answer(w, all)
}

func (s *Server) postConnectionsClose(w http.ResponseWriter, r *http.Request) error {
	var f ConnectionFilter
	if err := decode(r.Body, &f); err != nil {
		return err
	}
	if err := f.some(); err != nil {
		return err
	}
	if err := s.checkFilter(f); err != nil {
		return err
	}
	done := ConnectionsClosed{Nodes: s.connections(r.Context(), f, func(ctx context.Context, node string, out *NodeConnections) error {
		return s.call(ctx, http.MethodPost, node, "/v1/node/connections/close", f, out)
	}, func() NodeConnections { return s.ownConnections(f, 0, true) })}
	for _, n := range done.Nodes {
		done.Count += n.Count
	}
	came(r, fmt.Sprintf("%d closed: %s", done.Count, f.Words()))
	return answer(w, done)
}

// connections asks every node that f may mean, and this one by own.
func (s *Server) connections(
	ctx context.Context, f ConnectionFilter, ask func(context.Context, string, *NodeConnections) error, own func() NodeConnections,
) []NodeConnections {
	var asked []string
	for _, n := range s.opts.Views.Get().Nodes {
		if _, none, _ := f.choice(n.Name); !none && n.Role == state.Balancer {
			asked = append(asked, n.Name)
		}
	}
	all := make([]NodeConnections, len(asked))
	var wg sync.WaitGroup
	for i, name := range asked {
		if name == s.opts.Self {
			all[i] = own()
			continue
		}
		wg.Go(func() {
			wait := s.patience(name, connectionTimeout)
			ctx, cancel := context.WithTimeout(ctx, wait)
			defer cancel()
			if err := ask(ctx, name, &all[i]); err != nil {
				all[i] = NodeConnections{Error: unreachableWithin(err, wait)}
			}
			all[i].Node = name
		})
	}
	wg.Wait()
	return all
}

// patience is how long a node is waited for that may take as long as most: one that nobody hears gets a moment.
func (s *Server) patience(node string, most time.Duration) time.Duration {
	for _, m := range s.opts.Peers.Members() {
		if m.Name == node && m.Alive {
			return most
		}
	}
	return peerTimeout
}

// some refuses a filter that would close everything.
func (f *ConnectionFilter) some() error {
	if f.Words() == "" {
		return errorf(CodeBadRequest, "give an ID, a node, a client, a frontend, a backend, a server or an age", "the request does not select any connections")
	}
	return nil
}

// checkFilter refuses a filter that can't be read, or that names what there is not.
func (s *Server) checkFilter(f ConnectionFilter) error {
	v := s.opts.Views.Get()
	if _, _, err := f.choice(s.opts.Self); err != nil {
		return err
	}
	if f.Node != "" {
		if _, ok := v.Node(f.Node); !ok {
			return errorf(CodeNotFound, "`skein node list` shows all", "there is no node %q", f.Node)
		}
	}
	if v.Config == nil {
		return nil
	}
	var frontends, backends []string
	for _, one := range v.Config.Frontends {
		frontends = append(frontends, one.Name)
	}
	for _, one := range v.Config.Backends {
		backends = append(backends, one.Name)
	}
	if f.Frontend != "" && !slices.Contains(frontends, f.Frontend) {
		return errorf(CodeNotFound, suggest(f.Frontend, frontends, "`skein show` has the configuration"), "there is no frontend %q", f.Frontend)
	}
	if f.Backend != "" && !slices.Contains(backends, f.Backend) {
		return errorf(CodeNotFound, suggest(f.Backend, backends, "`skein backend list` shows all"), "there is no backend %q", f.Backend)
	}
	return nil
}

// ownConnections looks at this node's connections, or closes them.
func (s *Server) ownConnections(f ConnectionFilter, most int, end bool) NodeConnections {
	n := NodeConnections{Node: s.opts.Self}
	if c, none, err := f.choice(s.opts.Self); err == nil && !none && s.opts.Connections != nil {
		n.Connections, n.Count = s.opts.Connections(c, most, end)
	}
	return n
}

func (s *Server) getNodeConnections(w http.ResponseWriter, r *http.Request) error {
	f, most, err := filterIn(r)
	if err != nil {
		return err
	}
	if _, _, err := f.choice(s.opts.Self); err != nil {
		return err
	}
	return answer(w, s.ownConnections(f, most, false))
}

func (s *Server) postNodeConnectionsClose(w http.ResponseWriter, r *http.Request) error {
	var f ConnectionFilter
	if err := decode(r.Body, &f); err != nil {
		return err
	}
	if err := f.some(); err != nil {
		return err
	}
	if _, _, err := f.choice(s.opts.Self); err != nil {
		return err
	}
	n := s.ownConnections(f, 0, true)
	came(r, fmt.Sprintf("%d closed: %s", n.Count, f.Words()))
	return answer(w, n)
}
