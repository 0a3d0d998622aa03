package parse

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/config"
)

// maxLogHeaders bounds the request headers that a line of the access log shows. Each takes room in the memory of a request.
const maxLogHeaders = limits.LogHeaders

// maxLogFields bounds its fields, for the same reason.
const maxLogFields = limits.LogFields

// logs reads the log blocks of a file or a site.
func (p *Parser) logs(b *syntax.Body) (unnamed *config.Log, named []*config.Log) {
	seen := map[string]*hclsyntax.Block{}
	for i, c := range b.All("log") {
		name := ""
		if len(c.Labels) > 0 {
			name = p.Name(c, "errors")
		}
		if first := seen[name]; first != nil {
			p.Errorf(c.DefRange(), `give it a name of its own, as in log "errors"; the first is in `+p.Where(first.TypeRange), "%s has this log twice", b.What)
			continue
		}
		if i >= limits.Logs {
			p.Errorf(c.DefRange(), "", "%s has more than %d logs", b.What, limits.Logs)
		}
		seen[name] = c
		l := p.log(b.Read(c, settings.LogTitle(name)+" of "+b.What))
		l.Name = name
		if name == "" {
			unnamed = l
		} else {
			named = append(named, l)
		}
	}
	return unnamed, named
}

// log reads the block that asks for an access log.
func (p *Parser) log(b *syntax.Body) *config.Log {
	defer p.reporting(variable.End)()
	l := settings.LogSettings.Defaults()
	l.Format, l.Pos = config.LogJSON, p.Pos(b.Header)
	if e := b.Attr("format"); e != nil {
		p.logFormat(e, l)
	}
	l.When = p.when(b, variable.End)
	if e := b.Attr("sample"); e != nil {
		l.Sample = p.logSample(e)
	}
	if l.Format == config.LogOwn {
		for _, word := range []string{"headers", "response_headers", "fields"} {
			b.Misplaced(word, fmt.Sprintf("a format of your own has no place for %q", word), `write the values into the format, as in ${header["user-agent"]}`)
		}
	}
	if e := b.Attr("to"); e == nil {
		p.Errorf(b.Header, `write to = "/var/log/skein/access.log", or "stdout", "syslog", "syslog://198.51.100.9:514"`, `%s has no "to"`, b.What)
	} else if v, ok := p.Str(e, `"to"`); ok {
		l.To = p.logTo(syntax.Text{Value: v, Range: e.Range()})
	}
	l.Headers = p.logHeaders(b, "headers", l.Format)
	l.ResponseHeaders = p.logHeaders(b, "response_headers", l.Format)
	p.syslogWords(b, l)
	if e := b.Attr("fields"); e != nil {
		l.Fields = p.logFields(e)
	}
	settings.LogSettings.Read(b, l)
	b.Done()
	return l
}

func (p *Parser) logSample(e hclsyntax.Expression) float64 {
	v, ok := p.Str(e, `"sample"`)
	if !ok {
		return 0
	}
	before := p.Errors.Total
	share := p.share(syntax.Text{Value: v, Range: e.Range()})
	if share == 0 && p.Errors.Total == before {
		p.Errorf(e.Range(), "write a larger share, or delete the log", "a sample of 0%% has no lines")
	}
	return share
}

// logHeaders reads a list of the headers that lines show.
func (p *Parser) logHeaders(b *syntax.Body, word string, format config.LogFormat) (names []string) {
	e := b.Attr(word)
	if e == nil {
		return nil
	}
	if format == config.LogCombined {
		p.Errorf(b.NameRange(word), "delete it, or use another format; fields can add values of the request", "the combined format has no place for %q", word)
	}
	seen := map[string]bool{}
	for i, t := range p.Strs(e, config.Quote(word)) {
		name := strings.ToLower(t.Value)
		switch {
		case i == maxLogHeaders:
			p.Errorf(t.Range, "", "a line of the access log shows at most %d headers", maxLogHeaders)
		case !syntax.IsToken(name):
			p.Errorf(t.Range, `write only the name, as in "User-Agent"`, "%q is not a header name", t.Value)
		case seen[name]:
			p.Errorf(t.Range, "", "header %q is written twice", t.Value)
		default:
			seen[name] = true
			names = append(names, name)
		}
	}
	return names
}

// syslogWords reads the tag, and refuses the words for syslog in a log that goes elsewhere.
func (p *Parser) syslogWords(b *syntax.Body, l *config.Log) {
	const longestTag = 32 // RFC 3164, 4.1.3
	if l.To != "" && !strings.HasPrefix(l.To, "syslog") {
		for _, word := range []string{"facility", "tag", "syslog_header", "syslog_pid"} {
			b.Misplaced(word, fmt.Sprintf("%q is for syslog, and this log goes to %s", word, l.To), `delete it, or write to = "syslog"`)
		}
		return
	}
	if e := b.Attr("tag"); e != nil {
		v, ok := p.Str(e, `"tag"`)
		if ok && (!config.IsGoodName(v) || len(v) > longestTag) {
			p.Errorf(e.Range(), fmt.Sprintf("use at most %d letters, digits, '-', '_' and '.'", longestTag), "%q cannot be a syslog tag", v)
		}
		l.Tag = v
	}
}

