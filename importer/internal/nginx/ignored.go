package nginx

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// converted are the directives that are read elsewhere, which also notes what is lost of them.
var converted = spelledOut(`server upstream location if include listen server_name map geo return rewrite internal
	allow deny satisfy limit_except auth_basic auth_basic_user_file set_real_ip_from real_ip_header real_ip_recursive
	limit_req limit_req_zone limit_req_status limit_conn limit_conn_zone limit_conn_status
	limit_rate limit_rate_after proxy_download_rate proxy_upload_rate
	client_max_body_size client_header_timeout client_body_timeout send_timeout keepalive_timeout keepalive_requests
	large_client_header_buffers http2_max_concurrent_streams access_log log_format otel_exporter otel_trace stub_status check_status
	ssl ssl_certificate ssl_certificate_key ssl_protocols ssl_preread ssl_reject_handshake ssl_verify_client ssl_client_certificate ssl_crl
	root alias index try_files autoindex expires gzip gzip_types gzip_min_length gzip_static brotli brotli_static zstd zstd_static
	add_header more_set_headers more_clear_headers more_clear_input_headers *_set_header *_hide_header *_pass_header
	proxy_redirect proxy_cookie_path proxy_cookie_flags proxy_cookie_domain
	*_pass *_connect_timeout *_read_timeout *_send_timeout *_next_upstream *_next_upstream_tries *_intercept_errors
	resolver *_buffering proxy_request_buffering proxy_ignore_client_abort proxy_timeout proxy_responses proxy_protocol
	proxy_ssl *_ssl_verify *_ssl_trusted_certificate *_ssl_certificate *_ssl_certificate_key *_ssl_name *_ssl_server_name *_ssl_protocols
	*_cache *_cache_valid *_cache_bypass *_no_cache fastcgi_param fastcgi_index fastcgi_split_path_info uwsgi_pass scgi_pass`)

// details only say how another directive works. That one needs the decision, if it is there.
var details = byName(map[string]string{
	"uwsgi_param uwsgi_read_timeout uwsgi_send_timeout uwsgi_connect_timeout uwsgi_buffers uwsgi_buffer_size uwsgi_buffering": "uwsgi_pass",
	"scgi_param": "scgi_pass",
	"modsecurity_rules modsecurity_rules_file modsecurity_rules_remote modsecurity_transaction_id": "modsecurity",
	"sub_filter_once sub_filter_types sub_filter_last_modified":                                    "sub_filter",
	"ssi_types ssi_silent_errors ssi_last_modified":                                                "ssi",
})

// matters are those without which something is open, or goes another way, with what is near.
var matters = map[string]string{
	"auth_request": "write a `forward_auth` with this URL, and use it with `auth`",
	"health_check": "write a `check` in the backend", "modsecurity": "skein has no web application firewall: run it in a server behind skein", "SecRulesEnabled": "skein has no web application firewall: run it in a server behind skein",
	"valid_referers": "write `when = matches(header[\"referer\"], \"...\")`", "secure_link": "",
	"proxy_method": "", "proxy_set_body": "", "proxy_pass_request_headers": "write `request_headers` with `remove`", "proxy_pass_request_body": "",
	"split_clients": "", "sub_filter": "skein does not change bodies", "mirror": "", "proxy_bind": "skein connects to servers from its own address", "set": "write the value where it is used", "js_content": "", "content_by_lua_block": "",
}

// ignored notes what a block and those in it say that was not carried over.
func (r *reader) ignored(block directive) {
	for i, d := range block.inner {
		r.noteCaveats(d)
		r.noteUnusedWords(d)
		switch name := d.name(); {
		case slices.Contains([]string{"server", "location", "if", "limit_except"}, name):
			r.ignored(d)
		case slices.Contains(converted, name), r.done[d.id()], d.addsTypes && len(d.inner) == 0:
		case name == "error_page":
			r.note(d, draft.Decide, "a page of skein cannot have this status, or cannot do what its location does", "write a `page` with `status`, and `body`, `file`, `redirect` or `backend`")
		case name == "break":
			if slices.ContainsFunc(block.inner[i+1:], func(d directive) bool { return rewrites(d) || endsRequests(d) }) {
				r.note(d, draft.Decide, "skein also applies the `rewrite` and `return` behind it", "delete these lines, and import again")
			}
		default:
			r.unconverted(d)
		}
	}
}

// unconverted notes a directive that has no counterpart. An unknown one needs a decision, because
// it may belong to a module that guards something.
func (r *reader) unconverted(d directive) {
	name := d.name()
	diff, differs := differences[name]
	way, known := matters[name]
	inert := (known || slices.Contains(modules, name)) && d.arg(1) == "off"
	if slices.Contains(spelledOut("*_pass_request_body *_pass_request_headers"), name) {
		inert = d.arg(1) == "on"
	}
	switch e, has := exceptions[name]; {
	case has && e.applies(d.args()):
		r.caveat(d, e.caveat)
	case harmless[name] != "":
		r.note(d, draft.Dropped, harmless[name], "")
	case details[name] != "":
		r.note(d, draft.Dropped, "it has no effect without `"+details[name]+"`", "")
	case inert, differs && slices.Contains(diff.same, d.args()):
		r.note(d, draft.Dropped, "skein does the same without it", "")
	case differs:
		r.note(d, diff.kind, diff.why, diff.way)
	default:
		r.note(d, draft.Decide, "skein has no `"+name+"`", way)
	}
}

// userlist is that of a location with `auth_basic`. closed says that there is nobody in it whom skein could let in.
func (s *site) userlist(l location) (list string, closed bool) {
	realms, files := s.nearest(l, "auth_basic"), s.nearest(l, "auth_basic_user_file")
	if len(realms) == 0 || realms[0].arg(1) == "off" {
		return "", false
	}
	if len(files) == 0 {
		s.r.note(realms[0], draft.Decide, "it does not name a file with passwords", "write a `userlist`, and `auth` in the route")
		return "", true
	}
	file := files[0].arg(1)
	if name, done := s.r.listed[file]; done {
		if name != "" && s.r.listed[file+"\n"+realms[0].arg(1)] == "" {
			s.r.note(realms[0], draft.Changed, draft.FirstRealm.Why, "")
		}
		return name, name == ""
	}
	name := draft.Unique(draft.Name(strings.TrimPrefix(filepath.Base(file), ".")), s.r.lists)
	var users []string
	text, err := s.r.readFile(file, files[0])
	if err != nil {
		s.r.note(files[0], draft.Decide, draft.Unreadable(file, err)+": no client gets access", "import on the host that has it, or write a `userlist` with its text")
	}
	for u := range strings.SplitSeq(string(text), "\n") {
		if u = strings.TrimSpace(u); u != "" && u[0] != '#' {
			users = append(users, u)
		}
	}
	b, unusable := draft.Userlist(name, realms[0].arg(1), users)
	if len(unusable) > 0 {
		s.r.note(files[0], draft.Decide, "skein does not support the hashes of the passwords of "+strings.Join(unusable, ", "), "`htpasswd -nB NAME` makes one for the userlist; until then they cannot log in")
	}
	if b != nil {
		s.r.draft.Parts = append(s.r.draft.Parts, b)
	} else {
		name = ""
	}
	s.r.listed[file], s.r.listed[file+"\n"+realms[0].arg(1)] = name, name
	return name, b == nil
}
