package metrics

// kind is what a family is to Prometheus.
type kind string

const (
	counter   kind = "counter"
	gauge     kind = "gauge"
	histogram kind = "histogram"
)

// family is one metric with all its labels.
type family struct {
	name   string
	kind   kind
	labels []string
	help   string
}

// families are all of ours, in the order of the reference.
func families() []family {
	var all []family
	labels := []string{}
	add := func(k kind, name, help string, more ...string) {
		all = append(all, family{"skein_" + name, k, append(labels[:len(labels):len(labels)], more...), help})
	}
	add(gauge, "build_info", "The version of this node. Always 1.", "version", "goversion")

	labels = []string{"frontend"}
	add(gauge, "frontend_connections", "Connections of clients that are open.")
	add(gauge, "frontend_kernel_forwarding", "Of a frontend with forwarding nat or direct: 1 while the kernel forwards it, 0 while it is served as a proxy.")
	add(counter, "frontend_connections_total", "Connections of clients that were accepted.")
	add(counter, "frontend_requests_total", "Requests or TCP sessions that were started.")
	add(counter, "frontend_received_bytes_total", "Bytes from clients.")
	add(counter, "frontend_sent_bytes_total", "Bytes to clients.")
	add(counter, "frontend_responses_total", "Responses to clients, by class of status.", "class")
	add(counter, "frontend_ends_total", "Requests, sessions, and connections without a request, that have ended, by cause.", "cause")
	add(counter, "frontend_malformed_requests_total", "Requests that were refused because they are not valid HTTP, by reason.", "reason")
	add(counter, "frontend_idle_closed_total", "Connections that were closed after their idle time.")
	add(counter, "frontend_tls_handshakes_total", "TLS handshakes that were completed.")
	add(counter, "frontend_tls_resumed_total", "TLS handshakes that resumed an earlier session.")
	add(histogram, "frontend_head_seconds", "Time from the first to the last byte of the request headers, if they arrived in more than one part.")
	add(histogram, "frontend_response_seconds", "Time from the connection to the server until its response headers arrived.")
	add(histogram, "frontend_total_seconds", "Time from the first byte of a request, or the start of a session, to its end.")

	add(counter, "site_outcomes_total", "Attempts of clients, by outcome: served, refused, client_fault or failed. The site is its first host, or else the name of the frontend; if that is ambiguous, its plain name.", "site", "outcome")

	labels = []string{"split"}
	add(gauge, "split_share", "The part of the new clients that a backend of the split gets, from 0 to 1.", "backend")
	add(gauge, "split_overridden", "1 while the shares in force differ from the written ones.")
	add(gauge, "shift_step", "The step of the split's running or last shift, from 1, with its state: running, held, done, failed, stopped or ended.", "backend", "state")

	labels = []string{"backend"}
	add(gauge, "backend_servers", "Servers that are configured.")
	add(gauge, "backend_usable_servers", "Servers that can get new clients.")
	add(gauge, "backend_circuit_open", "1 while the circuit breaker of the backend refuses requests.")
	add(gauge, "backend_panic", "1 while fewer servers than minimum_healthy are healthy, so that requests go to all of them.")
	add(gauge, "backend_active_requests", "Open requests and sessions, including those in the queue.")
	add(gauge, "backend_queued_requests", "Requests and sessions in the queue, which wait for a free server.")
	add(gauge, "backend_queued_requests_max", "The largest number that has ever waited.")
	add(counter, "backend_requests_total", "Requests and sessions.")
	add(counter, "backend_received_bytes_total", "Bytes from clients.")
	add(counter, "backend_sent_bytes_total", "Bytes to clients.")
	add(counter, "backend_responses_total", "Responses to clients, by class of status.", "class")
	add(counter, "backend_ends_total", "Requests and sessions that have ended, by cause.", "cause")
	add(counter, "backend_retries_total", "Attempts with another server, because the first one could not be reached or the request was repeated.")
	add(counter, "backend_repeated_requests_total", "Requests that were repeated.")
	add(counter, "backend_retries_over_budget_total", "Requests that were not repeated, because the budget of retries was used up.")
	add(counter, "backend_queued_requests_total", "Requests and sessions that waited in the queue.")
	add(counter, "backend_redispatches_total", "Requests that went to another server, because the one of their session was full.")
	add(counter, "backend_panic_requests_total", "Requests that were balanced over all servers, whatever their health.")
	add(counter, "backend_ejections_total", "How often a server was ejected after failed requests.")
	add(histogram, "backend_queue_seconds", "Time in the queue, for requests that waited.")
	add(histogram, "backend_connect_seconds", "Time to open a new connection to a server.")
	add(histogram, "backend_response_seconds", "Time from the connection to the server until its response headers arrived.")
	add(histogram, "backend_total_seconds", "Time from the first byte of a request, or the start of a session, to its end.")

	labels = []string{"backend", "server"}
	add(gauge, "server_usable", "1 if the server is healthy enough to be used.")
	add(gauge, "server_admin_state", "1 for the state that an operator has set: enabled, drain or disabled.", "state")
	add(gauge, "server_weight", "The current weight.")
	add(gauge, "server_slow_start_ratio", "The share of its weight that the server has reached; below 1 during a slow start.")
	add(gauge, "server_ejected", "1 while the server is ejected after failed requests.")
	add(counter, "server_ejections_total", "How often the server was ejected after failed requests.")
	add(gauge, "server_active_requests", "Open requests and sessions.")
	add(gauge, "server_connections", "Open connections to the server, including unused ones.")
	add(counter, "server_connections_total", "Connections to the server that were opened.")
	add(counter, "server_requests_total", "Requests and sessions that the server got.")
	add(counter, "server_reused_total", "Requests on a connection that had been used before.")
	add(counter, "server_retries_total", "Requests that were repeated because the server had just closed an idle connection.")
	add(counter, "server_received_bytes_total", "Bytes from clients.")
	add(counter, "server_sent_bytes_total", "Bytes to clients.")
	add(counter, "server_responses_total", "Responses of the server, by class of status.", "class")
	add(counter, "server_failures_total", "Failures of the server, by cause.", "cause")
	add(counter, "server_malformed_responses_total", "Responses that are not valid HTTP, by reason.", "reason")
	add(histogram, "server_connect_seconds", "Time to open a new connection to the server.")
	add(histogram, "server_response_seconds", "Time from the connection to the server until its response headers arrived.")
	add(histogram, "server_total_seconds", "Time from the first byte of a request, or the start of a session, to its end.")
	add(gauge, "server_check_up", "1 while the server is up according to this node's health checks, with their rise and fall.")
	add(gauge, "server_check_seconds", "Duration of the last health check.")

	labels = []string{"limit"}
	add(counter, "limit_refused_total", "Requests and connections that the limit refused.")

	labels = []string{}
	add(gauge, "cache_size_bytes", "Memory that the cache may use; 0 if no route has a cache.")
	add(gauge, "cache_used_bytes", "Memory that the cache uses.")
	add(gauge, "cache_objects", "Responses in the cache.")
	add(counter, "cache_evicted_objects_total", "Responses that were removed to make space for others.")
	add(counter, "cache_stored_objects_total", "Responses that were stored.")
	add(counter, "cache_hits_total", "Requests that were served without a server.")
	add(counter, "cache_stale_total", "Requests that got an expired response, while a new one was fetched or because no server could give one.")
	add(counter, "cache_misses_total", "Requests that went to a server.")
	add(counter, "cache_validated_total", "Requests that went to a server, which confirmed that the stored response is still valid.")
	add(counter, "cache_waited_total", "Requests that waited for the response to another client's request.")
	add(gauge, "compression_store_used_bytes", "Memory of the bodies that are stored so that they are compressed only once.")
	add(counter, "compression_store_hits_total", "Responses that got a stored compressed body.")
	add(gauge, "memory_budget_bytes", "Memory that the process may use.")
	add(gauge, "memory_used_bytes", "Memory that counts against the budget.")
	add(counter, "memory_refused_total", "Requests and connections that were refused or closed to keep the budget.")
	add(gauge, "tls_pending_handshakes", "TLS handshakes that are in progress or wait.")

	labels = []string{"loop"}
	add(gauge, "loop_client_connections", "Connections of clients.")
	add(gauge, "loop_server_connections", "Connections to servers, including unused ones.")
	add(counter, "loop_iterations_total", "Turns of the event loop.")
	add(counter, "loop_events_total", "Events that were handled.")
	add(counter, "loop_sleeps_total", "Blocking waits for events.")
	add(counter, "loop_naps_total", "Short pauses of a busy loop, to handle several events at once.")
	add(counter, "loop_posts_total", "Messages from other threads.")
	add(counter, "loop_refused_posts_total", "Messages that were refused because the mailbox was full.")
	add(counter, "loop_accept_pauses_total", "How often the loop stopped accepting connections, because of max_connections or too few file descriptors.")
	add(counter, "loop_busy_seconds_total", "Time not spent waiting for events.")

	labels = nil
	add(counter, "access_log_written_lines_total", "Lines of the access log that were written.")
	add(counter, "access_log_dropped_lines_total", "Lines of the access log that were lost, because writing was too slow or impossible.")
	add(gauge, "access_log_up", "0 while the access log cannot be written.")
	add(counter, "traces_sent_spans_total", "Spans that a collector has accepted.")
	add(counter, "traces_dropped_spans_total", "Spans that were lost, because the collector was too slow, could not be reached or refused them.")
	add(gauge, "traces_up", "0 while spans cannot be sent.")

	add(counter, "log_dropped_lines_total", "Lines of the agent's own log that were lost, because no program read them.")
	add(counter, "panics_total", "Faults of skein that have failed a request to the API or for metrics, or have reset the connections of an event loop. The log has them as errors.")
	add(gauge, "blocked_listeners", "Listeners of the configuration that cannot be opened on this node, for example because another program uses the port.")
	add(gauge, "discovery_up", "0 while the source of that servers block fails. Its last servers stay.", "backend", "servers")
	add(gauge, "discovery_servers", "Servers that the source of that block has listed last.", "backend", "servers")

	add(gauge, "start_time_seconds", "When this node started, in seconds since 1970.")
	add(gauge, "revision_committed", "The newest revision of the configuration that this node knows.")
	add(gauge, "revision_running", "The revision that this node runs.")
	add(gauge, "raft_leader", "1 on the leader of the cluster.")
	add(gauge, "raft_quorum", "1 while this node knows a leader with a majority.")
	add(gauge, "raft_voter", "1 if this node votes.")
	add(gauge, "raft_voters", "Nodes that vote.")
	add(counter, "raft_term_total", "The Raft term: the number of elections since the cluster was created.")
	add(counter, "raft_last_index_total", "Index of the newest entry in the log.")
	add(counter, "raft_commit_index_total", "Index of the newest committed entry.")
	add(counter, "raft_applied_index_total", "Index of the newest entry that this node has applied.")
	add(gauge, "raft_last_contact_seconds", "Time since the last message of the leader; 0 on the leader.")
	add(gauge, "state_checksum", "Checksum of this node's copy of the cluster's state, without sticky tables. It is the same on all nodes, except for moments.")
	add(gauge, "disk_ok", "0 if the disk of the log has failed.")
	add(gauge, "disk_sync_seconds", "The slowest of recent writes to the log.")
	add(gauge, "guard_up", "1 while the guard runs. Without it, this node cannot hold an address.")
	add(gauge, "guard_real_time", "1 if the guard has real-time priority.")
	add(gauge, "guard_lateness_seconds", "The largest recent delay of the guard's timer.")
	add(gauge, "node_fit", "1 while this node may hold addresses.")
	add(gauge, "vips", "The number of vips in the configuration.")
	add(gauge, "vip_configured", "1 for each vip in the configuration.", "vip")
	add(gauge, "vip_held", "1 for each vip that this node holds.", "vip")
	add(gauge, "vip_lease_seconds", "How long this node may hold the vip until it has to renew the lease.", "vip")
	add(gauge, "bgp_session_up", "1 while the BGP session with that router is established.", "peer")
	add(counter, "bgp_session_drops_total", "Established BGP sessions that have ended.", "peer")
	add(gauge, "bgp_announced_routes", "Routes that this node announces to that router.", "peer")
	add(gauge, "bgp_bfd_up", "1 while BFD with that router is up. It is absent without BFD.", "peer")
	add(gauge, "bgp_last_error_info", "1, with the reason why the last BGP session or attempt has ended.", "peer", "error")
	add(gauge, "spread_serving", "1 if this node takes new connections of a vip with spread.", "vip")
	add(counter, "spread_flows_total", "TCP connections and UDP flows of a vip with spread that have started on this node.", "vip")
	add(counter, "spread_passed_packets_total", "Packets for a vip with spread that this node has passed to another node.", "vip")
	add(gauge, "peer_alive", "1 while heartbeats of that node arrive.", "peer")
	add(gauge, "peer_fit", "1 while that node may hold addresses.", "peer")
	add(gauge, "peer_reached", "1 while that node can be reached over TCP, tried every 5 seconds. The metric is missing while one of the two nodes has no vote.", "peer")
	add(gauge, "peer_round_trip_seconds", "Round-trip time of a heartbeat.", "peer")
	add(gauge, "peer_loss_ratio", "Share of that node's heartbeats that were lost on a link in the last 30 seconds.", "peer", "link")
	add(gauge, "alarm", "1 for each alarm of the cluster, as this node sees it. `raised_by` is empty if no single node has raised it.", "code", "subject", "severity", "raised_by")
	add(gauge, "alarms", "Alarms that this node raises; `skein status` shows them.", "severity")

	add(gauge, "certificate_not_before_timestamp_seconds", "When the certificate became valid, in seconds since 1970; with several chains, the first to expire.", "certificate")
	add(gauge, "certificate_not_after_timestamp_seconds", "When the certificate expires, in seconds since 1970; with several chains, the first to expire.", "certificate")
	add(gauge, "certificate_renewal_failures", "Failed attempts to renew the certificate since the last successful one, for certificates that skein orders.", "certificate")

	labels = []string{"backend"}
	add(gauge, "sticky_entries", "Entries of the sticky table.")
	add(gauge, "sticky_size", "The maximum number of entries of the sticky table.")
	add(gauge, "sticky_pending", "New entries that are not committed yet.")
	add(counter, "sticky_learned_total", "New entries from this node.")
	add(counter, "sticky_dropped_total", "Entries that were lost, because there were too many new ones at once.")
	add(counter, "sticky_expired_total", "Entries that have expired.")
	add(counter, "sticky_hits_total", "Lookups that found a server.")
	add(counter, "sticky_misses_total", "Lookups that found no server.")
	return all
}
