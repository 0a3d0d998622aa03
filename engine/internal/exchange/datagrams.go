package exchange

import (
	"net/netip"

	"github.com/skeinlb/skein/engine/accesslog"
	"github.com/skeinlb/skein/engine/plan"
)

// Flow is what one client of UDP has said to one server, and heard of it. It is no exchange: nothing of it is looked at.
type Flow struct {
	Front   *plan.Frontend
	Backend *plan.Backend
	Server  *plan.Server // nil: there was none
	Client  netip.AddrPort
	To      netip.AddrPort // The client has sent to it.
	Begun   int64          // of the loop's time
	In, Out int64          // bytes
	Cause   plan.Failure
}

// LogFlow adds a flow's line to the access log.
func (g *Group) LogFlow(f *Flow) {
	logs := f.Front.LogsOf(nil)
	if logs == nil || !f.Front.Log {
		return
	}
	now, l := g.Loop.Now(), &g.lines
	from := g.source(nil)
	from.flowTo = f.To.Addr()
	e := &from.entry
	*e = accesslog.Entry{SNI: e.SNI[:0], Texts: e.Texts}
	e.Start, e.Client, e.TCP, e.Frontend, e.Backend = g.wall(now)+f.Begun, f.Client, true, f.Front.Name, f.Backend.Name
	e.In, e.Out, e.Cause, e.Code = f.In, f.Out, f.Cause.String(), plan.Termination(f.Cause, plan.PhaseData, false)
	e.Request, e.Queue, e.Connect, e.Response, e.Total = -1, 0, 0, -1, now-f.Begun
	if f.Server != nil {
		e.Server, e.ServerAddress = f.Server.Name, f.Front.AddressOf(f.Server, f.To.Port())
	}
	if logs.CountsOthers {
		clients, loops := g.Host.Clients()
		e.Connections = clients
		e.FrontendConnections, _ = f.Front.Stats.Now(loops)
		_, e.BackendActive = f.Backend.Stats.Now(loops)
		if f.Server != nil {
			e.ServerActive = f.Server.UnderWay()
		}
	}
	t, s := &g.texts, &from.connection
	t.note = t.note[:0]
	if logs.Values != nil {
		t.asked = plan.Asked{Client: f.Client.Addr(), Port: f.To.Port(), ID: t.asked.ID}
		t.id, t.flowID = &t.flowID, [16]byte{}
		s.SNI, s.Port, s.Certificate, s.Source = "", f.To.Port(), nil, from
		t.note = logs.Values.Note(t.note, &from.noRequest, &t.asked, s)
	}
	if l.writer.Write(logs, e, t.note, from) {
		g.Loop.SetTimer(&l.timer, now+int64(logFlush))
	}
}

// ServerFailed notes that a server's host refuses datagrams, as with connections that do not come about.
func (g *Group) ServerFailed(s *plan.Server, kind plan.Failure) { g.failure(s, kind, netip.Addr{}) }
