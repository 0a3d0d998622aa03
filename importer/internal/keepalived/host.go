package keepalived

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// This file carries over what belongs to one host: programs that hear of a change, scripts that say whether it is fit, and links that it needs. All of it
// goes into that host's node.hcl.

// host is a host as its file has it.
type host struct {
	name      string // See identify.
	nodes     []node
	scripts   map[string]node   // by name
	watched   map[string]node   // processes and files that can be tracked, as "track_process app"
	called    map[string]string // the names under which its instances are known, by its own
	global    node              // global_defs
	instances []node
	groups    []node
}

// write makes what the host adds to its node.hcl.
func (h *host) write(r *reader) {
	w := hostWriter{reader: r, host: h, taken: map[string]bool{}, checks: map[string]bool{}, tracked: map[string]bool{}, made: map[string]*draft.Block{}, users: map[string][]string{}}
	for _, in := range h.instances {
		if w.vipOf(in) == "" { // a note says that it has no address
			continue
		}
		w.tracks(in, in)
		w.hooks(in, "INSTANCE", in.word(1), in)
		w.routes(in)
	}
	for _, g := range h.groups {
		members, ok := g.find("group")
		if !ok || len(members.inner) == 0 {
			continue
		}
		i := slices.IndexFunc(h.instances, func(in node) bool { return in.word(1) == members.inner[0].words[0] })
		if i < 0 || w.vipOf(h.instances[i]) == "" {
			continue
		}
		w.tracks(g, h.instances[i])
		w.hooks(g, "GROUP", g.word(1), h.instances[i]) // they move together: one of them is enough
	}
	w.bindChecks()
	w.mail()
	for name, script := range h.scripts {
		if !w.tracked[name] && !r.checksReplaced(script) {
			r.note(script, draft.Dropped, "no vrrp_instance tracks it", "")
		}
	}
	if len(w.watch)+len(w.parts) > 0 {
		r.draft.Hosts = append(r.draft.Hosts, draft.Host{Name: h.name, Watch: w.watch, Parts: w.parts})
	}
}

// hostWriter gathers that.
type hostWriter struct {
	*reader
	*host
	taken   map[string]bool         // names of hooks
	checks  map[string]bool         // their names
	tracked map[string]bool         // scripts
	made    map[string]*draft.Block // their checks
	users   map[string][]string     // the vips that track them
	watch   []string
	parts   []*draft.Block
}

func (w *hostWriter) where() string { return "it is in the text for node.hcl of " + w.host.name }

func (w *hostWriter) vipOf(in node) string { return w.names[w.called[in.word(1)]] }

// tracks reads what an instance, or a group that in is of, depends on.
func (w *hostWriter) tracks(of, in node) {
	own, _ := in.find("interface")
	for _, n := range of.inner {
		switch strings.ToLower(n.words[0]) {
		case "track_interface":
			for _, link := range n.inner {
				if name := link.words[0]; name == own.word(1) {
					w.note(link, draft.Dropped, "if an interface fails, its addresses always move to another node", "")
				} else if !slices.Contains(w.watch, name) {
					w.watch = append(w.watch, name)
					w.note(link, draft.Changed, "while it is down, all addresses leave the node, not only one; "+w.where(), "")
				}
			}
		case "track_script":
			for _, s := range n.inner {
				w.track(s, in)
			}
		case "track_process", "track_file":
			for _, s := range n.inner {
				w.trackOther(strings.ToLower(n.words[0]), s, in)
			}
		case "track_bfd":
			w.note(n, draft.Decide, "skein does not support BFD", "a check in node.hcl can ping the gateway: check \"gateway\" { command = [\"/bin/ping\", \"-c1\", \"-W1\", \"198.51.100.254\"] }")
		}
	}
}

// bindChecks names the vips of each check that not all instances track.
func (w *hostWriter) bindChecks() {
	for key, check := range w.made {
		vips := slices.Compact(slices.Sorted(slices.Values(w.users[key])))
		if slices.ContainsFunc(w.host.instances, func(in node) bool { return w.vipOf(in) != "" && !slices.Contains(vips, w.vipOf(in)) }) {
			check.Set("vip", draft.OneOrList(vips))
		}
	}
}

