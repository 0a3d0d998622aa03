package parse

import (
	"slices"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// warnUnused warns of the words of b that another of its settings switches off.
func (p *Parser) warnUnused(b *syntax.Body, with string, words ...string) {
	for _, word := range words {
		if b.Contains(word) {
			p.Warnf(b.WordRange(word), "delete it", "%q has no effect with %s", word, with)
		}
	}
}

// validateModes refuses the plain settings of a backend that conflict with one of its uses. It warns
// of the words that have an effect in none; released versions have accepted those.
func (p *Parser) validateModes(be *config.Backend, uses []settings.BackendUse) {
	if len(uses) == 0 {
		return
	}
	b := p.backendBodies[be]
	warn := func(b *syntax.Body, w settings.WordModes) bool {
		works := slices.ContainsFunc(uses, func(u settings.BackendUse) bool { return settings.WorksIn(w.Modes, u.Mode) })
		if works || b == nil || !b.Contains(w.Word) || slices.Contains(b.Silent, w.Word) {
			return false
		}
		p.Warnf(b.WordRange(w.Word), "delete it", "%q has no effect: %s", w.Word, uses[0].By)
		return true
	}
	measured := slices.ContainsFunc(uses, func(u settings.BackendUse) bool { return u.Mode != config.UDP })
	if be.Balance == config.LeastTime && !measured && b != nil && b.Contains("balance") {
		p.Warnf(b.WordRange("balance"), `write "least_conn"`, `"least_time" has no response times to compare: %s`, uses[0].By)
	}
	for _, s := range settings.BackendSettings {
		inherited := s.Value != nil && s.Scope&settings.InDefaults != 0 && b != nil && !b.Contains(s.Word)
		if inherited && !slices.ContainsFunc(uses, func(u settings.BackendUse) bool { return settings.WorksIn(s.Modes, u.Mode) }) {
			s.Value.Copy(be, settings.BackendSettings.Defaults())
		}
		if s.Conflicts && s.IsSet(be) {
			p.refuseConflicts(be, s, uses)
			continue
		}
		warned := warn(b, settings.WordModes{Word: s.Word, Modes: s.Modes})
		if !warned && s.Block != nil {
			for _, inner := range s.Block.Modes {
				warn(b.Nested(s.Word), inner)
			}
		}
	}
}

// refuseConflicts leaves irregular blocks to validateUses, which has a reason for each.
func (p *Parser) refuseConflicts(be *config.Backend, s settings.Setting[config.Backend], uses []settings.BackendUse) {
	for _, u := range uses {
		if s.Value != nil && !settings.WorksIn(s.Modes, u.Mode) {
			p.Errorf(p.ranges[be], "delete it, or use a separate backend for the frontend",
				"backend %q has %s = %s, and %s", be.Name, s.Word, s.Value.Literal(be), u.By)
		}
	}
}
