package keepalived

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// The notify scripts of an instance become one hook, because only one hook's programs run in order.
// keepalived ignores their exit codes, so the hook does not retry.

// states has each script of keepalived, the state that `notify` gets, and the word of a hook.
var states = []struct{ word, state, hookWord string }{
	{"notify_master", "MASTER", "active"},
	{"notify_backup", "BACKUP", "standby"},
	{"notify_fault", "FAULT", "fault"},
	{"notify_stop", "STOP", "stop"},
}

const (
	// hookAdvice is needed because skein fails over in pauses that keepalived does not notice.
	hookAdvice = "with `cluster { failover_after = \"3s\" }`, a shorter pause of the host runs no hook"
	hookLimit  = "with a `timeout` of 30 s"
)

// notifyScript is the program for one state.
type notifyScript struct {
	hookWord string
	user     Account
	command  []string
}

// hooks makes hooks of the programs of an instance, or of a group that in is of.
func (w *hostWriter) hooks(of node, kind, name string, in node) {
	var scripts []notifyScript
	for _, s := range states {
		n, ok := w.firstScript(of, s.word)
		if !ok {
			continue
		}
		script := notifyScript{s.hookWord, w.accountOf(w.host, n, 2), w.command(n)}
		scripts = append(scripts, script)
		w.note(n, draft.Changed, fmt.Sprintf("a hook runs it as `%s`, %s; %s", s.hookWord, hookLimit, w.where()), hookAdvice)
		if script.user != scripts[0].user {
			w.note(n, draft.Changed, "it has another user, and so a hook of its own, which may overlap with the other scripts", "give all scripts the same user")
		}
	}
	w.addHooks(name, w.vipOf(in), scripts)
	n, ok := w.firstScript(of, "notify")
	if !ok {
		return
	}
	priority := "0" // A group has none.
	if kind == "INSTANCE" {
		priority = priorityOf(in)
	}
	program, user := w.command(n), w.accountOf(w.host, n, 2)
	scripts = nil
	for _, s := range states {
		scripts = append(scripts, notifyScript{s.hookWord, user, withArguments(program, n.word(1), kind, name, s.state, priority)})
	}
	w.addHooks(name+"-notify", w.vipOf(in), scripts)
	w.note(n, draft.Changed, "a hook passes the same arguments as keepalived, "+hookLimit+"; "+w.where(), hookAdvice)
}

// firstScript returns the first line with that word. keepalived ignores later ones.
func (r *reader) firstScript(of node, word string) (first node, found bool) {
	for _, n := range of.inner {
		switch {
		case !strings.EqualFold(n.word(0), word):
		case found:
			r.note(n, draft.Changed, "keepalived runs only the first `"+word+"`, so this one is left out", "")
		default:
			first, found = n, true
		}
	}
	return first, found
}

// priorityOf returns the priority that `notify` gets while no weight changes it.
func priorityOf(in node) string {
	if p, ok := in.find("priority"); ok {
		return p.word(1)
	}
	if state, _ := in.find("state"); state.word(1) == "MASTER" {
		return "255"
	}
	return "100"
}

// addHooks adds one hook for each user of the scripts.
func (w *hostWriter) addHooks(name, vip string, scripts []notifyScript) {
	hasFault := slices.ContainsFunc(scripts, func(s notifyScript) bool { return s.hookWord == "fault" })
	for len(scripts) > 0 {
		user := scripts[0].user
		b := &draft.Block{Kind: "hook", Name: draft.Unique(draft.Name(name), w.taken)}
		b.Set("vip", draft.Quote(vip))
		for _, s := range scripts {
			if s.user == user {
				b.Set(s.hookWord, draft.List(s.command))
			}
		}
		// A holder that recovers runs `active` only in a hook with a `fault`, and must undo that of
		// the other user.
		if hasFault && b.Has("active") && !b.Has("fault") {
			b.Set("fault", draft.List([]string{"/bin/true"}))
		}
		b.Set("retry", "false")
		user.write(b)
		w.parts = append(w.parts, b)
		scripts = slices.DeleteFunc(scripts, func(s notifyScript) bool { return s.user == user })
	}
}
