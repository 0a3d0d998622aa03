package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// standardVariables are those for which every line of the log has a counterpart.
var standardVariables = strings.Fields("time_local time_iso8601 msec request status body_bytes_sent bytes_sent request_length request_time host remote_port " +
	"server_protocol upstream_addr upstream_connect_time upstream_header_time upstream_response_time")

// logFormat makes fields of the variables in the `log_format` of that name.
func (r *reader) logFormat(block directive, name string) {
	formats := every(block, "log_format")
	i := slices.IndexFunc(formats, func(f directive) bool { return f.arg(1) == name })
	if i < 0 {
		return
	}
	var fields draft.LogFields
	var missing []string
	for _, rest := range strings.Split(formats[i].args(), "$")[1:] {
		v, _ := variable(rest)
		if slices.Contains(standardVariables, v) {
			continue
		}
		if t, err := text("$" + v); err != nil || !fields.Add(decoded(t[0].Value)) {
			missing = append(missing, "$"+v)
		}
	}
	fields.Write(r.draft.Log)
	if len(missing) > 0 {
		r.note(formats[i], draft.Changed, "the log does not have "+strings.Join(missing, ", "), "")
	}
}
