package nginx

import (
	"cmp"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// logValues are the variables that only a log can have.
var logValues = map[string]draft.LogValue{
	"time_local": {Value: "time_local"}, "request": {Value: "request_line"}, "status": {Value: "status"},
	"bytes_sent": {Value: "bytes_out"}, "request_length": {Value: "bytes_in"}, "request_time": {Value: "total_seconds"},
	"request_uri": {Value: "target"}, "remote_port": {Value: "client_port"}, "realip_remote_addr": {Value: "peer"},
	"server_protocol": {Value: "protocol"}, "server_addr": {Value: "destination"}, "hostname": {Value: "node"},
	"ssl_protocol": {Value: "tls.version"}, "otel_trace_id": {Value: "trace_id"},
	"upstream_connect_time": {Value: "connect_seconds"}, "upstream_header_time": {Value: "response_seconds"},

	"body_bytes_sent":           {Value: "bytes_out", Differs: "includes the headers"},
	"proxy_add_x_forwarded_for": {Value: "client", Differs: "has only the client"},
	"remote_user":               {Value: "user", Differs: "is empty unless skein asks for the password"},
	"msec":                      {Value: "time_unix", Differs: "is the start of the request"},
	"time_iso8601":              {Value: "time", Differs: "is UTC with microseconds"},
	"server_name":               {Value: "host", Differs: "is the host of the request"},
	"ssl_cipher":                {Value: "tls.cipher", Differs: "has the IANA name"},
	"upstream_addr":             {Value: "server.address", Differs: "has only the last server"},
	"upstream_status":           {Value: "status", Differs: "is that of the client's response"},
	"upstream_response_time":    {Value: "response_seconds", Differs: "ends with the headers"},
}

func logValue(name string) draft.LogValue {
	for prefix, differs := range map[string]string{"sent_http_": "lacks what `add_header` adds", "upstream_http_": ""} {
		if header, is := strings.CutPrefix(name, prefix); is {
			return draft.LogValue{Value: "response_header[" + draft.Quote(strings.ReplaceAll(header, "_", "-")) + "]", Differs: differs}
		}
	}
	return logValues[name]
}

// logged returns the counterpart of any variable in a format.
func (r *reader) logged(name string) draft.LogValue {
	v := logValue(name)
	if t, err := textWith(r.inTexts, "${"+name+"}"); v.Value == "" && err == nil {
		v.Value = decoded(t[0].Value)
	}
	if v.Value == "path" || v.Value == "query" {
		v.Differs = "is what the client has sent"
	}
	return v
}

func logOperand(name string) (string, error) { return logValue(name).Value, nil }

// combinedFormat is nginx's default format.
const combinedFormat = `$remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent "$http_referer" "$http_user_agent"`

// logFormat gives b the format of the `access_log` l.
func (r *reader) logFormat(b *draft.Block, block, l directive) {
	formats, format := every(block, "log_format"), combinedFormat
	if i := slices.IndexFunc(formats, func(f directive) bool { return f.arg(1) == l.arg(2) && len(f.words) > 2 }); i >= 0 {
		l = formats[i]
		format = strings.Join(slices.DeleteFunc(slices.Clone(l.words[2:]), func(w string) bool { return strings.HasPrefix(w, "escape=") }), "")
	} else if name := cmp.Or(l.arg(2), "combined"); name != "combined" && !strings.Contains(name, "=") {
		r.note(l, draft.Changed, "its format is not in these files, so the log has the combined one", "give the file that has it too")
	}
	if format == combinedFormat {
		b.Set("format", `"combined"`)
		r.caveat(l, draft.CombinedLog)
		return
	}
	var line draft.LogLine
	parts := strings.Split(format, "$")
	line.Literal(parts[0])
	for _, part := range parts[1:] {
		name, rest := variable(part)
		line.Add("$"+name, r.logged(name))
		line.Literal(rest)
	}
	b.Set("format", line.Format())
	if slices.Contains(l.words, "escape=json") && !line.IsJSON() {
		r.note(l, draft.Changed, "values are not escaped for JSON, and empty ones are `-`", "let the format begin with the JSON object")
	}
	if why := line.Differences(); why != "" {
		l.written = "log_format " + l.arg(1)
		r.note(l, draft.Changed, why, "")
	}
}

// logTarget returns the settings for the target of an `access_log`, `to` first. It returns nil if
// skein cannot write there.
func logTarget(target string) []draft.Item {
	var b draft.Block
	options, isSyslog := strings.CutPrefix(target, "syslog:")
	if !isSyslog {
		if filepath.IsAbs(target) && !strings.Contains(target, "$") {
			b.Set("to", draft.Quote(target))
		}
		return b.Items
	}
	values := map[string]string{"facility": "local7", "tag": "nginx"}
	for option := range strings.SplitSeq(options, ",") {
		name, value, _ := strings.Cut(option, "=")
		values[name] = value
	}
	to := "syslog"
	if server := values["server"]; server != "unix:/dev/log" {
		at, err := netip.ParseAddrPort(server)
		if err != nil {
			at, err = netip.ParseAddrPort(server + ":514")
		}
		if err != nil {
			return nil
		}
		to += "://" + at.String()
	}
	b.Set("to", draft.Quote(to))
	b.Set("facility", draft.Quote(values["facility"]))
	b.Set("tag", draft.Quote(values["tag"]))
	header := "rfc3164"
	if _, without := values["nohostname"]; without {
		header = "local"
	}
	b.Set("syslog_header", draft.Quote(header))
	b.Set("syslog_pid", "false")
	return b.Items
}
