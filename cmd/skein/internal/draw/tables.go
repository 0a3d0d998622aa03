package draw

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/config"
)

// BGPTable draws the BGP sessions of all nodes.
func BGPTable(nodes []document.NodeStatus, ago func(time.Time) string) *term.Table {
	t := term.NewTable("ROUTER", "NODE", "STATE", "SINCE", "ADDRESS", "AS", "BFD", "ROUTES")
	for _, n := range nodes {
		if n.Report == nil || n.Report.BGP == nil {
			continue
		}
		for _, p := range n.Report.BGP.Peers {
			state, note := term.Toned(term.Good, "established"), term.Plain
			if !p.Established {
				state, note = term.Toned(term.Bad, "connecting"), term.Bad
			}
			t.Row(p.Name, n.Name, state, ago(p.Since), p.Address, fmt.Sprint(p.ASN), p.BFD, fmt.Sprint(p.Routes))
			if p.Error != "" {
				t.Note(note, "last error: "+term.Clean(p.LastError()))
			}
		}
	}
	return t
}

// CertificateTable draws certificates, a row for each chain.
func (c *Drawer) CertificateTable(certs []document.CertificateStatus, wide bool) *term.Table {
	head := []string{"CERTIFICATE", "KEY", "ENDS", "LEFT", "NAMES", "USED BY"}
	if wide {
		head = append(head, "ISSUER", "CHAIN", "IMPORTED BY", "SHA-256")
	}
	managed := slices.ContainsFunc(certs, func(cs document.CertificateStatus) bool { return cs.Renewal != nil })
	if managed {
		head = append(head, "RENEWAL")
	}
	t := term.NewTable(head...)
	t.Spare = []string{"KEY", "USED BY", "NAMES"}
	for _, cs := range certs {
		row := func(cells ...any) {
			if managed {
				for len(cells) < len(head)-1 {
					cells = append(cells, "")
				}
				cells = append(cells, RenewalCell(cs.Renewal))
			}
			t.Row(cells...)
		}
		if len(cs.Chains) == 0 && cs.Renewal != nil {
			row(cs.Name, "", term.Toned(term.Warn, "not issued yet"), "", term.Clean(Few(config.ManagedNames(cs.Name), 3)), strings.Join(cs.UsedBy, ", "))
		}
		for i, ch := range cs.Chains {
			name := cs.Name
			if i > 0 {
				name = ""
			}
			if ch.Error != "" {
				row(name, term.Toned(term.Bad, "unreadable"), "", "", term.Clean(ch.Error), strings.Join(cs.UsedBy, ", "))
				continue
			}
			cells := []any{name, ch.Key, ch.NotAfter.UTC().Format(time.DateOnly), c.LeftCell(ch), term.Clean(Few(ch.Names, 3)), strings.Join(cs.UsedBy, ", ")}
			if wide {
				issuer := ch.Issuer
				if ch.SelfSigned {
					issuer = "itself"
				}
				cells = append(cells, term.Clean(issuer), ch.Length, term.Clean(cs.By), ch.Fingerprint[:min(16, len(ch.Fingerprint))])
			}
			row(cells...)
			c.chainNotes(t, ch)
		}
		renewalNotes(t, cs.Renewal)
		if r := cs.PostQuantumRenewal; r != nil && r.Failures > 0 {
			t.Note(term.Warn, "post-quantum: "+failedAttempts(r))
		}
		if cs.Withdrawn {
			t.Note(term.Warn, `its file is gone, so "*" does not choose it; import it again, or remove it`)
		}
	}
	return t
}

// chainNotes tell why a chain is not served.
func (c *Drawer) chainNotes(t *term.Table, ch document.ChainStatus) {
	begins := "not valid before " + ch.NotBefore.UTC().Format("15:04 on "+time.DateOnly)
	switch {
	case ch.SupersededBy != "":
		t.Note(term.Dim, fmt.Sprintf(`"*" chooses its renewal %q`, ch.SupersededBy))
	case !ch.PreviousNotAfter.IsZero():
		t.Note(term.Dim, begins+"; until then, the previous one is served")
	case c.Now().Before(ch.NotBefore):
		t.Note(term.Warn, begins)
	}
}

// LeftCell is how long a chain will be good.
func (c *Drawer) LeftCell(ch document.ChainStatus) term.Cell {
	left, life := ch.NotAfter.Sub(c.Now()), ch.NotAfter.Sub(ch.NotBefore)
	days := int(left.Hours() / 24)
	switch {
	case left <= 0:
		return term.Toned(term.Bad, "expired")
	case left < 48*time.Hour:
		return term.Toned(term.Bad, fmt.Sprintf("%dh", int(left.Hours())))
	case left < life/3 && days < 30:
		return term.Toned(term.Warn, fmt.Sprintf("%dd", days))
	}
	return term.Toned(term.Good, fmt.Sprintf("%dd", days))
}

