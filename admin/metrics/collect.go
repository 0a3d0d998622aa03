package metrics

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/proto/h1"
)

func (s *sink) flag(name string, v bool, labels ...string) {
	n := 0.0
	if v {
		n = 1
	}
	s.gauge(name, n, labels...)
}

// Buckets are shown from 125 us to 65.5 s, where a doubling ends: exactly what the engine counts, and numbers that a person can read.
const (
	firstShown = 125 * time.Microsecond
	lastShown  = 65536 * time.Millisecond
)

// bound is the end of a bucket that is shown.
type bound struct {
	bucket int // of the engine's, the last one in it
	le     string
}

// Every doubling is shown, or every second one (of servers, of which there may be many).
var fineBounds, coarseBounds = boundsBy(2), boundsBy(4)

func boundsBy(step time.Duration) (bounds []bound) {
	for i, next := 0, firstShown; next <= lastShown; i++ {
		if plan.BucketEnd(i) == next {
			bounds = append(bounds, bound{i, strconv.FormatFloat(next.Seconds(), 'g', -1, 64)})
			next *= step
		}
	}
	return bounds
}

var noTimes plan.Times

// times shows a histogram.
func (s *sink) times(name string, t *plan.Times, bounds []bound, labels ...string) {
	if name != s.family.name {
		return
	}
	t = cmp.Or(t, &noTimes)
	s.begin(labels)
	i, n := 0, uint64(0)
	for _, b := range bounds {
		for ; i <= b.bucket; i++ {
			n += t.Buckets[i]
		}
		s.sample("_bucket", b.le, float64(n))
	}
	s.sample("_bucket", "+Inf", float64(t.Count))
	s.sample("_sum", "", t.Sum.Seconds())
	s.sample("_count", "", float64(t.Count))
}

func (s *sink) classes(name string, by [6]uint64, labels ...string) {
	if name != s.family.name {
		return
	}
	var room [3]string
	for i, class := range [...]string{"1xx", "2xx", "3xx", "4xx", "5xx"} {
		s.counter(name, by[i+1], append(append(room[:0], labels...), class)...)
	}
}

func (s *sink) malformed(name string, by *[h1.NumErrors]uint64, labels ...string) {
	if name != s.family.name {
		return
	}
	for e, n := range by {
		if n > 0 { // there are many, and most are never met
			s.counter(name, n, append(labels[:len(labels):len(labels)], h1.Error(e).String())...)
		}
	}
}

func (s *sink) engine(st engine.Stats) {
	switch {
	case s.within("skein_frontend_"):
		for i := range st.Frontends {
			s.frontend(&st.Frontends[i])
		}
	case s.within("skein_backend_"):
		for i := range st.Backends {
			s.backend(&st.Backends[i])
		}
	case s.within("skein_server_"):
		for i := range st.Backends {
			b := &st.Backends[i]
			for k := range b.Servers {
				s.server(b.Name, &b.Servers[k])
			}
		}
	}
	for _, l := range st.Limits {
		s.counter("skein_limit_refused_total", l.Refused, l.Name)
	}
	s.cache(st.Cache)
	s.gauge("skein_compression_store_used_bytes", float64(st.Compression.Used))
	s.counter("skein_compression_store_hits_total", st.Compression.Reused)
	s.gauge("skein_tls_pending_handshakes", float64(st.Handshakes))
	s.gauge("skein_memory_budget_bytes", float64(st.Memory.Budget))
	s.gauge("skein_memory_used_bytes", float64(st.Memory.Used))
	s.counter("skein_memory_refused_total", st.Memory.Refused)
	for i, l := range st.Loops {
		loop := strconv.Itoa(i)
		s.gauge("skein_loop_client_connections", float64(l.Clients), loop)
		s.gauge("skein_loop_server_connections", float64(l.Servers), loop)
		s.counter("skein_loop_iterations_total", l.Iterations, loop)
		s.counter("skein_loop_events_total", l.Events, loop)
		s.counter("skein_loop_sleeps_total", l.Sleeps, loop)
		s.counter("skein_loop_naps_total", l.Naps, loop)
		s.counter("skein_loop_posts_total", l.Posts, loop)
		s.counter("skein_loop_refused_posts_total", l.PostsFull, loop)
		s.counter("skein_loop_accept_pauses_total", l.Pauses, loop)
		s.gauge("skein_loop_busy_seconds_total", l.Busy.Seconds(), loop)
	}
	s.counter("skein_access_log_written_lines_total", st.Log.Written)
	s.counter("skein_access_log_dropped_lines_total", st.Log.Dropped)
	s.flag("skein_access_log_up", st.Log.Problem == "")
	s.counter("skein_traces_sent_spans_total", st.Traces.Sent)
	s.counter("skein_traces_dropped_spans_total", st.Traces.Dropped)
	s.flag("skein_traces_up", st.Traces.Problem == "")
}

