package keepalived

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// This file makes programs of node.hcl of what keepalived does by itself: it looks for processes, reads numbers from files, and sets routes and rules.

// trackOther makes a check of a process or a file that is tracked.
func (w *hostWriter) trackOther(kind string, use, in node) {
	name := use.words[0]
	what, known := w.watched[kind+" "+name]
	if !known {
		w.note(use, draft.Decide, "there is no vrrp_"+kind+" of that name", "")
		return
	}
	process, _ := what.find("process")
	if w.replaced(process) {
		w.note(what, draft.Dropped, "if the agent of a node does not work, its addresses always move", "")
		return
	}
	if kind == "track_process" && !reversed(what, use) && !w.moves(in, what, weightOf(what, use)) || !w.firstUse(kind+" "+name, in) {
		return
	}
	var command []string
	if kind == "track_process" {
		command = processRuns(what)
		w.processDetails(what, use)
	} else {
		if command = fileAgrees(what, use); command != nil && !strings.Contains(strings.Join(command, " "), " -eq ") {
			w.note(use, draft.Changed, "every number that lowers the priority fails the check, and one that raises it has no effect", "edit the `check` in node.hcl")
		}
	}
	if command == nil {
		w.note(what, draft.Decide, "it does not say what it checks", "")
		return
	}
	c := &draft.Block{Kind: "check", Name: draft.Unique(draft.Name(name), w.checks), Above: what.above}
	c.Set("command", draft.List(command))
	c.Set("interval", `"1s"`)
	c.Number("rise", "1")
	c.Number("fall", "1")
	if kind == "track_process" {
		setWeight(c, weightOf(what, use))
	}
	w.parts, w.made[kind+" "+name] = append(w.parts, c), c
	w.noteCheck(what, process, "checked every second. If it fails, its VIPs fail over to a healthy node, if there is one")
}

// processDetails notes what the command of processRuns ignores.
func (w *hostWriter) processDetails(what, use node) {
	const way = "edit the `check` in node.hcl"
	if reversed(what, use) {
		w.note(what, draft.Decide, "with `reverse`, the priority is lower while the process runs, but the check fails while it does not", way)
	}
	for _, n := range what.inner {
		hasArguments := n.word(0) == "process" && len(n.words) > 2
		if hasArguments || !slices.Contains([]string{"process", "weight", "quorum"}, n.word(0)) {
			w.note(n, draft.Changed, "the check compares only the name of the process, and fails at once if too few run", way)
		}
	}
}

// processRuns is a command that succeeds while enough processes of that name run.
func processRuns(what node) []string {
	p, ok := what.find("process")
	if !ok || p.word(1) == "" {
		return nil
	}
	name := path.Base(p.word(1))
	name = name[:min(len(name), 15)] // as much as the kernel keeps of it
	quorum, _ := what.find("quorum")
	if n, err := strconv.Atoi(quorum.word(1)); err == nil && n > 1 {
		return []string{"/bin/sh", "-c", fmt.Sprintf(`test "$(pgrep -cx -- "$0")" -ge %d`, n), name}
	}
	return []string{"/usr/bin/pgrep", "-x", "--", name}
}

// fileAgrees is a command that succeeds while the number in a file does not lower the host's priority. A file that is not there counts as 0.
func fileAgrees(what, use node) []string {
	f, ok := what.find("file")
	if !ok || f.word(1) == "" {
		return nil
	}
	weight, _ := what.find("weight")
	value := cmp.Or(weight.word(1), "1")
	reverse := weight.word(2) == "reverse"
	for i, word := range use.words {
		if word == "weight" {
			value, reverse = use.word(i+1), use.word(i+2) == "reverse"
		}
	}
	test := "-ge"
	n, err := strconv.Atoi(value)
	switch {
	case err != nil:
		return nil
	case n == 0:
		test = "-eq"
	case n < 0 != reverse:
		test = "-le"
	}
	return []string{"/bin/sh", "-c", fmt.Sprintf(`test "$(cat -- "$0" 2>/dev/null || echo 0)" %s 0`, test), f.word(1)}
}

// routes has the holder of an address set the routes and rules that go with it.
func (w *hostWriter) routes(in node) {
	for _, n := range in.inner {
		object := map[string]string{"virtual_routes": "route", "virtual_rules": "rule"}[strings.ToLower(n.words[0])]
		if object == "" {
			continue
		}
		set := map[string]string{"route": "replace", "rule": "add"}[object]
		for _, r := range n.inner {
			if object == "route" && w.vips[w.called[in.word(1)]].ipRoute(r) != nil {
				continue
			}
			ip, words := []string{"/sbin/ip"}, ipWords(r)
			if object == "rule" && slices.ContainsFunc(words, func(w string) bool { return w == "inet6" || strings.Count(w, ":") > 1 }) {
				ip = append(ip, "-6") // `ip rule` does not tell the family by the addresses.
			}
			words = slices.DeleteFunc(words, func(w string) bool { return object == "rule" && (w == "inet" || w == "inet6") })
			for _, on := range []struct{ event, action string }{{"held", set}, {"released", "del"}} {
				b := &draft.Block{Kind: "hook", Name: draft.Unique(draft.Name(in.word(1)+"-"+object), w.taken)}
				b.Set("on", draft.Quote(on.event))
				b.Set("vip", draft.Quote(w.vipOf(in)))
				b.Set("command", draft.List(slices.Concat(ip, []string{object, on.action}, words)))
				w.parts = append(w.parts, b)
			}
			w.note(r, draft.Changed, "two hooks, which add it together with the address, and remove it; "+w.where(), "")
		}
	}
}
