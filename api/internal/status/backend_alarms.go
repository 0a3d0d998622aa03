package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

func (s *summary) judgeBackends(v *state.View) {
	empty, lacking := map[string]bool{}, nodesWithoutServers(s.Nodes)
	for _, b := range s.Backends {
		empty[b.Name] = !slices.ContainsFunc(b.Servers, func(srv document.ServerStatus) bool { return s.mayServe(&b, &srv) })
	}
	needed := usersOf(v, func(r *config.Route) bool { // The other backends of a split take the share.
		return !slices.ContainsFunc(v.SharesOf(r), func(sh config.Share) bool { return sh.Weight > 0 && !empty[sh.Backend] })
	}, anyBackend)
	for _, b := range s.Backends {
		if b.ForChallenges {
			continue
		}
		hint := fmt.Sprintf("check the servers; `skein server list %s` shows the health checks of each node", b.Name)
		reached := false
		for _, srv := range slices.Backward(b.Servers) {
			if srv.Draining == "" && (srv.State == document.ServerDrain || srv.State == document.ServerDisabled) {
				hint = fmt.Sprintf("`skein server enable %s/%s` puts one back into service", b.Name, srv.Name)
			}
			reached = reached || srv.State == document.ServerUp || srv.State == document.ServerUnchecked || srv.State == document.ServerPartly
		}
		if empty[b.Name] && needed[b.Name] != nil {
			s.raise(fact.BackendDown, b.Name, hint, "backend %q has no usable server: requests are failing", b.Name).
				briefly("backend %q has no usable server", b.Name)
		} else if reached && len(b.UsedBy) > 0 {
			s.judgeBackendOnNodes(b.Name, lacking[b.Name])
		}
	}
}

// mayServe reports whether new clients may be served by a server, as far as the nodes can tell.
func (s *summary) mayServe(b *document.BackendStatus, srv *document.ServerStatus) bool {
	if srv.Weight == 0 || srv.State == document.ServerDrain || srv.State == document.ServerDisabled {
		return false
	}
	ignored := func(v document.Seen) bool {
		return slices.Contains(b.Panic, v.Node) && v.Cause != document.CauseNoConnection
	}
	return srv.State != document.ServerDown || s.downOnlyForSick(b.Name, srv) || slices.ContainsFunc(srv.Seen, ignored)
}

// lack is a node that has no server of a backend, with what it says of the first.
type lack struct{ node, why string }

// nodesWithoutServers returns, by backend, the nodes that find all its servers down or have none.
func nodesWithoutServers(members []document.NodeStatus) map[string][]lack {
	all := map[string][]lack{}
	for _, n := range reporting(members) {
		why, served := map[string]string{}, map[string]bool{}
		for _, r := range n.Report.Servers {
			recent := n.Report.At.Sub(r.Since) < 5*time.Second // The other nodes may be about to notice it.
			served[r.Backend] = served[r.Backend] || r.Up || r.Pending || recent
			why[r.Backend] = cmp.Or(why[r.Backend], r.Why)
		}
		for backend, has := range served {
			if !has {
				all[backend] = append(all[backend], lack{n.Name, why[backend]})
			}
		}
	}
	return all
}

// judgeBackendOnNodes reports the nodes that have no server of a backend which others can use.
func (s *summary) judgeBackendOnNodes(backend string, lacking []lack) {
	for _, l := range lacking {
		hint := fmt.Sprintf("check connectivity from %s to the servers, and service discovery; `skein node drain %[1]s` moves its VIPs away", l.node)
		what := strings.TrimSuffix(fmt.Sprintf("backend %q has no usable server on this node: %s", backend, l.why), ": ")
		a := newAlarm(fact.BackendDownOnNode, l.node, backend, hint, what)
		if s.hides(a) {
			continue
		}
		if s.unreached[l.node][backend] { // The host's own alarm is the reason.
			a.Hint = sickHostHint(l.node)
		} else {
			s.explain(a, fmt.Sprintf("backend %q has no usable server on %s", backend, l.node))
		}
		s.Alarms = append(s.Alarms, a)
	}
}

