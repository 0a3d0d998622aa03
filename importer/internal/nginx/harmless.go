package nginx

import "strings"

// harmless is the one list of directives that are dropped: without them, clients and servers get
// the same. A name counts only as a whole. "*" in its place of the module stands for proxy, fastcgi
// and grpc.
var harmless = byName(map[string]string{
	"user daemon master_process pid lock_file env working_directory worker_priority worker_rlimit_core worker_rlimit_nofile load_module": "the service manager does this",

	"worker_processes worker_connections worker_cpu_affinity worker_aio_requests use multi_accept accept_mutex accept_mutex_delay epoll_events " +
		"thread_pool timer_resolution pcre_jit": "skein runs one event loop for each processor",

	"error_log log_not_found rewrite_log uninitialized_variable_warn debug_connection debug_points open_log_file_cache " +
		"limit_req_log_level limit_conn_log_level": "skein writes its own messages to standard error",

	"sendfile sendfile_max_chunk tcp_nopush tcp_nodelay aio aio_write directio directio_alignment read_ahead postpone_output send_lowat *_send_lowat " +
		"open_file_cache open_file_cache_errors open_file_cache_min_uses open_file_cache_valid " +
		"quic_gso quic_bpf quic_host_key quic_active_connection_id_limit": "it changes only the speed, for which skein needs no setting",

	"types_hash_bucket_size types_hash_max_size map_hash_bucket_size map_hash_max_size server_names_hash_bucket_size server_names_hash_max_size " +
		"variables_hash_bucket_size variables_hash_max_size proxy_headers_hash_bucket_size proxy_headers_hash_max_size " +
		"referer_hash_bucket_size referer_hash_max_size connection_pool_size request_pool_size": "skein sizes its tables itself",

	"client_body_buffer_size client_body_in_single_buffer client_body_temp_path client_header_buffer_size output_buffers " +
		"*_buffer_size *_buffers *_busy_buffers_size *_temp_file_write_size *_temp_path uwsgi_temp_path scgi_temp_path " +
		"ssl_buffer_size preread_buffer_size subrequest_output_buffer_size gzip_buffers gunzip_buffers brotli_buffers zstd_buffers " +
		"http2_body_preread_size http2_chunk_size http2_recv_buffer_size http3_stream_buffer_size": "skein sizes its buffers itself",

	"lingering_close lingering_time lingering_timeout reset_timedout_connection *_socket_keepalive fastcgi_keep_conn": "skein keeps and closes idle connections by its own rules",

	"http3_hq": "clients choose their version of HTTP",

	"http2_idle_timeout http2_max_field_size http2_max_header_size http2_max_requests http2_recv_timeout http2_max_concurrent_pushes": "nginx ignores it since version 1.25",

	"keepalive_disable msie_padding": "it is for browsers that cannot use TLS 1.2",

	"server_tokens": "skein never sends its version",

	"ssl_ciphers ssl_prefer_server_ciphers ssl_dhparam ssl_ecdh_curve *_ssl_ciphers": "skein uses forward secrecy and authenticated ciphers; `profile = \"old\"` permits others",

	"ssl_session_cache ssl_session_timeout ssl_session_ticket_key": "skein resumes TLS sessions by its own tickets",

	"ssl_stapling_verify ssl_trusted_certificate": "skein staples OCSP responses automatically",

	"resolver_timeout": "skein looks names up in the background, and keeps their last addresses",

	"gzip_comp_level gzip_disable gzip_http_version gzip_vary gzip_window gzip_hash brotli_comp_level " +
		"brotli_window zstd_comp_level": "clients get the same content, and skein chooses how it is compressed",

	"*_cache_revalidate *_cache_convert_head *_cache_max_range_offset": "skein's cache always revalidates, and serves HEAD and ranges from whole responses",

	"autoindex_exact_size autoindex_localtime": "skein's list of a directory has its own layout",

	"zone": "all event loops share the state of servers",

	"status_zone": "skein has metrics for each frontend and backend",
})

// byName turns a table whose keys are lists of directives into one with a key for each.
func byName[V any](lists map[string]V) map[string]V {
	all := map[string]V{}
	for names, v := range lists {
		for _, name := range spelledOut(names) {
			all[name] = v
		}
	}
	return all
}

// spelledOut returns the directives of a list, with the modules in the place of "*".
func spelledOut(names string) (all []string) {
	for name := range strings.FieldsSeq(names) {
		if rest, is := strings.CutPrefix(name, "*"); is {
			all = append(all, "proxy"+rest, "fastcgi"+rest, "grpc"+rest)
		} else {
			all = append(all, name)
		}
	}
	return all
}