// track makes a check of a script that is tracked.
func (w *hostWriter) track(use, in node) {
	script, known := w.scripts[use.words[0]]
	if !known {
		w.note(use, draft.Decide, "there is no vrrp_script with that name", "")
		return
	}
	if w.checksReplaced(script) {
		return
	}
	w.tracked[use.words[0]] = true
	weight := weightOf(script, use)
	if reversed(script, use) {
		w.note(script, draft.Decide, "with `reverse`, the priority is lower while the script succeeds", "write a `check` in node.hcl whose command fails in that case")
		return
	}
	if !w.moves(in, script, weight) || !w.firstUse(use.words[0], in) {
		return
	}
	what, _ := script.find("script")
	c := &draft.Block{Kind: "check", Name: draft.Unique(draft.Name(use.words[0]), w.checks), Above: script.above}
	c.Set("command", draft.List(w.checkCommand(what)))
	value := func(word, usual string) string {
		n, _ := script.find(word)
		return cmp.Or(n.word(1), usual)
	}
	interval := seconds(value("interval", "1"), "1s")
	c.Set("interval", draft.Quote(interval))
	c.Set("timeout", draft.Quote(seconds(value("timeout", "0"), interval)))
	c.Number("rise", value("rise", "1"))
	c.Number("fall", value("fall", "1"))
	c.Items = slices.DeleteFunc(c.Items, func(i draft.Item) bool { return checkDefaults[i.Word] == i.Value })
	setWeight(c, weight)
	user, _ := script.find("user")
	w.accountOf(w.host, user, 1).write(c)
	for _, n := range script.inner {
		if !slices.Contains(strings.Fields("script interval timeout rise fall weight user"), strings.ToLower(n.word(0))) {
			w.unconverted(n)
		}
	}
	w.parts, w.made[use.words[0]] = append(w.parts, c), c
	why := "if it fails, its VIPs fail over to a healthy node, if there is one"
	if weight != 0 {
		why += ", and otherwise to the node whose failed checks weigh least"
	}
	w.noteCheck(script, what, why)
}

// reversed reports whether the weight of a script or process counts the other way round.
func reversed(tracked, use node) bool {
	own, _ := tracked.find("weight")
	return slices.Contains(use.words, "reverse") || own.word(2) == "reverse" && !slices.Contains(use.words, "noreverse")
}

// checkDefaults are those of a check in node.hcl.
var checkDefaults = map[string]string{"interval": `"2s"`, "timeout": `"2s"`, "rise": "2", "fall": "3"}

// mail has the leader send what keepalived did.
func (w *hostWriter) mail() {
	to, ok := w.host.global.find("notification_email")
	var people []string
	for _, line := range to.inner {
		for _, word := range line.words {
			people = append(people, w.mailbox(line, word))
		}
	}
	if !ok || len(people) == 0 {
		return
	}
	b := &draft.Block{Kind: "notify", Name: "mail"}
	b.Set("on", `"incident"`)
	b.Set("mail", draft.OneOrList(people))
	if from, ok := w.host.global.find("notification_email_from"); ok {
		b.Set("from", draft.Quote(w.mailbox(from, from.word(len(from.words)-1))))
	}
	if server, ok := w.host.global.find("smtp_server"); ok {
		b.Set("smtp", draft.Quote(net.JoinHostPort(server.word(1), orPort(server.word(2), "25"))))
		b.Set("smtp_verify", "false") // keepalived verifies nothing.
	}
	w.parts = append(w.parts, b)
	w.note(to, draft.Changed, "the cluster sends mail when an incident begins and ends; "+w.where(), "add the same block to node.hcl of every node, and run `skein notify test`")
}

// mailbox returns a mail address without a display name, and with a domain.
func (w *hostWriter) mailbox(n node, address string) string {
	address = strings.Trim(address[strings.LastIndex(address, "<")+1:], ">,;")
	if !strings.Contains(address, "@") {
		address += "@localhost"
		w.note(n, draft.Changed, "a mail address needs a domain: it is "+address+" now", "")
	}
	return address
}

// seconds writes a number of seconds as a duration, usual if it is none.
func seconds(n, usual string) string {
	f, err := strconv.ParseFloat(n, 64)
	if err != nil || f < 0.1 || f > 600 {
		return usual
	}
	return strconv.FormatFloat(f, 'f', -1, 64) + "s"
}

// replaced reports whether a script or a process is about a balancer that skein replaces. One whose
// files are not part of the import keeps running, and so does its check.
func (r *reader) replaced(what node) bool {
	line := strings.ToLower(strings.Join(what.words[min(1, len(what.words)):], " "))
	return slices.ContainsFunc(r.opts.Imported, func(p string) bool { return p != "keepalived" && strings.Contains(line, p) })
}

func (r *reader) checksReplaced(script node) bool {
	what, _ := script.find("script")
	return r.replaced(what)
}

// noteCheck reports a converted check. One of a balancer whose files are not part of the import
// needs a decision, because it fails on every node once that balancer has stopped.
func (w *hostWriter) noteCheck(n, what node, why string) {
	w.note(n, draft.Changed, why+"; "+w.where(), "")
	if line := strings.ToLower(strings.Join(slices.Concat(n.words, what.words), " ")); strings.Contains(line, "haproxy") || strings.Contains(line, "nginx") {
		w.note(n, draft.Decide, "it seems to check the previous balancer, and fails on every node when that has stopped",
			"import that balancer's file together with this one, which omits the check; keep the check only if that balancer stays")
	}
}
