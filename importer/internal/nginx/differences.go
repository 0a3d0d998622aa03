package nginx

import "github.com/skeinlb/skein/importer/draft"

// difference is the note for a directive that is left out although it changes what nginx does.
type difference struct {
	kind     draft.Kind
	why, way string
	same     []string // arguments with which it changes nothing
}

func changed(why, way string, same ...string) difference {
	return difference{draft.Changed, why, way, same}
}

func undecided(why, way string) difference {
	return difference{draft.Decide, why, way, []string{"off"}}
}

// differences are by lists of directives, as in harmless.
var differences = byName(map[string]difference{
	"*_next_upstream_timeout": changed("skein limits the number of attempts, and not their total time", "lower `attempts` in `retries`", "0", "0s"),
	"*_ignore_headers":        changed("skein's cache follows the headers of the server", ""),
	"*_cache_methods":         changed("skein caches only responses to GET and HEAD", "", "GET HEAD", "GET"),
	"*_cache_path":            changed("responses are cached in memory: 128 MiB on each node", "write `cache { memory = \"1GiB\" }` outside of frontends for more"),
	"*_cache_key":             changed("the key in the cache is scheme, host, path and query", "`ignore_query` excludes parameters that do not change the response"),
	"*_cache_min_uses":        changed("skein caches a response at its first use", "", "1"),
	"*_cache_use_stale *_cache_background_update": changed("the server permits old responses, with stale-while-revalidate and stale-if-error", "", "off"),
	"*_cache_purge": undecided("no request removes responses from the cache", "use `skein cache purge`"),
	"*_cache_lock *_cache_lock_age *_cache_lock_timeout": changed("requests for one response always wait for the first, within skein's own time limit", "", "on"),
	"*_ssl_session_reuse":                                changed("skein resumes TLS sessions with servers", "", "on"),
	"worker_shutdown_timeout":                            changed("`skein node drain` and a stop have their own time limit", ""),
	"slice":                                              changed("skein caches only whole responses", "raise `max_object` in the `cache` block", "0"),
	"*_store *_store_access":                             changed("skein does not store responses as files", "write `cache {}` in the route", "off"),
	"*_force_ranges":                                     changed("the server decides whether a client gets a range", "", "off"),
	"*_limit_rate":                                       changed("skein reads a response as fast as its client takes it", "write `bandwidth` in the route", "0"),
	"fastcgi_request_buffering":                          changed("a FastCGI server gets a request only when its body is complete", "", "on"),
	"fastcgi_ignore_client_abort":                        changed("a script keeps running after its HTTP/1.1 client has disconnected", "write `abort_on_close = true` in the backend", "on"),
	"fastcgi_catch_stderr":                               changed("the error output of a script is logged, and does not fail its request", ""),
	"proxy_requests":                                     changed("a flow stays with its server for any number of datagrams", "`responses` in the frontend ends a flow", "0"),
	"proxy_half_close":                                   changed("skein passes on the end of each direction", "", "on"),
	"preread_timeout ssl_handshake_timeout proxy_protocol_timeout": changed("skein waits 10 s for the beginning of a connection", "write `timeouts` in the frontend", "10s"),
	"keepalive_time": changed("skein does not close a connection because of its age", ""),

	"limit_req_dry_run limit_conn_dry_run": undecided("nginx only logs the surplus, and skein refuses it", "write `dry_run = true` in a `limit` with `rate`, or delete it"),
	"auth_delay":                           changed("skein refuses a wrong password at once", "write a `limit` with `errors`", "0", "0s"),

	"*_ssl_crl":                                      undecided("skein does not check whether the certificates of servers are revoked", ""),
	"ssl_ocsp":                                       undecided("skein does not ask by OCSP whether the certificates of clients are revoked", "write `revoked` in `client_certificates`"),
	"ssl_verify_depth *_ssl_verify_depth":            changed("skein accepts a chain of any length that its authorities permit", ""),
	"ssl_password_file *_ssl_password_file":          undecided("skein imports only keys without a passphrase", "decrypt each key with `openssl pkey -in KEY -out PLAIN`, and import that"),
	"ssl_conf_command *_ssl_conf_command ssl_engine": changed("skein does not use OpenSSL, so this has no effect", ""),
	"ssl_stapling_file ssl_stapling_responder":       changed("skein asks the responder that the certificate names", ""),

	"ssl_stapling":         changed("skein staples an OCSP response if the certificate names a responder", "", "on"),
	"quic_retry":           changed(draft.QUICRetry.Why, "", "off"),
	"ssl_early_data":       changed(draft.EarlyData.Why, "", "off"),
	"ssl_session_tickets":  changed(draft.Tickets.Why, "", "on"),
	"log_subrequest":       changed("the access log has only the requests of clients", "", "off"),
	"gzip_proxied":         changed("skein compresses for proxies as for other clients", "", "any"),
	"*_max_temp_file_size": changed("skein keeps up to 1 GiB of a response in a temporary file", "", "0", "1024m", "1024M"),

	"brotli_types brotli_min_length zstd_types zstd_min_length": changed("all kinds of compression have the same types and minimum size", "write `compression_types` and `compression_minimum`"),

	"ssi image_filter": undecided("skein sends files and responses as they are", "let a server do it"),
	"mp4 flv mp4_buffer_size mp4_max_buffer_size": changed("skein sends the whole file or a range of it, and ignores `start` in the query", ""),
	"gunzip":                        changed("skein does not decompress responses for clients without gzip", "", "off"),
	"charset charset_types":         changed(draft.OwnCharset.Why, draft.OwnCharset.Way, "off"),
	"override_charset":              changed("skein keeps the charset that a server names", "", "off"),
	"source_charset charset_map":    changed("skein does not convert between charsets", "", "utf-8", "UTF-8"),
	"types default_type":            changed("skein derives the type of a file from its own table of extensions", "set Content-Type in `response_headers` of a route", "application/octet-stream"),
	"etag":                          changed("files always have an ETag", "write `response_headers { remove = \"ETag\" }`", "on"),
	"if_modified_since":             changed("a file that is not newer than If-Modified-Since gets 304", "", "before"),
	"max_ranges":                    changed("skein has its own limit for the ranges of a request", ""),
	"autoindex_format":              {draft.Decide, "skein lists directories only in HTML", "", []string{"html"}},
	"disable_symlinks":              changed("skein has its own rules for symbolic links, and does not compare their owners", "check the links below the directory"),
	"passenger_enabled":             undecided("skein does not start applications: only the files of this location are sent", "run the application as a server, and write a route to it"),
	"empty_gif":                     undecided("skein has no built-in picture", "write a route to a backend with `files`"),
	"random_index":                  changed("skein does not choose a random file of a directory", "", "off"),
	"pagespeed":                     changed("skein does not optimize pages", "", "off"),
	"http2_push http2_push_preload": changed("skein pushes no responses", "", "off"),
	"http3_max_concurrent_streams":  changed("HTTP/3 has the limit of HTTP/2", "write `max_streams` in the frontend"),
	"chunked_transfer_encoding":     changed("a response of unknown length is sent in chunks", "", "on"),
	"recursive_error_pages":         changed("the error of a page gets no further page", "", "off"),
	"msie_refresh":                  changed("every browser gets a redirect", "", "off"),
	"port_in_redirect":              changed("a redirect to a path keeps the port that the client has used", ""),
	"absolute_redirect server_name_in_redirect": changed("a redirect to a path has no host and no port", "", "off"),

	"userid userid_name userid_domain userid_path userid_expires userid_flags userid_p3p userid_mark userid_service": changed("skein sets no cookie that identifies clients", "", "off"),
	"merge_slashes":            changed("routes compare the path with its slashes merged", "", "on"),
	"underscores_in_headers":   changed("servers also get headers with an underscore in their name", "write them into `remove` of `request_headers`", "on"),
	"ignore_invalid_headers":   changed("skein passes on each header whose name HTTP permits, and refuses requests with others", ""),
	"client_body_in_file_only": changed("skein leaves no bodies in files", "", "off"),
	"proxy_http_version":       changed("skein speaks HTTP/1.1 to servers", "", "1.1"),
	"http2 http3":              changed("clients choose their version of HTTP", "write `http2 = false` or `http3 = false` in the frontend", "on"),
	"otel_service_name otel_span_name otel_span_attr otel_resource_attr": changed("spans have skein's names and attributes", "check the queries that select them"),
	"otel_trace_context": changed("skein continues the traces of clients, and passes them on", "", "propagate"),
	"geoip_country geoip_city geoip_org geoip_proxy geoip_proxy_recursive geoip2":        changed("its variables are not converted", "a `geoip` block gives the value `country`"),
	"vhost_traffic_status vhost_traffic_status_zone vhost_traffic_status_filter_by_host": changed("skein has its own metrics", "`metrics` in node.hcl is for Prometheus", "off"),
})