// namedServers bounds the reasons that are about single servers, so that the other reasons stay on
// the screen.
const namedServers = 20

func (s *summary) judgeServers() {
	problems, down := 0, s.downServers()
	named := func() bool {
		problems++
		return problems <= namedServers
	}
	for _, b := range s.Backends {
		if len(b.CircuitOpen) > 0 {
			s.because(fact.CircuitOpen, b.Name, "backend %q: too many failed requests; the circuit breaker is open on %s", b.Name, strings.Join(b.CircuitOpen, " and "))
		}
		if len(b.Panic) > 0 {
			s.because(fact.BackendPanic, b.Name, "backend %q: too few healthy servers, so health checks are ignored on %s", b.Name, strings.Join(b.Panic, " and "))
		}
		for _, srv := range b.Servers {
			var out []string
			for _, seen := range srv.Seen {
				if !seen.EjectedUntil.IsZero() {
					out = append(out, seen.Node)
				}
			}
			name := b.Name + "/" + srv.Name
			if len(out) > 0 && named() {
				s.because(fact.ServerEjected, name, "server %s is ejected after failed requests on %s", name, strings.Join(out, " and "))
			}
			if srv.FailsClients && srv.Failing() != "" && named() {
				s.because(fact.ServerFailing, name, "server %s: %s", name, srv.Failing())
			}
			d := down[downKey(&b, &srv)]
			if d == nil || s.downOnlyForSick(b.Name, &srv) {
				continue
			}
			if d.findings++; d.findings == 1 {
				d.named = named()
			}
			if d.named && d.findings <= namedServers {
				s.because(fact.ServerDown, name, "%s", d.words(name, &srv))
				s.Findings[len(s.Findings)-1].Hint = "check that server; `skein server list` shows its health checks"
			}
		}
	}
	if problems > namedServers {
		s.because(fact.ServerDown, "", "and %d more: `skein server list` shows all servers", problems-namedServers)
	}
}

// downServer is an address that is down in the same way in some backends. Each of them gets a
// finding, and all with the same words, so readers show it once.
type downServer struct {
	how                string
	backends, findings int
	named              bool
}

type serverKey struct{ address, how string }

// downKey returns the zero key for a server that is not down, only has another role, or
// listens only during the orders of certificates.
func downKey(b *document.BackendStatus, srv *document.ServerStatus) serverKey {
	key := serverKey{cmp.Or(srv.Address, b.Name+"/"+srv.Name), "is down"}
	switch {
	case b.ForChallenges:
		return serverKey{}
	case srv.State == document.ServerPartly:
		var nodes []string
		for _, seen := range srv.Seen {
			if !seen.Up {
				nodes = append(nodes, seen.Node)
			}
		}
		key.how += " for " + strings.Join(nodes, " and ")
	case srv.State != document.ServerDown, b.Usable > 0 && srv.InOtherRole():
		return serverKey{}
	case len(srv.Seen) > 0 && srv.Seen[0].Cause == document.CauseNoAddress:
		key.how += ": " + srv.Seen[0].Why
	}
	return key
}

func (s *summary) downServers() map[serverKey]*downServer {
	all := map[serverKey]*downServer{}
	for _, b := range s.Backends {
		for _, srv := range b.Servers {
			if key := downKey(&b, &srv); key.how != "" {
				all[key] = cmp.Or(all[key], &downServer{how: key.how})
				all[key].backends++
			}
		}
	}
	return all
}

func (d *downServer) words(name string, srv *document.ServerStatus) string {
	if d.backends > 1 {
		return fmt.Sprintf("server %s %s (%d backends)", srv.Address, d.how, d.backends)
	} else if srv.Name == srv.Address {
		name = srv.Address
	}
	return "server " + name + " " + d.how
}
