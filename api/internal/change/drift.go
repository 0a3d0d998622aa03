package change

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/state"
)

// driftNotes names the latest revisions that have only added a server, removed one or gone back,
// and whose change conf would undo. Commands make such revisions, and the operator's file then
// lacks them. They are recognized by their texts, because a message may say anything.
func driftNotes(v *state.View, conf *config.Config, parses *config.Parses) (notes []string) {
	if v.Config == nil {
		return nil
	}
	affected := changedServers(v.Config, conf)
	for r := v.Revision; ; {
		before, ok := v.FormerRevision(r.Number - 1)
		if !ok {
			return notes
		}
		who := fmt.Sprintf("by %s at %s UTC (revision %d)", r.Author, r.At.UTC().Format(time.DateTime), r.Number)
		back := status.RestoresText(v, r)
		if back && r.Number == v.Revision.Number && bytes.Equal(before.Text, conf.Text) && !bytes.Equal(r.Text, conf.Text) {
			// An apply of an older text is no rollback.
			if _, undone := v.HadText(before.Text); undone || status.IsUndo(v, r) {
				return []string{fmt.Sprintf("this is the text of revision %d, which was rolled back %s", before.Number, who)}
			}
		}
		if len(affected) == 0 {
			return notes
		}
		k, verb := editedServer(before.Text, r.Text, parses)
		if verb == "" && !back {
			return notes
		}
		if affected[k] {
			delete(affected, k)
			note := fmt.Sprintf("this undoes a change %s: server %s %s", who, k, verb)
			if why := strings.TrimPrefix(strings.TrimPrefix(r.Message, EditMessage(k, verb)), ": "); why != "" {
				note += ": " + redact.Text(why)
			}
			notes = append(notes, note)
		}
		r = before
	}
}

// changedServers returns the servers that next adds, removes or moves.
func changedServers(now, next *config.Config) map[state.ServerKey]bool {
	was := map[state.ServerKey]*config.Server{}
	for _, b := range now.Backends {
		for _, s := range b.Servers {
			was[state.ServerKey{Backend: b.Name, Server: s.Name}] = s
		}
	}
	changed := map[state.ServerKey]bool{}
	for _, b := range next.Backends {
		for _, s := range b.Servers {
			k := state.ServerKey{Backend: b.Name, Server: s.Name}
			if old := was[k]; old == nil || old.Where() != s.Where() {
				changed[k] = true
			}
			delete(was, k)
		}
	}
	for k := range was {
		changed[k] = true
	}
	return changed
}

// editedServer returns the server whose block is the only difference between two texts, and
// "added" or "removed". The verb is empty if they differ in another way.
func editedServer(before, after []byte, parses *config.Parses) (_ state.ServerKey, verb string) {
	with, without, verb := after, before, "added"
	if len(before) > len(after) {
		with, without, verb = before, after, "removed"
	}
	// Removing a server cuts one span out of a text. Testing that is far cheaper than two parses.
	if !lacksOneSpan(without, with) || lacksBlock(without, with) {
		return state.ServerKey{}, ""
	}
	more, _ := parses.Stored(with)
	fewer, _ := parses.Stored(without)
	if more == nil || fewer == nil {
		return state.ServerKey{}, ""
	}
	for _, k := range state.ScopeOf(more).Servers {
		if b := fewer.Backend(k.Backend); b != nil && b.Server(k.Server) != nil {
			continue
		}
		if text, err := parses.RemoveServer(with, k.Backend, k.Server); err == nil && bytes.Equal(text, without) {
			return k, verb
		}
		break
	}
	return state.ServerKey{}, ""
}

// lacksOneSpan reports whether short is long without one run of bytes.
func lacksOneSpan(short, long []byte) bool {
	if len(short) >= len(long) {
		return false
	}
	same := 0
	for same < len(short) && short[same] == long[same] {
		same++
	}
	return bytes.HasSuffix(long, short[same:])
}

// lacksBlock reports whether short certainly has fewer sites or backends than long. In a server,
// only a line of a comment in /* and */ can begin like one of those.
func lacksBlock(short, long []byte) bool {
	lacks := func(text string) bool {
		return bytes.Count(short, []byte(text)) < bytes.Count(long, []byte(text))
	}
	return (lacks("\nsite \"") || lacks("\nbackend \"")) && !lacks("*/")
}

// EditMessage is the message of a revision that has added or removed a server.
func EditMessage(k state.ServerKey, verb string) string { return fmt.Sprintf("server %s %s", k, verb) }
