package config

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/base/limits"
)

// logFormat reads the name of a format, or a line of the operator's own.
func (p *parser) logFormat(e hclsyntax.Expression, l *Log) {
	if slices.ContainsFunc(templateParts(e), func(x hclsyntax.Expression) bool { return !p.isConstantPart(x) }) {
		p.needsLevel(variablesLevel, "a format of your own in log")
		l.Format, l.Line = LogOwn, p.logLine(e)
		return
	}
	if v, _, _ := p.literal(e); strings.ContainsAny(v, "$%") {
		p.errorf(e.Range(), `write as in "${client} ${status} ${total_ms}"; skein import converts formats`, "%q is a format of another program", v)
		return
	}
	switch v, _ := p.oneOf(e, `"format"`, LogJSON.String(), LogHAProxy.String(), LogCombined.String()); v {
	case LogHAProxy.String():
		l.Format = LogHAProxy
	case LogCombined.String():
		p.needsLevel(10, `format = "combined"`)
		l.Format = LogCombined
	}
}

// logLine reads each part of a format as a text of its own, because the log escapes each value.
func (p *parser) logLine(e hclsyntax.Expression) (line []*Text) {
	parts, values := templateParts(e), 0
	for i, x := range parts {
		part, ok := p.textPart(x)
		if i == len(parts)-1 { // A heredoc ends with a line break.
			part.Literal = strings.TrimSuffix(part.Literal, "\n")
		}
		if part.Value.Field != 0 {
			values++
		}
		if strings.ContainsFunc(part.Literal, func(r rune) bool { return r < ' ' && r != '\t' }) {
			p.errorf(x.Range(), "write it in one line", "a format cannot contain line breaks or control characters")
			return nil
		}
		if ok {
			line = append(line, p.textMaps.expand(&Text{Parts: []TextPart{part}, Pos: p.pos(x.Range())}, x.Range()))
		}
	}
	if values > limits.LogValues {
		p.errorf(e.Range(), "", "the format has %d values, more than %d", values, limits.LogValues)
	}
	return line
}

func describeLogFormat(l *Log) string {
	if l.Line == nil {
		return l.Format.String()
	}
	var whole Text
	for _, t := range l.Line {
		whole.Parts = append(whole.Parts, t.Parts...)
	}
	return whole.String()
}