// logFields reads the texts that lines have in addition.
func (p *Parser) logFields(e hclsyntax.Expression) (fields []config.LogField) {
	p.EachOf(e, `"fields"`, func(name syntax.Text, value hclsyntax.Expression, what string) {
		v, t, ok := p.mappedText(value, what)
		switch {
		case !ok:
		case !config.IsGoodName(name.Value):
			p.Errorf(name.Range, "a name has letters, digits, '-', '_' and '.'", "%q cannot be the name of a field", name.Value)
		case slices.ContainsFunc(fields, func(f config.LogField) bool { return f.Name == name.Value }):
			p.Errorf(name.Range, "", "field %q is written twice", name.Value)
		case len(fields) == maxLogFields:
			p.Errorf(name.Range, "one field can have several values", "a line of the access log has at most %d fields", maxLogFields)
		default:
			p.warnPlaceholders(v, t, value.Range(), groupsAreMistakes)
			if t == nil {
				t = &config.Text{Parts: []config.TextPart{{Literal: v}}, Pos: p.Pos(value.Range())}
			}
			fields = append(fields, config.LogField{Name: name.Value, Text: t})
		}
	})
	return fields
}

// logTo checks where the access log goes.
func (p *Parser) logTo(t syntax.Text) string {
	remote, isRemote := strings.CutPrefix(t.Value, "syslog://")
	switch {
	case t.Value == "stdout", t.Value == "syslog":
		return t.Value
	case isRemote:
		a, err := syntax.AddressPortOf(remote)
		if err != nil || a.Port() == 0 {
			hint := `write an address with its port, as in "syslog://198.51.100.9:514"; names are not supported`
			if addr, err := netip.ParseAddr(remote); err == nil {
				hint = fmt.Sprintf("syslog usually has port 514: %q", "syslog://"+netip.AddrPortFrom(addr, 514).String())
			}
			p.Errorf(t.Range, hint, "%q is not an address with a port", remote)
			return ""
		}
		return "syslog://" + a.String()
	case strings.HasSuffix(t.Value, "/"):
		p.Errorf(t.Range, "write the name of the file, too", "%q is a directory", t.Value)
	case strings.ContainsFunc(t.Value, unicode.IsControl):
		p.Errorf(t.Range, "a path cannot contain control characters", "%q is not a destination for a log", t.Value)
	case filepath.IsAbs(t.Value):
		p.Seen(t)
		return filepath.Clean(t.Value)
	case strings.HasPrefix(t.Value, "."), strings.Contains(t.Value, "/"):
		p.Errorf(t.Range, "write the absolute path", "%q is not an absolute path", t.Value)
	default:
		p.Errorf(t.Range, syntax.DidYouMean(t.Value, []string{"stdout", "syslog"}, `write an absolute path, "syslog://198.51.100.9:514", or one of`), "%q is not a destination for a log", t.Value)
	}
	return ""
}

// logFormat reads the name of a format, or a line of the operator's own.
func (p *Parser) logFormat(e hclsyntax.Expression, l *config.Log) {
	if slices.ContainsFunc(templateParts(e), func(x hclsyntax.Expression) bool { return !p.isConstantPart(x) }) {
		l.Format, l.Line = config.LogOwn, p.logLine(e)
		return
	}
	if v, _, _ := p.Literal(e); strings.ContainsAny(v, "$%") {
		p.Errorf(e.Range(), `for example: "${client} ${status} ${total_ms}"; skein import converts formats`, "%q is a format of another program", v)
		return
	}
	switch v, _ := p.OneOf(e, `"format"`, config.LogJSON.String(), config.LogHAProxy.String(), config.LogCombined.String()); v {
	case config.LogHAProxy.String():
		l.Format = config.LogHAProxy
	case config.LogCombined.String():
		l.Format = config.LogCombined
	}
}

// logLine reads each part of a format as a text of its own, because the log escapes each value.
func (p *Parser) logLine(e hclsyntax.Expression) (line []*config.Text) {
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
			p.Errorf(x.Range(), "write it in one line", "a format cannot contain line breaks or control characters")
			return nil
		}
		if ok {
			line = append(line, p.textMaps.expand(&config.Text{Parts: []config.TextPart{part}, Pos: p.Pos(x.Range())}, x.Range()))
		}
	}
	if values > limits.LogValues {
		p.Errorf(e.Range(), "", "the format has %d values, more than %d", values, limits.LogValues)
	}
	return line
}