func (s *sink) cache(c engine.CacheStats) {
	s.gauge("skein_cache_size_bytes", float64(c.Memory))
	s.gauge("skein_cache_used_bytes", float64(c.Used))
	s.gauge("skein_cache_objects", float64(c.Objects))
	s.counter("skein_cache_evicted_objects_total", c.Evicted)
	s.counter("skein_cache_stored_objects_total", c.Stored)
	s.counter("skein_cache_hits_total", c.Hits)
	s.counter("skein_cache_stale_total", c.Stale)
	s.counter("skein_cache_misses_total", c.Misses)
	s.counter("skein_cache_validated_total", c.Valid)
	s.counter("skein_cache_waited_total", c.Waited)
}

func (s *sink) frontend(f *engine.FrontendStats) {
	s.gauge("skein_frontend_connections", float64(max(f.Open(), 0)), f.Name)
	if f.Forwarding != config.ForwardProxy {
		s.flag("skein_frontend_kernel_forwarding", f.InKernel, f.Name)
	}
	s.counter("skein_frontend_connections_total", f.Connections, f.Name)
	s.counter("skein_frontend_requests_total", f.Requests, f.Name)
	s.counter("skein_frontend_received_bytes_total", f.BytesIn, f.Name)
	s.counter("skein_frontend_sent_bytes_total", f.BytesOut, f.Name)
	s.classes("skein_frontend_responses_total", f.Status, f.Name)
	for cause, n := range f.Failures {
		s.counter("skein_frontend_ends_total", n, f.Name, plan.Failure(cause).String())
	}
	s.malformed("skein_frontend_malformed_requests_total", &f.Malformed, f.Name)
	s.counter("skein_frontend_idle_closed_total", f.Idle, f.Name)
	s.counter("skein_frontend_tls_handshakes_total", f.Handshakes, f.Name)
	s.counter("skein_frontend_tls_resumed_total", f.Resumed, f.Name)
	s.times("skein_frontend_head_seconds", f.Times[plan.SpanRequest], fineBounds, f.Name)
	s.times("skein_frontend_response_seconds", f.Times[plan.SpanResponse], fineBounds, f.Name)
	s.times("skein_frontend_total_seconds", f.Times[plan.SpanTotal], fineBounds, f.Name)
}

func (s *sink) backend(b *engine.BackendStats) {
	s.gauge("skein_backend_servers", float64(len(b.Servers)), b.Name)
	s.gauge("skein_backend_usable_servers", float64(b.Usable), b.Name)
	s.flag("skein_backend_circuit_open", b.CircuitOpen, b.Name)
	s.flag("skein_backend_panic", b.Panic, b.Name)
	s.gauge("skein_backend_active_requests", float64(b.Active), b.Name)
	s.gauge("skein_backend_queued_requests", float64(b.Waiting), b.Name)
	s.gauge("skein_backend_queued_requests_max", float64(b.MostWaiting), b.Name)
	s.counter("skein_backend_requests_total", b.Requests, b.Name)
	s.counter("skein_backend_received_bytes_total", b.BytesIn, b.Name)
	s.counter("skein_backend_sent_bytes_total", b.BytesOut, b.Name)
	s.classes("skein_backend_responses_total", b.Status, b.Name)
	for cause, n := range b.Failures {
		s.counter("skein_backend_ends_total", n, b.Name, plan.Failure(cause).String())
	}
	s.counter("skein_backend_retries_total", b.Retries, b.Name)
	s.counter("skein_backend_repeated_requests_total", b.Balance.Repeated, b.Name)
	s.counter("skein_backend_retries_over_budget_total", b.Balance.OverBudget, b.Name)
	s.counter("skein_backend_queued_requests_total", b.Balance.Queued, b.Name)
	s.counter("skein_backend_redispatches_total", b.Balance.Redispatched, b.Name)
	s.counter("skein_backend_panic_requests_total", b.Balance.Panicked, b.Name)
	s.counter("skein_backend_ejections_total", b.Balance.Ejected, b.Name)
	s.times("skein_backend_queue_seconds", b.Times[plan.SpanQueue], fineBounds, b.Name)
	s.times("skein_backend_connect_seconds", b.Times[plan.SpanConnect], fineBounds, b.Name)
	s.times("skein_backend_response_seconds", b.Times[plan.SpanResponse], fineBounds, b.Name)
	s.times("skein_backend_total_seconds", b.Times[plan.SpanTotal], fineBounds, b.Name)
}

