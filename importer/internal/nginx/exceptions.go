package nginx

import (
	"regexp"

	"github.com/skeinlb/skein/importer/draft"
)

// exception describes the arguments with which a harmless directive matters.
type exception struct {
	applies func(args string) bool
	caveat  draft.Caveat
}

// exceptions are by lists of directives, as in harmless.
var exceptions = byName(map[string]exception{
	"ssl_ciphers":   {with(draft.OldCiphers), draft.ClientCiphers},
	"*_ssl_ciphers": {with(draft.OldCiphers), draft.ServerCiphers},
	"error_log": {with(draft.Pattern(`^syslog:`)), draft.Caveat{
		Why: "skein writes its own messages to the journal, and not to this server",
		Way: "let the host forward its journal",
	}},
	"env": {with(draft.Pattern(`^TZ=`)), draft.Caveat{
		Why: "logs do not get this time zone",
		Way: "set TZ with `systemctl edit skein`",
	}},
	"*_buffer_size": {above(64 << 10), draft.Caveat{
		Why: "the headers of a response may have 64 KiB",
	}},
	"client_header_buffer_size": {above(32 << 10), draft.Caveat{
		Why: "the headers of a request may have 32 KiB by default",
		Way: "`max_head` in the frontend permits up to 60 KiB",
	}},
	"client_body_temp_path *_temp_path": {without(draft.Pattern(`^/tmp(/| |$)`)), draft.Caveat{
		Why: "skein buffers large bodies in /tmp",
		Way: "if that is too small, set TMPDIR and ReadWritePaths with `systemctl edit skein`",
	}},
	"gzip_disable": {without(draft.Pattern(`(?i)^msie`)), draft.Caveat{
		Why: "skein compresses for every client that asks for it",
	}},
	"keepalive_disable": {with(draft.Pattern(`safari`)), draft.Caveat{
		Why: "skein keeps the connections of all browsers open",
	}},
	"server_tokens": {without(draft.Pattern(`^(on|off|build)$`)), draft.Caveat{
		Why: "clients get the Server header of your servers",
		Way: "set or remove it in `response_headers`",
	}},
})

func with(pattern func() *regexp.Regexp) func(string) bool {
	return func(args string) bool { return pattern().MatchString(args) }
}

func without(pattern func() *regexp.Regexp) func(string) bool {
	return func(args string) bool { return !pattern().MatchString(args) }
}

func above(limitBytes float64) func(string) bool {
	return func(args string) bool {
		size, ok := bytes(args)
		return ok && sizeOf(size) > limitBytes
	}
}
