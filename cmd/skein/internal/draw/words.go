package draw

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/admin/advice"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/cmd/skein/internal/rollout"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/base/textlist"
	"github.com/skeinlb/skein/internal/fact"
)

// Few is the first n of a list, and how many more there are.
func Few(list []string, n int) string {
	return textlist.Join(list, ", ", n)
}

// SortByNode orders what arrived in the order of arrival.
func SortByNode(list []document.NodeApplied) {
	slices.SortFunc(list, func(a, b document.NodeApplied) int {
		switch {
		case a.Node < b.Node:
			return -1
		case a.Node > b.Node:
			return 1
		}
		return 0
	})
}

// AdminPortClosed returns an error if a node could not open the admin port of its node.hcl.
func AdminPortClosed(r *document.NodeReport) error {
	if i := slices.IndexFunc(r.Alarms, func(a document.Alarm) bool { return a.Code == fact.AdminPortClosed.Code }); i >= 0 {
		return advice.Errorf(r.Alarms[i].Hint, "%s", r.Alarms[i].What)
	}
	return nil
}

func ErrorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// Connections says how many a node has; nil: it cannot count them.
func Connections(n *int) string {
	var r rollout.Remaining
	r.Add(n)
	return r.String()
}

// Draining describes what a node still has of an address that has moved.
func Draining(connections *int, node string, leftMs int64) string {
	if connections != nil && *connections == 0 {
		return "no connections remain on " + node
	}
	return fmt.Sprintf("%s on %s, %s", Connections(connections), node, DrainsFor(leftMs))
}

// DrainsFor describes how long the connections of a moved address may last.
func DrainsFor(leftMs int64) string {
	const beyondAnyDeadline = 365 * 24 * time.Hour
	left := time.Duration(leftMs) * time.Millisecond
	if left > beyondAnyDeadline {
		return "draining until clients disconnect"
	}
	return fmt.Sprintf("for %v at most", left.Round(time.Second))
}

// Shorten keeps a line of a report readable.
func Shorten(s string) string {
	const most = 80
	s = strings.Join(strings.Fields(s), " ")
	if r := []rune(s); len(r) > most {
		return string(r[:most]) + "..."
	}
	return s
}

func Seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// GroupWords says how a VIP stands in its VRRP group.
func GroupWords(v *document.VIPStatus) string {
	switch g := v.VRRP; {
	case g.Why != "":
		return fmt.Sprintf("group %d: %s does not take part: %s", g.RouterID, v.Holder, g.Why)
	case g.Active != "":
		return fmt.Sprintf("group %d: %s is active and has the address, %s is its backup", g.RouterID, g.Active, v.Holder)
	case g.Standby():
		return fmt.Sprintf("group %d: %s is finding out whether another router is active", g.RouterID, v.Holder)
	}
	return fmt.Sprintf("group %d: %s is active", v.VRRP.RouterID, v.Holder)
}

func (c *Drawer) PrintWarnings(warnings []string) {
	for _, w := range warnings {
		fmt.Fprintf(c.ErrOut, "warning: %s\n", term.Clean(c.Display(w)))
	}
}

// ShareWords describes a node's part in a VIP with spread.
func ShareWords(s document.Share) string {
	words := fmt.Sprintf("%s takes %.0f %% of new connections", s.Node, s.Percent)
	if s.Percent == 0 {
		words = s.Node + " takes no new connections"
	}
	if s.State != document.ShareUnavailable {
		words += fmt.Sprintf(", %d open", s.Connections)
	}
	if s.Why != "" {
		words += ": " + term.Clean(s.Why)
	}
	return words
}

func HealthCells(site problems.Site) (state, servers, certificate term.Cell) {
	state = term.Toned(term.Bad, string(site.State))
	switch site.State {
	case problems.OK:
		state.Tone = term.Good
	case problems.Degraded:
		state.Tone = term.Warn
	default:
	}
	if site.Servers > 0 {
		servers = term.Toned(term.Plain, fmt.Sprintf("%d of %d", site.Usable, site.Servers))
	}
	switch first := site.Certificate; {
	case site.Uncertified:
		certificate = term.Toned(term.Bad, "none fits")
	case first == nil:
	case first.NotAfter.IsZero():
		certificate = term.Toned(term.Bad, "not issued yet")
	case first.DaysLeft < 0:
		certificate = term.Toned(term.Bad, "expired")
	default:
		certificate = term.Toned(term.Plain, term.Count(first.DaysLeft, "day")+" left")
	}
	return state, servers, certificate
}

