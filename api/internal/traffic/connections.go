package traffic

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/internal/base/textlist"
	"github.com/skeinlb/skein/state"
)

// Bounds of a look at connections.
const (
	usualConnections  = 100
	mostConnections   = 5000
	mostConnectionIDs = 1000
	connectionTimeout = 5 * time.Second // for a node with very many of them
)

// connectionChoice reads f for one node. none says that nothing there can be meant.
func connectionChoice(f *document.ConnectionFilter, node string) (c document.ConnectionChoice, none bool, err error) {
	c = document.ConnectionChoice{Frontend: f.Frontend, Backend: f.Backend, Server: f.Server}
	if len(f.IDs) > mostConnectionIDs {
		return c, false, document.Errorf(document.CodeBadRequest, "give fewer IDs, or select by client, frontend or server", "%d connections are more than the maximum of %d", len(f.IDs), mostConnectionIDs)
	}
	for _, id := range f.IDs {
		on, number, _ := strings.Cut(id, "/")
		n, err := strconv.ParseUint(number, 36, 64)
		if err != nil || on == "" {
			return c, false, document.Errorf(document.CodeBadRequest, "`skein conn list -o name` shows them", "%q is not the ID of a connection", id)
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
		return c, false, document.Errorf(document.CodeBadRequest, "write it as 30s or 1h", "%g seconds is not a valid age", f.OlderSeconds)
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
		return p, document.Errorf(document.CodeBadRequest, "write it as 192.0.2.7 or 192.0.2.0/24", "%q is neither an address nor a network", text)
	}
	return p.Masked(), nil
}

// filterIn reads what Query has written.
func filterIn(r *http.Request) (f document.ConnectionFilter, most int, err error) {
	q := r.URL.Query()
	f = document.ConnectionFilter{
		IDs: q["id"], Node: q.Get("node"), Client: q.Get("client"), Frontend: q.Get("frontend"), Backend: q.Get("backend"), Server: q.Get("server"),
	}
	if text := q.Get("older"); text != "" {
		if f.OlderSeconds, err = strconv.ParseFloat(text, 64); err != nil {
			return f, 0, document.Errorf(document.CodeBadRequest, "write a number of seconds", "older = %q is not valid", text)
		}
	}
	most = usualConnections
	if text := q.Get("limit"); text != "" {
		if most, err = strconv.Atoi(text); err != nil || most < 0 || most > mostConnections {
			return f, 0, document.Errorf(document.CodeBadRequest, fmt.Sprintf("write a number up to %d", mostConnections), "limit = %q is not valid", text)
		}
	}
	return f, most, nil
}

func (s *Handlers) GetConnections(w http.ResponseWriter, r *http.Request) error {
	f, most, err := filterIn(r)
	if err != nil {
		return err
	}
	if err := s.checkFilter(f); err != nil {
		return err
	}
	all := document.ConnectionList{Connections: []document.Connection{}}
	all.Nodes = s.connections(r.Context(), f, func(ctx context.Context, node string, out *document.NodeConnections) error {
		return s.peers.Ask(ctx, node, "/v1/node/connections?"+f.Query(most), out)
	}, func() document.NodeConnections { return s.ownConnections(f, most, false) })
	for i := range all.Nodes {
		n := &all.Nodes[i]
		all.Count += n.Count
		all.Connections = append(all.Connections, n.Connections...)
		n.Connections = nil
	}
	slices.SortStableFunc(all.Connections, func(a, b document.Connection) int { return cmp.Compare(a.AgeSeconds, b.AgeSeconds) })
	all.Connections = all.Connections[:min(len(all.Connections), most)]
	return handler.Answer(w, all)
}

func (s *Handlers) PostConnectionsClose(w http.ResponseWriter, r *http.Request) error {
	var f document.ConnectionFilter
	if err := handler.Decode(r.Body, &f); err != nil {
		return err
	}
	if err := checkSelection(&f); err != nil {
		return err
	}
	if err := s.checkFilter(f); err != nil {
		return err
	}
	done := document.ConnectionsClosed{Nodes: s.connections(r.Context(), f, func(ctx context.Context, node string, out *document.NodeConnections) error {
		return s.peers.Call(ctx, http.MethodPost, node, "/v1/node/connections/close", f, out)
	}, func() document.NodeConnections { return s.ownConnections(f, 0, true) })}
	for _, n := range done.Nodes {
		done.Count += n.Count
	}
	done.Warnings = s.unknownNames(r.Context(), f, done.Count)
	handler.NoteOutcome(r, fmt.Sprintf("%d closed: %s", done.Count, f.Words()))
	return handler.Answer(w, done)
}

// unknownNames returns warnings for a filter that has closed so many connections. A removed server
// may still have some, so these names are no errors.
func (s *Handlers) unknownNames(ctx context.Context, f document.ConnectionFilter, closed int) (warnings []string) {
	for _, id := range f.IDs {
		node, _, _ := strings.Cut(id, "/")
		if _, known := s.opts.Views.Get().Node(node); !known {
			warnings = textlist.Add(warnings, fmt.Sprintf("there is no node %q; `skein conn list -o name` shows the IDs", node))
		}
	}
	hasServer := func(b document.BackendStatus) bool {
		return (f.Backend == "" || f.Backend == b.Name) && slices.ContainsFunc(b.Servers, func(o document.ServerStatus) bool { return o.Name == f.Server })
	}
	backends := func() []document.BackendStatus {
		if f.Backend == "" {
			return s.peers.Status(ctx).Backends
		}
		return s.peers.StatusOf(ctx, document.Selection{Backends: []string{f.Backend}}).Backends
	}
	if f.Server != "" && closed == 0 && !slices.ContainsFunc(backends(), hasServer) {
		warnings = append(warnings, fmt.Sprintf("there is no server %q; `skein server list` shows all", strings.TrimPrefix(f.Backend+"/"+f.Server, "/")))
	}
	return warnings
}

// connections asks every node that f may mean, and this one by own.
func (s *Handlers) connections(
	ctx context.Context, f document.ConnectionFilter, ask func(context.Context, string, *document.NodeConnections) error, own func() document.NodeConnections,
) []document.NodeConnections {
	var asked []string
	for _, n := range s.opts.Views.Get().Nodes {
		if _, none, _ := connectionChoice(&f, n.Name); !none && n.Role == state.Balancer {
			asked = append(asked, n.Name)
		}
	}
	all := make([]document.NodeConnections, len(asked))
	var wg sync.WaitGroup
	for i, name := range asked {
		if name == s.opts.Self {
			all[i] = own()
			continue
		}
		wg.Go(func() {
			wait := s.peers.Patience(name, connectionTimeout)
			ctx, cancel := context.WithTimeout(ctx, wait)
			defer cancel()
			if err := ask(ctx, name, &all[i]); err != nil {
				all[i] = document.NodeConnections{Error: peers.UnreachableWithin(err, wait)}
			}
			all[i].Node = name
		})
	}
	wg.Wait()
	return all
}

// checkSelection refuses a filter that would close everything.
func checkSelection(f *document.ConnectionFilter) error {
	if f.Words() == "" {
		return document.Errorf(document.CodeBadRequest, "give an ID, a node, a client, a frontend, a backend, a server or an age", "the request does not select any connections")
	}
	return nil
}

// checkFilter refuses a filter that can't be read, or that names what there is not.
func (s *Handlers) checkFilter(f document.ConnectionFilter) error {
	v := s.opts.Views.Get()
	if _, _, err := connectionChoice(&f, s.opts.Self); err != nil {
		return err
	}
	if f.Node != "" {
		if _, ok := v.Node(f.Node); !ok {
			return document.Errorf(document.CodeNotFound, "`skein node list` shows all", "there is no node %q", f.Node)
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
		return document.Errorf(document.CodeNotFound, phrase.Suggest(f.Frontend, frontends, "`skein show` has the configuration"), "there is no frontend %q", f.Frontend)
	}
	if f.Backend != "" && !slices.Contains(backends, f.Backend) {
		return document.Errorf(document.CodeNotFound, phrase.Suggest(f.Backend, backends, "`skein backend list` shows all"), "there is no backend %q", f.Backend)
	}
	return nil
}

// ownConnections looks at this node's connections, or closes them.
func (s *Handlers) ownConnections(f document.ConnectionFilter, most int, end bool) document.NodeConnections {
	n := document.NodeConnections{Node: s.opts.Self}
	if c, none, err := connectionChoice(&f, s.opts.Self); err == nil && !none && s.opts.Connections != nil {
		n.Connections, n.Count = s.opts.Connections(c, most, end)
	}
	return n
}

func (s *Handlers) GetNodeConnections(w http.ResponseWriter, r *http.Request) error {
	f, most, err := filterIn(r)
	if err != nil {
		return err
	}
	if _, _, err := connectionChoice(&f, s.opts.Self); err != nil {
		return err
	}
	return handler.Answer(w, s.ownConnections(f, most, false))
}

func (s *Handlers) PostNodeConnectionsClose(w http.ResponseWriter, r *http.Request) error {
	var f document.ConnectionFilter
	if err := handler.Decode(r.Body, &f); err != nil {
		return err
	}
	if err := checkSelection(&f); err != nil {
		return err
	}
	if _, _, err := connectionChoice(&f, s.opts.Self); err != nil {
		return err
	}
	n := s.ownConnections(f, 0, true)
	handler.NoteOutcome(r, fmt.Sprintf("%d closed: %s", n.Count, f.Words()))
	return handler.Answer(w, n)
}