// RenewalCell is when a certificate is renewed, and by whom.
func RenewalCell(r *document.RenewalStatus) term.Cell {
	switch {
	case r == nil:
		return term.Toned(term.Dim, "by import")
	case r.Ordering && r.Failures > 0:
		return term.Toned(term.Warn, "failing")
	case r.Ordering:
		return term.Toned(term.Warn, "ordering")
	case r.At.IsZero():
		return term.Toned(term.Dim, "never")
	}
	return term.Toned(term.Plain, r.At.UTC().Format(time.DateOnly))
}

// renewalNotes are what there is to know of a certificate's renewal besides.
func renewalNotes(t *term.Table, r *document.RenewalStatus) {
	if r == nil {
		return
	}
	if r.Failures > 0 {
		t.Note(term.Warn, failedAttempts(r))
	}
	if r.Staging {
		t.Note(term.Warn, "from "+term.Clean(r.Authority)+", a staging CA: browsers do not trust it")
	}
}

func failedAttempts(r *document.RenewalStatus) string {
	return fmt.Sprintf("%s failed, next at %s: %s", term.Count(r.Failures, "attempt"), r.RetryAt.UTC().Format("15:04 on "+time.DateOnly), term.Clean(r.Error))
}

// NodeTable draws members. A node's trouble stands below it.
func (c *Drawer) NodeTable(nodes []document.NodeStatus, wide bool) *term.Table {
	head := []string{"NODE", "STATE", "ROLE", "RAFT", "CONFIG", "UP", "HOLDS"}
	mixed := mixedVersions(nodes)
	switch {
	case wide:
		head = []string{"NODE", "STATE", "ROLE", "RAFT", "CONFIG", "UP", "ADDRESS", "VERSION", "LEVEL", "HEARTBEAT", "GATE", "APPLIED", "FSYNC", "HOLDS"}
	case mixed:
		head = []string{"NODE", "STATE", "ROLE", "RAFT", "CONFIG", "UP", "VERSION", "LEVEL", "HOLDS"}
	}
	t := term.NewTable(head...)
	for _, n := range nodes {
		tn := nodeTones[n.State()]
		part := RaftWord(&n)
		if len(nodes) == 2 && !wide && !n.Leader {
			part = "follower" // Which of two votes is no concern of the operator.
		}
		cells := []any{n.Name, term.Toned(tn, n.State()), n.Role, part}
		r := n.Report
		if r == nil {
			r = &document.NodeReport{}
		}
		rev, up := "", ""
		if n.Report != nil {
			rev, up = fmt.Sprint(r.Revision.Running), c.Ago(r.StartedAt)
		}
		cells = append(cells, rev, up)
		level := ""
		if n.Report != nil {
			level = fmt.Sprint(max(1, r.Level))
		}
		if mixed && !wide {
			cells = append(cells, r.Version, level)
		}
		if wide {
			hb, _, _ := strings.Cut(r.Guard.Profile, ",")
			if r.Guard.RealTime {
				hb += " rt"
			}
			applied, fsync := "", ""
			if n.Report != nil {
				applied, fsync = fmt.Sprint(r.Raft.AppliedIndex), fmt.Sprintf("%.1fms", r.Disk.FsyncMs)
			}
			// Both may go on to say more, for which -o json has the room.
			gate, _, _ := strings.Cut(r.Guard.Gate, ":")
			cells = append(cells, n.Address, r.Version, level, hb, gate, applied, fsync)
		}
		t.Row(append(cells, strings.Join(n.Holds, ", "))...)
		if n.Summary != "" {
			t.Note(tn, term.Clean(n.Summary))
		}
		if why, half := strings.CutPrefix(r.Guard.Gate, "incoming: "); half {
			t.Note(tn, term.Clean(why))
		}
		if r.ServesAsRoot {
			t.Note(term.Plain, "serves as root; `skein node run-as skein` there switches the user, or says what prevents that")
		}
		for _, why := range r.HostUnfit {
			t.Note(term.Warn, term.Clean(why))
		}
	}
	return t
}

// mixedVersions reports whether the nodes run more than one version: then which one does belongs into every table.
func mixedVersions(nodes []document.NodeStatus) bool {
	first := ""
	for _, n := range nodes {
		if n.Report == nil {
			continue
		}
		if first != "" && n.Report.Version != first {
			return true
		}
		first = n.Report.Version
	}
	return false
}