// RevisionWords is `revision 12 by root@lb1, 2h ago: "add s3"`.
func (c *Drawer) RevisionWords(r document.Revision) string {
	if r.Number == 0 {
		return "none yet"
	}
	s := fmt.Sprintf("revision %d", r.Number)
	if r.Author != "" {
		s += " by " + term.Clean(r.Author)
	}
	if !r.At.IsZero() {
		s += ", " + Since(c.Ago(r.At))
	}
	if r.Message != "" {
		s += fmt.Sprintf(": %q", r.Message)
	}
	return s
}

// Since turns a span into words: "2h ago", "just now".
func Since(span string) string {
	if span == "0s" {
		return "just now"
	}
	return span + " ago"
}

func RaftWord(n *document.NodeStatus) string {
	switch {
	case n.Leader:
		return "leader"
	case n.Voter:
		return "voter"
	}
	return "non-voter"
}

// ReturnWords is "lb1 in 42s".
func ReturnWords(r *document.Return) string {
	return fmt.Sprintf("%s in %s", r.Node, term.Span(time.Duration(r.InMs)*time.Millisecond))
}

// TrafficWords says where traffic found the server failing, and where it is only beginning to take its share.
func (c *Drawer) TrafficWords(s *document.ServerStatus) string {
	var ejected, lagging, slow, agents []string
	for _, seen := range s.Seen {
		if seen.Agent != "" {
			agents = append(agents, fmt.Sprintf("on %s: %s", seen.Node, seen.Agent))
		}
		switch {
		case !seen.EjectedUntil.IsZero():
			ejected = append(ejected, fmt.Sprintf("on %s for %s more", seen.Node, term.Span(seen.EjectedUntil.Sub(c.Now()))))
		case seen.Lagging:
			lagging = append(lagging, seen.Node)
		case seen.RampPercent > 0:
			slow = append(slow, fmt.Sprintf("on %s at %d %%", seen.Node, seen.RampPercent))
		}
	}
	var parts []string
	if failing := s.Failing(); failing != "" {
		parts = append(parts, failing)
	}
	if len(ejected) > 0 {
		parts = append(parts, "ejected after failed requests "+term.List(ejected))
	}
	if len(lagging) > 0 {
		parts = append(parts, "lagging: gets fewer requests from "+term.List(lagging))
	}
	if len(slow) > 0 {
		parts = append(parts, "slow start "+term.List(slow))
	}
	if len(agents) > 0 {
		parts = append(parts, "its agent "+term.List(agents))
	}
	return strings.Join(parts, "; ")
}

func AdminWords(c *Drawer, s *document.ServerStatus) string {
	if s.Draining != "" {
		return ", " + s.Draining
	}
	words := ""
	if s.AdminBy != "" {
		words = " by " + s.AdminBy
	}
	if !s.AdminAt.IsZero() {
		words += ", " + Since(c.Ago(s.AdminAt))
	}
	return words
}

// SinceSeen is how long a server has been down for the node that noticed last.
func (c *Drawer) SinceSeen(s *document.ServerStatus) string {
	var last time.Time
	for _, seen := range s.Seen {
		if !seen.Up && seen.Since.After(last) {
			last = seen.Since
		}
	}
	if last.IsZero() {
		return ""
	}
	return " for " + c.Ago(last)
}

// WhyDown groups the nodes that see a server down by what they say.
func WhyDown(s *document.ServerStatus) string {
	var reasons []string
	nodes := map[string][]string{}
	for _, seen := range s.Seen {
		if seen.Up {
			continue
		}
		why := cmp.Or(seen.Why, "no reason given")
		if !slices.Contains(reasons, why) {
			reasons = append(reasons, why)
		}
		nodes[why] = append(nodes[why], seen.Node)
	}
	var parts []string
	for _, why := range reasons {
		parts = append(parts, fmt.Sprintf("%s (seen by %s)", why, term.List(nodes[why])))
	}
	if len(parts) == 0 {
		return ""
	}
	return ": " + strings.Join(parts, "; ")
}

// Rate writes a number of things per second: with one digit after the point where that says something.
func Rate(v float64) string {
	if v > 0 && v < 10 {
		return strconv.FormatFloat(v, 'f', 1, 64)
	}
	return strconv.FormatFloat(v, 'f', 0, 64)
}

// Duration writes milliseconds; nothing when nothing was measured.
func Duration(ms float64) string {
	switch {
	case ms == 0:
		return ""
	case ms < 10:
		return strconv.FormatFloat(ms, 'f', 2, 64)
	}
	return strconv.FormatFloat(ms, 'f', 0, 64)
}

func DrawMissing(c *Drawer, missing []document.MissingPart) {
	for _, m := range missing {
		fmt.Fprintf(c.ErrOut, "warning: no data from %s: %s\n", m.Node, term.Clean(m.Why))
	}
}
