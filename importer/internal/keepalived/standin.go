package keepalived

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// Script is a line that runs a program, as it is written.
type Script struct {
	draft.Place
	Word    string // It is `script`, `notify`, or a word such as `notify_master`.
	Command string // It is the command line, without its outer quotes.
	Account

	Block    draft.Place
	Name     string   // of its instance or group
	OfGroup  bool     // The block is a vrrp_sync_group.
	Settings []string // These lines of its instance determine the priority.
}

// Scripts returns the notify scripts of the files, and the scripts that an instance or a group
// tracks.
func Scripts(files []draft.File, opts draft.Options) (all []Script) {
	r := &reader{opts: opts, draft: &draft.Draft{}}
	for i, f := range files {
		r.file(f, i)
	}
	for _, h := range r.hosts {
		h.global, _ = node{inner: h.nodes}.find("global_defs")
		var tracked []string
		for _, b := range h.nodes {
			if b.word(0) != "vrrp_instance" && b.word(0) != "vrrp_sync_group" {
				continue
			}
			all = append(all, r.notifyScripts(h, b)...)
			uses, _ := b.find("track_script")
			for _, use := range uses.inner {
				tracked = append(tracked, use.word(0))
			}
		}
		for _, b := range h.nodes {
			if n, runs := b.find("script"); runs && b.word(0) == "vrrp_script" && slices.Contains(tracked, b.word(1)) {
				user, _ := b.find("user")
				all = append(all, Script{Place: n.place(), Word: "script", Command: n.word(1), Account: r.accountOf(h, user, 1), Block: b.place()})
			}
		}
	}
	return slices.DeleteFunc(all, func(s Script) bool { return strings.TrimSpace(s.Command) == "" })
}

func (r *reader) notifyScripts(h *host, b node) (all []Script) {
	var settings []string
	if n, has := b.find("priority"); has && n.word(1) != "" && strings.Trim(n.word(1), "0123456789") == "" {
		settings = append(settings, "priority "+n.word(1))
	}
	if n, _ := b.find("state"); n.word(1) == "MASTER" {
		settings = append(settings, "state MASTER")
	}
	for _, word := range []string{"notify", "notify_master", "notify_backup", "notify_fault", "notify_stop"} {
		if i := slices.IndexFunc(b.inner, func(n node) bool { return n.word(0) == word }); i >= 0 {
			n := b.inner[i]
			all = append(all, Script{n.place(), word, n.word(1), r.accountOf(h, n, 2), b.place(), b.word(1), b.word(0) == "vrrp_sync_group", settings})
		}
	}
	return all
}
