package decision

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"

	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// passThrough describes the route that forwards the connection by its name in TLS, if there is one.
// The client offers the protocols of a browser.
func (d *Decision) passThrough(p *plan.Plan, f *config.Frontend, c *admission.Connection) bool {
	passages := p.Frontend(f.Name).Passages
	if !c.TLS || passages == nil {
		return false
	}
	routes := passages.For(c.Peer, &plan.Scratch{Port: c.Port, Destination: c.Destination})
	i, front := routes.ByName(c.SNI, "h2", "http/1.1")
	if front == nil {
		return false
	}
	o := f.Passages[i]
	d.Passthrough, d.Route, d.Line, d.Limits = true, o.Name, o.Pos.Line, slices.Concat(f.Limits, o.Limits)
	d.File = fileOf(p.Config, o.Pos)
	d.setBackend(front.Backend, p.Map(o.Map), &plan.Scratch{SNI: c.SNI})
	return true
}

func (d *Decision) setBackend(b *plan.Backend, by *plan.Map, s *plan.Scratch) {
	if by != nil {
		d.Map = by.Name
		_, d.Entry = by.Why(s)
	}
	if b == nil {
		return
	}
	d.Backend = b.Name
	for _, srv := range b.Servers {
		d.Servers = append(d.Servers, srv.Name)
	}
}

// pass adds a route that does not take the request. words are those of it that do not match.
func (d *Decision) pass(c *config.Config, p *plan.Plan, o *config.Route, words []string, s *plan.Scratch) {
	if usesSecret(c, o) && !slices.ContainsFunc(words, plain) {
		d.Unknown = append(d.Unknown, o.Name)
	}
	if m := p.Map(o.Map); m != nil && len(words) == 0 {
		value, _ := m.Why(s)
		words = []string{fmt.Sprintf("map %s, which has no entry for %q", m.Name, value)}
	}
	d.Passed = append(d.Passed, Passed{o.Name, o.Pos.Line, fileOf(c, o.Pos), words})
}

// addRules describes the access rules that the request has to pass.
func (d *Decision) addRules(f *config.Frontend, q *h1.Request, v *admission.Verdict) {
	g := &v.Guards
	d.Reading = string(g.Reading.Path)
	if g.Reading.Values {
		d.Reading += ", with another value of a header, cookie or parameter"
	}
	if g.Reading.Case {
		d.Reading += ", in another letter case"
	}
	for _, r := range append([]plan.Reading{g.Reading}, g.Others...) {
		if r.Rule != nil && r.Path != nil {
			d.Causes = append(d.Causes, string(admission.AppendExplanation(nil, &r)))
		}
	}
	if v.Reason == admission.Dropped {
		return
	}
	d.NeedsCertificate = v.Reason == admission.NeedsCertificate
	d.Limits = f.Limits
	if o := v.Action.Route; o != nil {
		d.Auth, d.Limits = o.Auth, slices.Concat(f.Limits, o.Limits)
	}
	if m := g.Login.Method; m != nil && !g.ForBars {
		d.Auth = m.Name()
		for other := range v.Logins {
			if other != m {
				d.AlsoAuth = append(d.AlsoAuth, other.Name())
			}
		}
	}
	for _, l := range g.Limits {
		d.Limits = append(slices.Clip(d.Limits), l.Name)
	}
	for _, b := range g.Bars {
		file := BarredFile{Name: b.Of(h1.PlainPath(q.Path, nil), v.Expansions)}
		switch {
		case b.Refusal == nil:
			file.Auth = g.Login.Method.Name()
		case b.Refusal.Drop != config.Answered:
			file.Route = b.Refusal.Name
		default:
			file.Route, file.Status = b.Refusal.Name, admission.StatusOfBar(b.Refusal)
		}
		d.Files = append(d.Files, file)
	}
}

// act describes the response of skein, or the request that a server gets.
func (d *Decision) act(q *h1.Request, v *admission.Verdict) error {
	a, s := v.Action, &v.Scratch
	switch v.Reason {
	case admission.Dropped:
		d.Drop = a.Drop.String()
		return nil
	case admission.Misdirected, admission.BodyTooLarge:
		d.Status, d.Body = v.Status, http.StatusText(v.Status)
		return nil
	}
	var note []byte
	id := func(b []byte) []byte { return append(b, "0123456789abcdef0123456789abcdef"...) }
	asked := &plan.Asked{Client: v.Client, Scheme: v.Scheme, Port: s.Port, SNI: s.SNI, ID: id}
	if a.Values != nil {
		note = a.Values.Note(nil, q, asked, s)
	}
	if a.Reply != nil {
		d.reply(a.Reply, note)
		return nil
	}
	if v.Backend != nil && !a.ExpandParams(v.Backend, q, note, asked, s) {
		d.Status, d.Body = http.StatusBadRequest, plan.UnfitParam
		return nil
	}
	d.setBackend(v.Backend, a.Map, s)
	if a.Split != nil {
		for _, share := range a.Split.Shares() {
			d.Split = append(d.Split, fmt.Sprintf("%s %d", share.Backend, share.Weight))
		}
	}
	if a.Rewrite != nil {
		if _, e := a.Rewrite.Apply(q, note, s, nil); e != h1.OK {
			return fmt.Errorf("route %q changes it to a request that is not valid: %s", d.Route, e.Meaning())
		}
	}
	d.Asks = fmt.Sprintf("%s %s at %s", q.Method, target(q), q.Authority)
	return nil
}

func (d *Decision) reply(r *plan.Reply, note []byte) {
	d.Status = r.Status
	if r.Delay > 0 {
		d.Delay = r.Delay.String()
	}
	d.Body = string(r.Body)
	if r.Varies() {
		made, _ := r.Make(note, nil)
		d.Location, d.Body = string(made.Location), string(made.Body)
	} else {
		d.Location = string(r.Head(false).Header("location"))
	}
	if d.Location != "" {
		d.Body = ""
	}
}

func target(q *h1.Request) []byte {
	if q.Query == nil {
		return q.Path
	}
	return bytes.Join([][]byte{q.Path, q.Query}, []byte("?"))
}

// fileOf returns the file of p if c has several, and else "".
func fileOf(c *config.Config, p config.Pos) string {
	if config.IsDirectory(c.Text) {
		return p.File
	}
	return ""
}

// Place names the line of a route, with its file if it has one.
func Place(file string, line int) string {
	if file == "" {
		return fmt.Sprintf("line %d", line)
	}
	return fmt.Sprintf("line %d of %s", line, file)
}
