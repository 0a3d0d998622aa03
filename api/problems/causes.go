package problems

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/textlist"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
)

// cause is one reason why a service is not healthy. Its text names no site, so sites can share it.
type cause struct {
	source
	impact     fact.Impact
	total      bool // It makes nearly all requests fail.
	text, hint string
	summary    string // It is empty if clients are known to fail.
	servers    []string
	machine    string // It is the address of a machine that has taken the server with it.
	since      time.Time
}

// causesOf returns the causes of a service, the worst first.
func (l *lister) causesOf(s *service) []cause {
	if s.certificates == nil && s.encrypted {
		s.certificates = l.frontendCertificate(s)
	}
	all := l.findingCauses(s)
	for _, name := range s.backends {
		if b := l.backends[name]; b != nil {
			all = append(all, l.backendCauses(s, b)...)
		}
	}
	for _, f := range s.failures {
		all = append(all, l.failureCause(s, &f))
	}
	slices.SortStableFunc(all, func(a, b cause) int { return cmp.Compare(b.impact, a.impact) })
	return all
}

func (l *lister) causeOf(f document.Finding) cause {
	c := cause{source: sourceOf(f), impact: impactNamed(f.Impact), text: f.What, summary: f.What}
	if a, ok := l.alarms[c.source]; ok {
		c.text, c.hint = a.Text(), a.Hint
	}
	l.listed[c.source] = true
	return c
}

// findingCauses returns what hurts clients at the VIPs, ports, certificates and backends of s.
func (l *lister) findingCauses(s *service) (all []cause) {
	var vips []string
	for _, v := range l.VIPs {
		if slices.ContainsFunc(s.frontends, func(name string) bool { return slices.Contains(v.Frontends, name) }) {
			vips = append(vips, v.Name)
		}
	}
	for kind, names := range [...][]string{fact.VIP: vips, fact.Frontend: s.frontends, fact.Backend: s.backends, fact.Certificate: s.certificates} {
		for _, name := range names {
			for _, f := range l.findings[object{fact.Object(kind), name}] {
				switch f.Code {
				case fact.ClientsFail.Code, fact.ClientsUnanswered.Code:
				case fact.BackendDown.Code, fact.BackendDownOnNode.Code: // The servers say more.
					l.listed[sourceOf(f)] = true
				case fact.AddressNotHeld.Code, fact.AddressNotPlaced.Code:
					c := l.causeOf(f)
					c.total = len(vips) == 1
					all = append(all, c)
				default:
					if impactNamed(f.Impact) > fact.NoReserve {
						all = append(all, l.causeOf(f))
					}
				}
			}
		}
	}
	return all
}

// isOfServer reports whether serverCause stands for a finding. Findings name only some servers.
func isOfServer(code string) bool {
	return code == fact.ServerDown.Code || code == fact.ServerFailing.Code || code == fact.ServerEjected.Code
}

func (l *lister) backendCauses(s *service, b *document.BackendStatus) (all []cause) {
	for _, n := range l.Nodes {
		if IsSick(l.Status, n.Name) { // The host's own entry stands for all of its backends.
			l.listed[source{fact.BackendDownOnNode.Code, b.Name, n.Name}] = true
		}
	}
	for i := range b.Servers {
		srv := &b.Servers[i]
		c := l.serverCause(b, srv)
		explains := func(f failure) bool { return slices.Contains(f.Servers, srv.Address) }
		if c.text != "" && (c.code != fact.ServerFailing.Code || !slices.ContainsFunc(s.failures, explains)) {
			all = append(all, c)
		}
	}
	for _, f := range l.findings[object{fact.Backend, b.Name}] {
		if f.Code == fact.BackendDown.Code {
			return []cause{l.emptyBackend(s, b, f, all)}
		}
	}
	for _, f := range l.findings[object{fact.Backend, b.Name}] {
		if f.Code == fact.BackendDownOnNode.Code {
			c := l.causeOf(f)
			c.text = "no usable server on " + f.Node
			all = slices.Insert(all, 0, c)
		}
	}
	return all
}