func (s *sink) server(backend string, v *engine.ServerStats) {
	s.flag("skein_server_usable", v.Usable, backend, v.Name)
	for _, state := range []plan.Admin{plan.Enabled, plan.Drain, plan.Disabled} {
		s.flag("skein_server_admin_state", v.Admin == state, backend, v.Name, state.String())
	}
	s.gauge("skein_server_weight", float64(v.Weight), backend, v.Name)
	s.gauge("skein_server_slow_start_ratio", float64(v.Ramp)/100, backend, v.Name)
	s.flag("skein_server_ejected", !v.EjectedUntil.IsZero(), backend, v.Name)
	s.counter("skein_server_ejections_total", v.Ejections, backend, v.Name)
	s.gauge("skein_server_active_requests", float64(v.Active), backend, v.Name)
	s.gauge("skein_server_connections", float64(v.Open), backend, v.Name)
	s.counter("skein_server_connections_total", v.Connections, backend, v.Name)
	s.counter("skein_server_requests_total", v.Requests, backend, v.Name)
	s.counter("skein_server_reused_total", v.Reused, backend, v.Name)
	s.counter("skein_server_retries_total", v.Retries, backend, v.Name)
	s.counter("skein_server_received_bytes_total", v.BytesIn, backend, v.Name)
	s.counter("skein_server_sent_bytes_total", v.BytesOut, backend, v.Name)
	s.classes("skein_server_responses_total", v.Status, backend, v.Name)
	for f, n := range v.Failures {
		if kind := plan.Failure(f); kind.Connecting() || n > 0 { // the usual ones from the first scrape on
			s.counter("skein_server_failures_total", n, backend, v.Name, kind.String())
		}
	}
	s.malformed("skein_server_malformed_responses_total", &v.Malformed, backend, v.Name)
	s.times("skein_server_connect_seconds", v.Times[plan.SpanConnect], coarseBounds, backend, v.Name)
	s.times("skein_server_response_seconds", v.Times[plan.SpanResponse], coarseBounds, backend, v.Name)
	s.times("skein_server_total_seconds", v.Times[plan.SpanTotal], coarseBounds, backend, v.Name)
}

// node shows what a member of a cluster says of itself.
func (s *sink) node(r document.NodeReport) {
	s.local(r)
	s.gauge("skein_revision_committed", float64(r.Revision.Committed))
	s.gauge("skein_revision_running", float64(r.Revision.Running))
	s.flag("skein_raft_leader", r.Raft.State == "leader")
	s.flag("skein_raft_quorum", r.Raft.Quorum)
	s.flag("skein_raft_voter", r.Raft.Voter)
	s.gauge("skein_raft_voters", float64(len(r.Raft.Voters)))
	s.counter("skein_raft_term_total", r.Raft.Term)
	s.counter("skein_raft_last_index_total", r.Raft.LastIndex)
	s.counter("skein_raft_commit_index_total", r.Raft.CommitIndex)
	s.counter("skein_raft_applied_index_total", r.Raft.AppliedIndex)
	s.gauge("skein_raft_last_contact_seconds", float64(r.Raft.LastContactMs)/1e3)
	if r.State != nil {
		s.gauge("skein_state_checksum", float64(r.State.Sum))
	}
	if r.Log != nil {
		s.counter("skein_log_dropped_lines_total", r.Log.Dropped)
	}
	s.flag("skein_disk_ok", r.Disk.OK)
	s.gauge("skein_disk_sync_seconds", r.Disk.FsyncMs/1e3)
	s.flag("skein_guard_up", r.Guard.Running)
	s.flag("skein_guard_real_time", r.Guard.RealTime)
	s.gauge("skein_guard_lateness_seconds", r.Guard.LatenessMs/1e3)
	s.flag("skein_node_fit", r.Guard.Fit)
	for _, v := range r.VIPs {
		s.gauge("skein_vip_held", 1, v.Name)
		s.gauge("skein_vip_lease_seconds", float64(v.LeaseLeftMs)/1e3, v.Name)
	}
	for _, share := range r.Shares {
		s.flag("skein_spread_serving", share.State == document.ShareServing, share.VIP)
		s.counter("skein_spread_flows_total", share.Flows, share.VIP)
		s.counter("skein_spread_passed_packets_total", share.PassedPackets, share.VIP)
	}
	for _, p := range r.Peers {
		s.flag("skein_peer_alive", p.Alive, p.Name)
		s.flag("skein_peer_fit", p.Fit, p.Name)
		if p.Reached != nil {
			s.flag("skein_peer_reached", *p.Reached, p.Name)
		}
		s.gauge("skein_peer_round_trip_seconds", float64(p.RTTUs)/1e6, p.Name)
		if len(p.Links) == 0 {
			s.gauge("skein_peer_loss_ratio", p.LossPercent/100, p.Name, "1")
		}
		for k, l := range p.Links {
			s.gauge("skein_peer_loss_ratio", l.LossPercent/100, p.Name, strconv.Itoa(k+1))
		}
	}
	if r.BGP != nil {
		for _, p := range r.BGP.Peers {
			s.flag("skein_bgp_session_up", p.Established, p.Name)
			s.counter("skein_bgp_session_drops_total", p.Drops, p.Name)
			s.gauge("skein_bgp_announced_routes", float64(p.Routes), p.Name)
			if p.BFD != "" {
				s.flag("skein_bgp_bfd_up", p.BFD == "up", p.Name)
			}
			if p.Error != "" {
				s.gauge("skein_bgp_last_error_info", 1, p.Name, p.Error)
			}
		}
	}
	for _, severity := range []document.Severity{document.Warning, document.Critical} {
		n := 0
		for _, a := range r.Alarms {
			if a.Severity == severity {
				n++
			}
		}
		s.gauge("skein_alarms", float64(n), string(severity))
	}
}

