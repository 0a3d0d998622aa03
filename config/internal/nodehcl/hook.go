package nodehcl

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// vrrpStates are the states of VRRP as people know them, and what comes closest.
var vrrpStates = map[string]config.HookEvent{"master": config.HookHeld, "active": config.HookHeld, "backup": config.HookReleased, "stop": config.HookReleased, "fault": config.HookUnfit}

// hook reads a hook, in either of its two forms.
func (p *parser) hook(c *hclsyntax.Block) *config.Hook {
	h := &config.Hook{Name: p.Name(c, "notify"), Pos: p.Pos(c.DefRange())}
	b := p.Read(c, fmt.Sprintf("hook %q", h.Name))
	b.Kind = "hook"
	h.Timeout = 30 * time.Second
	if readStatePrograms(b, h) {
		for _, word := range []string{"on", "command"} {
			b.Misplaced(word, fmt.Sprintf("%q cannot be combined with active, standby, fault or stop", word), "delete it, or give it a hook of its own")
		}
		h.Program = b.ProgramSettings(h.Program)
	} else {
		h.On = hookEvents(b)
		h.Program = b.Program(h.Program, "/usr/local/bin/moved")
	}
	if e := b.Attr("vip"); e != nil {
		h.VIPs = vipNames(b, e)
		if len(h.On) > 0 && !slices.Contains(h.On, config.HookHeld) && !slices.Contains(h.On, config.HookReleased) {
			p.Errorf(b.NameRange("vip"), `delete it, or write on = ["held", "released"]`, `"fit" and "unfit" are events of the node, not of a vip`)
		}
	}
	if e := b.Attr("retry"); e != nil {
		retry, ok := p.Boolean(e, `"retry"`)
		h.NoRetry = ok && !retry
	}
	b.Done()
	return h
}

// readStatePrograms reads active, standby, fault and stop, and reports whether the hook has any.
func readStatePrograms(b *syntax.Body, h *config.Hook) (found bool) {
	read := func(word, example string) []string {
		e := b.Attr(word)
		if e == nil {
			return nil
		}
		found = true
		return b.Command(e, word, example)
	}
	h.Active = read("active", "/usr/local/bin/promote")
	h.Standby = read("standby", "/usr/local/bin/demote")
	h.Fault = read("fault", "/usr/local/bin/stop")
	h.Stop = read("stop", "/usr/local/bin/clean-up")
	return found
}

// hookEvents reads "on".
func hookEvents(b *syntax.Body) (events []config.HookEvent) {
	e := b.Attr("on")
	if e == nil {
		b.Errorf(b.Header, `write on = ["held", "released"]`, `%s has no "on"`, b.What)
		return nil
	}
	var words []string
	for _, event := range config.HookEvents {
		words = append(words, string(event))
	}
	for _, t := range b.Strs(e, `"on"`) {
		if slices.Contains(words, t.Value) {
			events = append(events, config.HookEvent(t.Value))
			continue
		}
		hint := syntax.DidYouMean(t.Value, words, `"on" takes`)
		if same, known := vrrpStates[strings.ToLower(t.Value)]; known {
			hint = fmt.Sprintf("write %q", same)
		}
		b.Errorf(t.Range, hint, "%q is not an event for hooks", t.Value)
	}
	return events
}