// emptyBackend sums up the causes of the servers of a backend that has none left.
func (l *lister) emptyBackend(s *service, b *document.BackendStatus, f document.Finding, servers []cause) cause {
	c := l.causeOf(f)
	c.summary = ""
	c.total = !slices.ContainsFunc(s.backends, func(name string) bool { return !l.isEmpty(name) })
	var texts []string
	for _, one := range servers {
		texts, c.servers = textlist.Add(texts, one.text), append(c.servers, one.servers...)
		if one.since.After(c.since) {
			c.since = one.since
		}
	}
	if len(servers) > 0 && len(servers) == len(b.Servers) {
		c.hint = checkHint(c.servers...)
	}
	if len(texts) == 1 && servers[0].machine != "" {
		c.machine, c.hint = servers[0].machine, servers[0].hint
	}
	for _, srv := range b.Servers {
		if srv.State == document.ServerDrain || srv.State == document.ServerDisabled {
			texts = append(texts, "server "+srv.Address+" is set to "+string(srv.State))
		} else if srv.Weight == 0 && srv.State != document.ServerDown {
			texts = append(texts, "server "+srv.Address+" has weight 0")
		}
	}
	c.text = textlist.Join(texts, "; ", maxCauses)
	switch {
	case !c.total:
		c.text = "one backend has no usable server: " + c.text
	case len(b.Servers) == 1 && len(texts) == 1 && c.machine == "":
		c.text = "the only " + c.text
	default:
		c.text = "no usable server: " + c.text
	}
	c.text = strings.TrimSuffix(c.text, ": ")
	return c
}

func checkHint(servers ...string) string {
	return "check the service at " + textlist.Join(servers, ", ", maxCauses)
}

// harmlessWhy returns why a server is down, for messages that leave the cluster. A check may repeat
// a secret from the server's response, but the advice for a second primary is skein's own text.
func harmlessWhy(seen document.Seen) string {
	if seen.Cause == document.CauseOtherData {
		return seen.Why
	}
	return outcome.CleanDetail([]byte(seen.Why))
}

// serverCause returns a cause without a text if nothing is wrong with the server.
func (l *lister) serverCause(b *document.BackendStatus, srv *document.ServerStatus) cause {
	var down, ejected []string
	var why, what string
	var since time.Time
	for _, seen := range srv.Seen {
		if !seen.Up && !IsSick(l.Status, seen.Node) && !b.ForChallenges {
			down, since = append(down, seen.Node), earlier(since, seen.Since)
			why = cmp.Or(why, harmlessWhy(seen))
		}
		if !seen.EjectedUntil.IsZero() {
			ejected = append(ejected, seen.Node)
		}
	}
	kind, impact, hint := fact.ServerDown, fact.NoReserve, ""
	switch {
	case down != nil && srv.State == document.ServerDown && (b.Usable == 0 || !srv.InOtherRole()):
		what = "is down"
	case down != nil && srv.State == document.ServerPartly:
		what = "is down for " + strings.Join(down, " and ")
		hint = "check connectivity from " + down[0] + " to " + srv.Address + ", since other nodes reach it"
	case ejected != nil:
		kind, what = fact.ServerEjected, "is ejected after failed requests on "+strings.Join(ejected, " and ")
	case srv.Failing() != "": // Only an incident shows that clients suffer, and of which site.
		kind, impact, what, why = fact.ServerFailing, fact.Advice, "has errors", srv.Failing()
	default:
		return cause{}
	}
	name := b.Name + "/" + srv.Name
	address := cmp.Or(srv.Address, name)
	summary := "server " + address + " " + what
	machine := machineOf(srv)
	if dead := l.deadMachines[machine]; len(dead.addresses) > 1 {
		summary, why = fmt.Sprintf("%s responds on none of its %d ports", machine, len(dead.addresses)), dead.why
		hint = "check the machine " + machine + " and its services"
	} else {
		machine = ""
	}
	return cause{
		source: source{code: kind.Code, subject: name}, machine: machine, impact: impact, servers: []string{address}, since: since,
		summary: summary, text: strings.TrimSuffix(summary+": "+why, ": "), hint: cmp.Or(hint, checkHint(address)),
	}
}