// local shows what a node knows without a cluster.
func (s *sink) local(r document.NodeReport) {
	s.gauge("skein_start_time_seconds", float64(r.StartedAt.UnixMilli())/1e3)
	s.gauge("skein_blocked_listeners", float64(len(r.Blocked)))
	for i := 0; i < len(r.Servers) && s.within("skein_server_check_"); i++ {
		if v := &r.Servers[i]; v.Checked {
			s.flag("skein_server_check_up", v.Up, v.Backend, v.Server)
			s.gauge("skein_server_check_seconds", v.LatencyMs/1e3, v.Backend, v.Server)
		}
	}
	for _, from := range r.Sources {
		s.flag("skein_discovery_up", from.Error == "", from.Backend, from.Servers)
		s.gauge("skein_discovery_servers", float64(from.Members), from.Backend, from.Servers)
	}
	for _, t := range r.Tables {
		s.gauge("skein_sticky_entries", float64(t.Entries), t.Backend)
		s.gauge("skein_sticky_size", float64(t.Size), t.Backend)
		s.gauge("skein_sticky_pending", float64(t.Pending), t.Backend)
		s.counter("skein_sticky_learned_total", t.Learned, t.Backend)
		s.counter("skein_sticky_dropped_total", t.Dropped, t.Backend)
		s.counter("skein_sticky_expired_total", t.Expired, t.Backend)
		s.counter("skein_sticky_hits_total", t.Hits, t.Backend)
		s.counter("skein_sticky_misses_total", t.Misses, t.Backend)
	}
}

func (s *sink) certificates(all []document.CertificateStatus) {
	if !s.within("skein_certificate_") {
		return
	}
	for _, cert := range all {
		if !cert.NotAfter.IsZero() { // others are still being ordered
			s.gauge("skein_certificate_not_after_timestamp_seconds", float64(cert.NotAfter.Unix()), cert.Name)
		}
		for _, chain := range cert.Chains {
			if !cert.NotAfter.IsZero() && chain.NotAfter.Equal(cert.NotAfter) {
				s.gauge("skein_certificate_not_before_timestamp_seconds", float64(chain.NotBefore.Unix()), cert.Name)
				break
			}
		}
		if cert.Renewal != nil {
			s.gauge("skein_certificate_renewal_failures", float64(cert.Renewal.Failures), cert.Name)
		}
	}
}

func (s *sink) sites(all map[outcome.Place][outcome.NumClasses]uint64) {
	const name = "skein_site_outcomes_total"
	if name != s.family.name {
		return
	}
	order := func(a, b outcome.Place) int {
		return cmp.Or(cmp.Compare(a.Frontend, b.Frontend), cmp.Compare(a.Site, b.Site))
	}
	for _, p := range slices.SortedFunc(maps.Keys(all), order) {
		for class, n := range all[p] {
			s.counter(name, n, p.Frontend, p.Site, outcome.Class(class).String())
		}
	}
}
