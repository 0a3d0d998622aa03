package config

import (
	"fmt"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// Script is a program of one host that checks servers. The cluster's configuration has only its name, so who may change that cannot run programs of
// their choice.
type Script struct {
	Name string
	Pos  Pos
	Program
}

// script reads a script block of node.hcl.
func (p *parser) script(c *hclsyntax.Block) *Script {
	s := &Script{Name: p.name(c, "replica"), Pos: p.pos(c.DefRange())}
	b := p.read(c, fmt.Sprintf("script %q", s.Name))
	for _, word := range []string{"interval", "timeout", "rise", "fall"} {
		b.misplaced(word, fmt.Sprintf("%q belongs to the check", word), `write it in check "script" of the backend`)
	}
	s.Program = b.program(Program{Timeout: maxInterval}, "/usr/local/bin/check-replica")
	b.done()
	return s
}

// checkScript reads which script a check of a backend runs.
func (p *parser) checkScript(b *body, k *Check) {
	const hint = `write name = "replica" here, and script "replica" { command = ["/usr/local/bin/check-replica"] } in node.hcl of every balancer`
	b.misplaced("command", "the cluster's configuration cannot name programs", hint)
	if e := b.attr("name"); e != nil {
		var ok bool
		if k.Name, ok = p.str(e, `"name"`); ok && !goodName(k.Name) {
			p.errorf(e.Range(), hint, "%q cannot be the name of a script", k.Name)
		}
	} else if !b.has("command") {
		p.errorf(b.header, hint, "%s has no name", b.what)
	}
}
