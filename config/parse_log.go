package config

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/base/variable"
)

// maxLogHeaders bounds the request headers that a line of the access log shows. Each takes room in the memory of a request.
const maxLogHeaders = limits.LogHeaders

// maxLogFields bounds its fields, for the same reason.
const maxLogFields = limits.LogFields

// logs reads the log blocks of a file or a site.
func (p *parser) logs(b *body) (unnamed *Log, named []*Log) {
	seen := map[string]*hclsyntax.Block{}
	for i, c := range b.all("log") {
		name := ""
		if len(c.Labels) > 0 {
			name = p.name(c, "errors")
			p.needsLevel(variablesLevel, "a log with a name")
		}
		if first := seen[name]; first != nil {
			p.errorf(c.DefRange(), `give it a name of its own, as in log "errors"; the first is in `+p.where(first.TypeRange), "%s has this log twice", b.what)
			continue
		}
		if i == limits.Logs {
			p.errorf(c.DefRange(), "", "%s has more than %d logs", b.what, limits.Logs)
		}
		seen[name] = c
		l := p.log(b.read(c, logTitle(name)+" of "+b.what))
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
func (p *parser) log(b *body) *Log {
	defer p.reporting(variable.End)()
	l := logSettings.defaults()
	l.Format, l.Pos = LogJSON, p.pos(b.header)
	if e := b.attr("format"); e != nil {
		p.logFormat(e, l)
	}
	l.When = p.when(b, variable.End, "log")
	if e := b.attr("sample"); e != nil {
		l.Sample = p.logSample(e)
	}
	if l.Format == LogOwn {
		for _, word := range []string{"headers", "response_headers", "fields"} {
			b.misplaced(word, fmt.Sprintf("a format of your own has no place for %q", word), `write the values into the format, as in ${header["user-agent"]}`)
		}
	}
	if e := b.attr("to"); e == nil {
		p.errorf(b.header, `write to = "/var/log/skein/access.log", or "stdout", "syslog", "syslog://198.51.100.9:514"`, `%s has no "to"`, b.what)
	} else if v, ok := p.str(e, `"to"`); ok {
		l.To = p.logTo(text{v, e.Range()})
	}
	l.Headers = p.logHeaders(b, "headers", l.Format)
	l.ResponseHeaders = p.logHeaders(b, "response_headers", l.Format)
	p.syslogWords(b, l)
	if e := b.attr("fields"); e != nil {
		l.Fields = p.logFields(e)
	}
	logSettings.read(b, l)
	b.done()
	return l
}

func (p *parser) logSample(e hclsyntax.Expression) float64 {
	v, ok := p.str(e, `"sample"`)
	if !ok {
		return 0
	}
	before := p.errors.total
	share := p.share(text{v, e.Range()})
	if share == 0 && p.errors.total == before {
		p.errorf(e.Range(), "write a larger share, or delete the log", "a sample of 0%% has no lines")
	}
	return share
}

// logHeaders reads a list of the headers that lines show.
func (p *parser) logHeaders(b *body, word string, format LogFormat) (names []string) {
	e := b.attr(word)
	if e == nil {
		return nil
	}
	if format == LogCombined {
		p.errorf(b.nameRange(word), "delete it, or use another format; fields can add values of the request", "the combined format has no place for %q", word)
	}
	seen := map[string]bool{}
	for i, t := range p.strs(e, quote(word)) {
		name := strings.ToLower(t.string)
		switch {
		case i == maxLogHeaders:
			p.errorf(t.rng, "", "a line of the access log shows at most %d headers", maxLogHeaders)
		case !isToken(name):
			p.errorf(t.rng, `write only the name, as in "User-Agent"`, "%q is not a header name", t.string)
		case seen[name]:
			p.errorf(t.rng, "", "header %q is written twice", t.string)
		default:
			seen[name] = true
			names = append(names, name)
		}
	}
	return names
}

// syslogWords reads the tag, and refuses the words for syslog in a log that goes elsewhere.
func (p *parser) syslogWords(b *body, l *Log) {
	const longestTag = 32 // RFC 3164, 4.1.3
	if l.To != "" && !strings.HasPrefix(l.To, "syslog") {
		for _, word := range []string{"facility", "tag", "syslog_header", "syslog_pid"} {
			b.misplaced(word, fmt.Sprintf("%q is for syslog, and this log goes to %s", word, l.To), `delete it, or write to = "syslog"`)
		}
		return
	}
	if e := b.attr("tag"); e != nil {
		v, ok := p.str(e, `"tag"`)
		if ok && (!goodName(v) || len(v) > longestTag) {
			p.errorf(e.Range(), fmt.Sprintf("use at most %d letters, digits, '-', '_' and '.'", longestTag), "%q cannot be a syslog tag", v)
		}
		l.Tag = v
	}
}

// logFields reads the texts that lines have in addition.
func (p *parser) logFields(e hclsyntax.Expression) (fields []LogField) {
	p.eachOf(e, `"fields"`, func(name text, value hclsyntax.Expression, what string) {
		v, t, ok := p.mappedText(value, what)
		switch {
		case !ok:
		case !goodName(name.string):
			p.errorf(name.rng, "a name has letters, digits, '-', '_' and '.'", "%q cannot be the name of a field", name.string)
		case slices.ContainsFunc(fields, func(f LogField) bool { return f.Name == name.string }):
			p.errorf(name.rng, "", "field %q is written twice", name.string)
		case len(fields) == maxLogFields:
			p.errorf(name.rng, "one field can have several values", "a line of the access log has at most %d fields", maxLogFields)
		default:
			p.warnPlaceholders(v, t, value.Range(), groupsAreMistakes)
			if t == nil {
				t = &Text{Parts: []TextPart{{Literal: v}}, Pos: p.pos(value.Range())}
			}
			fields = append(fields, LogField{name.string, t})
		}
	})
	return fields
}

// logTo checks where the access log goes.
func (p *parser) logTo(t text) string {
	remote, isRemote := strings.CutPrefix(t.string, "syslog://")
	switch {
	case t.string == "stdout", t.string == "syslog":
		return t.string
	case isRemote:
		a, err := addressPortOf(remote)
		if err != nil || a.Port() == 0 {
			hint := `write an address with its port, as in "syslog://198.51.100.9:514"; names are not supported`
			if addr, err := netip.ParseAddr(remote); err == nil {
				hint = fmt.Sprintf("syslog usually has port 514: %q", "syslog://"+netip.AddrPortFrom(addr, 514).String())
			}
			p.errorf(t.rng, hint, "%q is not an address with a port", remote)
			return ""
		}
		return "syslog://" + a.String()
	case strings.HasSuffix(t.string, "/"):
		p.errorf(t.rng, "write the name of the file, too", "%q is a directory", t.string)
	case strings.ContainsFunc(t.string, unicode.IsControl):
		p.errorf(t.rng, "a path cannot contain control characters", "%q is not a destination for a log", t.string)
	case filepath.IsAbs(t.string):
		p.seen(t)
		return filepath.Clean(t.string)
	case strings.HasPrefix(t.string, "."), strings.Contains(t.string, "/"):
		p.errorf(t.rng, "write the absolute path", "%q is not an absolute path", t.string)
	default:
		p.errorf(t.rng, didYouMean(t.string, []string{"stdout", "syslog"}, `write an absolute path, "syslog://198.51.100.9:514", or one of`), "%q is not a destination for a log", t.string)
	}
	return ""
}
