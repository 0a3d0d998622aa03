package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// logItem is a value in a log format, after its optional name and flags.
var logItem = draft.Pattern(`%(?:\([^)]*\))?(?:\{([^}]*)\})?(\[[^\]]*\]|si:%sp|[A-Za-z]+|%)`)

// standardItems are those of which every line has the same.
var standardItems = strings.Fields("% o ci cp t tr T Tl trg trl Ts ms f ft b s TR Tq Tw Tc Tr Ta Tt ST B ts tsc ac fc bc sc rc sq bq hr hrl hs hsl r HV HQ")

// responseItems are known from the response on, and endItems only in the log.
var (
	responseItems = map[string]string{
		"ST": "status", "[status]": "status", "b": "backend", "[be_name]": "backend", "s": "server.name", "[srv_name]": "server.name",
		"si:%sp": "server.address", "rc": "retries", "TR": "request_ms", "Tq": "request_ms", "Tw": "queue_ms", "Tc": "connect_ms", "Tr": "response_ms",
	}
	endItems = map[string]draft.LogValue{
		"B": {Value: "bytes_out"}, "U": {Value: "bytes_in"}, "Ta": {Value: "total_ms"}, "Tt": {Value: "total_ms"},
		"r": {Value: "request_line"}, "HU": {Value: "target"}, "ts": {Value: "termination"}, "Tl": {Value: "time_local"}, "trl": {Value: "time_local"},
		"Ts": {Value: `replace(time_unix, "[.].*", "")`}, "ms": {Value: `replace(time_unix, ".*[.]", "")`},
		"t":    {Value: "time_local", Differs: "has the time zone and no milliseconds"},
		"tr":   {Value: "time_local", Differs: "has the time zone and no milliseconds"},
		"T":    {Value: "time_local", Differs: "is local time"},
		"trg":  {Value: "time_local", Differs: "is local time"},
		"tsc":  {Value: "termination", Differs: "has two letters"},
		"ft":   {Value: "frontend", Differs: "has no ~"},
		"b":    {Value: "backend", Differs: "is never the name of the frontend"},
		"si":   {Value: "server.address", Differs: "has the port"},
		"HQ":   {Value: "query", Differs: "has no ?"},
		"sslc": {Value: "tls.cipher", Differs: "has the IANA name"},
	}
	responseHeaderItem = draft.Pattern(`^\[(?:res\.f?hdr|shdr)\(([\w-]+)\)\]$`)
	captureItem        = draft.Pattern(`^\[capture\.(req|res)\.hdr\((\d+)\),?(.*)\]$`)
)

// responseValue returns the counterpart of an item for a header of the response, or "".
func responseValue(item string) string {
	if m := responseHeaderItem().FindStringSubmatch(item); m != nil {
		return "response_header[" + draft.Quote(m[1]) + "]"
	}
	if t, err := text("%" + item); err == nil {
		return t[0].Value
	}
	return responseItems[item]
}

func (t *site) logValue(item string) draft.LogValue {
	if m := captureItem().FindStringSubmatch(item); m != nil {
		slots := t.captures(map[string]string{"req": "request", "res": "response"}[m[1]])
		if n, ok := number(m[2]); ok && n < len(slots) {
			return slots[n].logValue(m[3])
		}
	}
	if v, has := endItems[item]; has {
		return v
	}
	return draft.LogValue{Value: responseValue(item)}
}

// eachItem calls literal and item for the parts of a format, in order.
func eachItem(format string, literal func(string), item func(flags, name string)) {
	values := logItem().FindAllStringSubmatch(format, -1)
	for i, plain := range logItem().Split(format, -1) {
		literal(plain)
		switch {
		case i == len(values):
		case values[i][2] == "%":
			literal("%")
		default:
			item(values[i][1], values[i][2])
		}
	}
}

func formatOf(l line) string { return strings.Join(l.from(1), " ") }

// needsBuiltIn matches a format that extends a built-in one, or has an encoding. Only skein's own
// format "haproxy" has the counts of connections.
var needsBuiltIn = draft.Pattern(`^$|%ac/%fc/%bc/%sc|HAPROXY_\w+_LOG_FMT|\+json|\+cbor`)

// blanks matches the separators of a format. haproxy writes several in a row as one.
var blanks = draft.Pattern(` +`)

// ownLogFormat converts the `log-format` of a frontend.
func (t *site) ownLogFormat(b *draft.Block) {
	l := t.logFormat
	var out draft.LogLine
	quoteAll := false
	eachItem(blanks().ReplaceAllString(formatOf(l), " "), out.Literal, func(flags, item string) {
		quotes := strings.Contains(flags, "+Q") || quoteAll && !strings.Contains(flags, "-Q")
		if item == "o" {
			quoteAll = quotes
			return
		}
		if quotes && !slices.Contains(unquotedItems, item) {
			out.Literal(`"`)
			defer out.Literal(`"`)
		}
		v := t.logValue(item)
		if strings.Contains(flags, "+X") {
			v.Differs = "is not hexadecimal"
		}
		out.Add("%"+item, v)
	})
	b.Set("format", out.Format())
	why := "times have decimals, and a missing value is -; " + out.Differences()
	t.r.note(l, draft.Changed, strings.TrimSuffix(why, "; "), "check the programs that read the log")
}

// unquotedItems are the numbers and dates, which the flag Q leaves alone.
var unquotedItems = strings.Fields("cp fp sp ST B U TR Tq Tw Tc Tr Ta Tt rc ac fc bc sc sq bq ms t tr T Tl trg trl Ts ts tsc")

// addLogFields makes fields of the values of a `log-format` that the built-in format lacks.
func (t *site) addLogFields(b *draft.Block) {
	l := t.logFormat
	var fields draft.LogFields
	var missing []string
	eachItem(formatOf(l), func(string) {}, func(_, item string) {
		if slices.Contains(standardItems, item) {
			return
		}
		if v := t.logValue(item).Value; v == "" || !fields.Add(v) {
			missing = append(missing, "%"+item)
		}
	})
	why := "lines have the format of `option httplog` or `option tcplog`; further values of an HTTP request follow as `fields`"
	if len(missing) > 0 {
		why += ". They do not have " + strings.Join(missing, ", ")
	}
	t.r.note(l, draft.Changed, why, "")
	fields.Write(b)
}

// builtInLogFormat sets the format of `option httplog`, with what the frontend adds to it.
func (t *site) builtInLogFormat(b *draft.Block) {
	if l := t.options["httplog"]; l.word(2) == "clf" {
		t.r.note(l, draft.Changed, "lines have the combined format, with Referer and User-Agent, and without haproxy's further columns", "")
		b.Set("format", `"combined"`)
	} else {
		b.Set("format", `"haproxy"`)
		t.addCaptures(b, "request", "headers", "%hr")
		t.addCaptures(b, "response", "response_headers", "%hs")
	}
	if t.logFormat.no > 0 {
		t.addLogFields(b)
	}
}

// addCaptures sets the captured headers of one side, if the original's lines show all of them.
func (t *site) addCaptures(b *draft.Block, side, word, item string) {
	if format := t.logFormat.raw; format == "" || strings.Contains(format, item) || strings.Contains(format, "_LOG_FMT") {
		if names := t.capturedHeaders(side); names != nil {
			b.Set(word, draft.OneOrList(names))
		}
	}
}