var nodeTones = map[string]term.Tone{
	"ok": term.Good, "unfit": term.Warn, "degraded": term.Warn, "drained": term.Warn, "stopped": term.Warn, "unreachable": term.Bad, "dead": term.Bad,
}

// VIPTable draws virtual addresses.
func (c *Drawer) VIPTable(vips []document.VIPStatus, wide bool) *term.Table {
	head := []string{"VIP", "HOLDER", "SINCE", "ADDRESS", "FRONTENDS"}
	if wide {
		head = []string{"VIP", "HOLDER", "SINCE", "ADDRESS", "PLACED", "EPOCH", "INTERFACE", "PREFER", "FRONTENDS"}
	}
	t := term.NewTable(head...)
	for _, v := range vips {
		holder := term.Cell{Text: v.Holder, Tone: term.Good}
		switch {
		case v.Holder == "":
			holder = term.Toned(term.Bad, "nobody")
		case v.VRRP.Standby():
			holder.Tone = term.Warn
		}
		cells := []any{v.Name, holder, c.Ago(v.Since), strings.Join(v.Addresses, ", ")}
		if wide {
			cells = append(cells, v.Placed, v.Epoch, v.Interface, strings.Join(v.Prefer, ", "))
		}
		t.Row(append(cells, strings.Join(v.Frontends, ", "))...)
		if v.VRRP != nil {
			t.Note(term.Plain, term.Clean("VRRP "+GroupWords(&v)))
		}
		if v.Returns != nil {
			t.Note(term.Plain, term.Clean("fails back to "+ReturnWords(v.Returns)))
		}
		for _, d := range v.Draining {
			t.Note(term.Plain, Draining(d.Connections, d.Node, d.LeftMs))
		}
	}
	return t
}

// BackendTable draws backends. Servers that are not simply up stand below theirs, with who sees what and why.
func (c *Drawer) BackendTable(backends []document.BackendStatus, wide bool) *term.Table {
	t := term.NewTable("BACKEND", "USABLE", "BALANCE", "STICKY", "CHECK", "USED BY")
	for _, b := range backends {
		t.Row(b.Name, usableCell(&b), b.Balance, b.Sticky, cmp.Or(b.Check, "none"),
			strings.Join(b.UsedBy, ", "))
		if len(b.CircuitOpen) > 0 {
			t.Note(term.Bad, term.Clean("circuit open: requests are refused on "+term.List(b.CircuitOpen)+" until the servers respond to its probes"))
		}
		if len(b.Panic) > 0 {
			t.Note(term.Bad, term.Clean("panic: too few servers are healthy, so requests go to all of them on "+term.List(b.Panic)))
		}
		for _, s := range b.Servers {
			if wide || s.IsNotable() {
				tn, words := c.ServerWords(&s)
				t.Note(tn, words)
			}
		}
	}
	return t
}

// usableCell is "2 of 3". Servers that only some nodes reach are counted apart.
func usableCell(b *document.BackendStatus) term.Cell {
	partly := 0
	for _, s := range b.Servers {
		if s.PartlyUsable() {
			partly++
		}
	}
	text := fmt.Sprintf("%d of %d", b.Usable, len(b.Servers))
	if partly > 0 {
		text += fmt.Sprintf(", %d partly", partly)
	}
	switch {
	case b.Usable == len(b.Servers):
		return term.Toned(term.Good, text)
	case b.Usable+partly == 0:
		return term.Toned(term.Bad, text)
	}
	return term.Toned(term.Warn, text)
}

// ServerWords is one server in a sentence: "s2 down for 3m: connection refused (seen by lb1 and lb2)".
func (c *Drawer) ServerWords(s *document.ServerStatus) (term.Tone, string) {
	head := s.Name + " " + string(s.State)
	tn := term.Plain
	switch s.State {
	case document.ServerDrain, document.ServerDisabled:
		tn = term.Warn
		head += AdminWords(c, s)
	case document.ServerDown:
		tn = term.Bad
		head += c.SinceSeen(s)
	case document.ServerPartly:
		tn = term.Warn
		head = s.Name + " down for some nodes"
	case document.ServerUnknown:
		tn = term.Warn
		head += ": no node has reported its health"
	}
	if s.WeightSet {
		head += fmt.Sprintf(", weight %d instead of %d in the file", s.Weight, s.FileWeight)
	}
	words := WhyDown(s)
	if t := c.TrafficWords(s); t != "" {
		if tn == term.Plain {
			tn = term.Warn
		}
		words += ": " + t
	}
	return tn, term.Clean(head + words)
}