// machineOf returns "" for a Unix socket.
func machineOf(srv *document.ServerStatus) string {
	host, port, _ := net.SplitHostPort(srv.Address)
	if strings.ContainsAny(port, "/@") {
		return ""
	}
	return host
}

// deadMachine is one to which no node gets any connection.
type deadMachine struct {
	addresses map[string]bool
	why       string
}

func deadMachines(s *document.Status) map[string]deadMachine {
	dead, alive := map[string]deadMachine{}, map[string]bool{"": true}
	for _, b := range s.Backends {
		for _, srv := range b.Servers {
			name := machineOf(&srv)
			i := slices.IndexFunc(srv.Seen, func(v document.Seen) bool { return v.Cause == document.CauseNoConnection })
			if i < 0 || alive[name] || slices.ContainsFunc(srv.Seen, func(v document.Seen) bool { return v.Up }) {
				alive[name] = true
				delete(dead, name)
				continue
			}
			if dead[name].addresses == nil {
				dead[name] = deadMachine{map[string]bool{}, outcome.CleanDetail([]byte(srv.Seen[i].Why))}
			}
			dead[name].addresses[srv.Address] = true
		}
	}
	return dead
}

// foreign prepares a text of a server or a client. Readers take backquotes for a command to type.
func foreign(text string) string { return strings.ReplaceAll(text, "`", "'") }

// failureCause describes an incident. It has no text if a certificate or empty backends explain it.
func (l *lister) failureCause(s *service, f *failure) cause {
	c := cause{source: sourceOf(f.finding), impact: impactNamed(f.finding.Impact), since: f.Began}
	if f.OfFrontend && !nearlyAllFail(l.Status, f.active, &f.FailingSite) { // Its alarm has the worst site's impact.
		c.impact = fact.ClientsSuffer
	}
	c.total = c.impact == fact.Outage
	invalid := func(name string) bool {
		return l.has(fact.CertificateExpired, name) || l.has(fact.CertificateNotYetValid, name)
	}
	if slices.Contains(f.Roots, string(outcome.TLSRoot)) && slices.ContainsFunc(s.certificates, invalid) {
		return c
	}
	backends := slices.DeleteFunc(slices.Clone(s.backends), func(name string) bool {
		return f.Backends != nil && !slices.Contains(f.Backends, name)
	})
	if len(backends) > 0 && !slices.ContainsFunc(backends, func(name string) bool { return !l.isEmpty(name) }) {
		return c
	}
	for _, other := range l.Findings {
		if other.Code == fact.ServersUnreachable.Code && other.Node == c.node {
			c.text, c.hint = other.What, l.alarms[sourceOf(other)].Hint
			return c
		}
	}
	c.servers = slices.DeleteFunc(slices.Clone(f.Servers), func(address string) bool {
		return outcome.Cause(f.Cause).IsLocal() || len(backends) > 0 && !l.hasServer(backends, address)
	})
	c.text = "they " + foreign(f.Symptom)
	switch {
	case s.removed:
		c.text, c.total = "no longer in the configuration; "+c.text, true
	case f.Symptom == "":
		c.text = foreign(f.Explanation)
	case len(c.servers) > 0:
		c.text += ", at " + textlist.Join(c.servers, ", ", maxCauses)
		c.hint = checkHint(c.servers...)
	case f.Cause != string(outcome.NewlyRejected):
		c.text += ", on " + c.node
	}
	if c.code == fact.ClientsUnanswered.Code {
		c.hint = l.alarms[c.source].Hint
	}
	return c
}

func (l *lister) hasServer(backends []string, address string) bool {
	return slices.ContainsFunc(backends, func(name string) bool {
		b := l.backends[name]
		return b != nil && slices.ContainsFunc(b.Servers, func(s document.ServerStatus) bool { return s.Address == address })
	})
}

// earlier ignores a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
