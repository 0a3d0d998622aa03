package settings

import (
	"time"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// BackendSettings has every word of a backend.
var BackendSettings = Table[config.Backend]{
	{Word: "servers"},
	{Word: "server"},
	{
		Word: "files", Modes: httpOnly, Conflicts: true, Scope: WithFiles,
		text: func(b *config.Backend) string { return describeFiles(b.Files) },
	},
	{
		Word: "fastcgi", Modes: httpOnly, Conflicts: true,
		text: func(b *config.Backend) string { return describeFastCGI(b.FastCGI) },
	},
	{Word: "balance", text: describeBalance},
	{Word: "hash"},
	{Word: "sticky", Modes: httpAndTCP, Conflicts: true, text: describeSticky},
	{Word: "check", text: describeCheckOf},
	{Word: "agent", text: func(b *config.Backend) string { return AgentSettings.inline(b.Agent) }},
	{Word: "on_down", text: describeOnDown},
	{
		Word: "http2", Modes: httpOnly, Conflicts: true,
		Value: plainField(booleans(), func(b *config.Backend) *bool { return &b.HTTP2 }),
		Help:  "Uses [HTTP/2 to the servers](#http2-to-servers).",
	},
	{
		Word: "buffer_requests", Modes: httpOnly, Scope: InDefaults, Conflicts: true,
		Value: plainField(booleans(), func(b *config.Backend) *bool { return &b.Buffers }),
		Help:  "[Receives the whole request](#buffer_requests) before sending it to a server.",
	},
	{
		Word: "buffer_responses", Modes: httpOnly, Scope: InDefaults,
		Value: plainField(booleans(), func(b *config.Backend) *bool { return &b.Spools }),
		Help:  "[Takes a response as fast as the server sends it](#buffer_responses), even for a slow client.",
	},
	{
		Word: "abort_on_close", Modes: httpOnly, Scope: InDefaults, Conflicts: true,
		Value: plainField(booleans(), func(b *config.Backend) *bool { return &b.Aborts }),
		Help:  "[Cancels a request](#abort_on_close) when its client disconnects.",
	},
	{
		Word: "tls", Modes: httpAndTCP, Conflicts: true, notInKernel: WhyUnread,
		text: func(b *config.Backend) string { return describeBackendTLS(b.TLS) },
	},
	{
		Word: "proxy_protocol", notInKernel: WhyUnread,
		Value: plainField(choices[uint8]([]string{"v1", "v2"}, 1, 2), func(b *config.Backend) *uint8 { return &b.ProxyProtocol }),
		Unset: "none",
		Help: "Sends a [PROXY header](#proxy_protocol-to-servers) of version `\"v1\"` or " +
			"`\"v2\"`.",
	},
	{
		Word: "timeouts", Modes: httpAndTCP, Scope: WithFiles,
		Block: nested(BackendTimeoutSettings, func(b *config.Backend) *config.BackendTimeouts { return &b.Timeouts }),
	},
	{Word: "haproxy", Scope: NotInSite, text: func(b *config.Backend) string { return describeHAProxyService(b.HAProxy) }},
	{
		Word: "reuse_connections", Modes: httpOnly, Scope: InDefaults, Conflicts: true,
		Value: plainField(negated(), func(b *config.Backend) *bool { return &b.NoReuse }),
		Help: "With `false`, skein opens a new connection for each request and sends `Connection: " +
			"close`, which is slower. NTLM logins still keep their connection.",
	},
	{
		Word: "rewrite_redirects", Modes: httpOnly, Scope: InDefaults,
		Value: plainField(negated(), func(b *config.Backend) *bool { return &b.KeepsLocation }),
		Help: "With `false`, skein does not [correct the servers' " +
			"redirects](config-routes.md#redirects-from-the-server).",
	},
	{
		Word: "retries", Modes: httpAndTCP, Scope: InDefaults,
		Block: nested(RetrySettings, func(b *config.Backend) *config.Retries { return &b.Retries }),
	},
	{
		Word: "queue", Modes: httpAndTCP, Scope: InDefaults,
		Block: nested(QueueSettings, func(b *config.Backend) *config.Queue { return &b.Queue }),
	},
	{
		Word:  "backups",
		Value: plainField(choices([]string{"all", "first"}, false, true), func(b *config.Backend) *bool { return &b.FirstBackup }),
		Help: "With `\"first\"`, only the first healthy [backup server](config-servers.md) is " +
			"used, as in HAProxy. Each node chooses it by its own health checks.",
	},
	{
		Word: "max_requests", Modes: httpAndTCP, notInKernel: WhyNoQueue, Scope: WithFiles,
		Value: plainField(integers(1, 10_000_000), func(b *config.Backend) *int { return &b.MaxRequests }),
		Unset: "unlimited",
		Help: "Limits the open and queued requests or TCP sessions on each node ({range}). " +
			"Further requests get 503 at once.",
	},
	{
		Word:  "slow_start",
		Value: plainField(durations(100*time.Millisecond, time.Hour), func(b *config.Backend) *time.Duration { return &b.SlowStart }),
		Unset: "none",
		Help: "A server that comes up starts with a tenth of its weight, and reaches its full " +
			"weight after this time ({range}).",
	},
	{
		Word:  "minimum_healthy",
		Value: plainField(decimals(0.01, 1), func(b *config.Backend) *float64 { return &b.MinHealthy }),
		Unset: "none",
		Help: "If less than this share of the servers is healthy ({range}), skein [uses backups " +
			"or unhealthy servers too](#minimum_healthy).",
	},
	{
		Word: "outlier", notInKernel: WhyNoRetry, Scope: InDefaults,
		text: func(b *config.Backend) string { return OutlierSettings.inline(b.Outlier) },
	},
	{
		Word: "circuit_breaker", Modes: httpAndTCP, Conflicts: true, notInKernel: WhyNoRetry,
		text: func(b *config.Backend) string { return BreakerSettings.inline(b.CircuitBreaker) },
	},
	{Word: "reads_paths", Modes: httpOnly, text: func(b *config.Backend) string { return Join(b.ReadsPaths) }},
}

var BackendTimeoutSettings = Table[config.BackendTimeouts]{
	{
		// The default survives two lost SYNs, which take 1 s and 2 s.
		Word: "connect", always: true,
		Value: plainField(timeLimits().withDefault(5*time.Second), func(t *config.BackendTimeouts) *time.Duration { return &t.Connect }),
		Help:  "How long it may take to connect to a server.",
	},
	{
		// The default is the longest that a person waits for a page.
		Word: "response", always: true, Modes: httpOnly, Scope: WithFiles,
		Value: plainField(timeLimits().withDefault(60*time.Second), func(t *config.BackendTimeouts) *time.Duration { return &t.Response }),
		Help: "How long a server may take to send its response headers after the request is " +
			"complete. Raise it for long polling and slow reports.",
	},
	{
		Word: "server", always: true, Scope: WithFiles,
		Value: plainField(timeLimits().withDefault(60*time.Second), func(t *config.BackendTimeouts) *time.Duration { return &t.Server }),
		Help:  "How long a server may pause within a body. Unless you set it, server-sent events may pause until `tunnel`.",
	},
	{
		// The default is below that of most servers (nginx: 75 s), so they rarely close first.
		Word: "idle", always: true, Modes: httpOnly,
		Value: plainField(timeLimits().withDefault(30*time.Second), func(t *config.BackendTimeouts) *time.Duration { return &t.Idle }),
		Help: "How long skein keeps an unused HTTP connection. Set it below the server's " +
			"keep-alive timeout, which is 5 s in Apache and Node.js.",
	},
	{
		Word:  "tunnel",
		Value: plainField(timeLimits(), func(t *config.BackendTimeouts) *time.Duration { return &t.Tunnel }),
		Unset: "the shorter of `server` and the frontend's `client`; 1h for TCP, and [in a site](sites.md#routes-of-a-site)",
		Help: "The idle timeout of WebSockets and TCP connections. Chats, databases, MQTT and " +
			"IMAP need hours. For TCP and passed TLS, `server` and `client` count only if you write them.",
	},
}

var QueueSettings = Table[config.Queue]{
	{
		Word: "length", always: true,
		Value: plainField(integers(0, 1_000_000).withDefault(1024), func(q *config.Queue) *int { return &q.Length }),
		Help:  "How many requests may wait on each node ({range}). Further requests get 503.",
	},
	{
		Word: "timeout", always: true,
		Value: plainField(timeLimits(), func(q *config.Queue) *time.Duration { return &q.Timeout }),
		text: func(q *config.Queue) string {
			return syntax.ShortDuration(q.Timeout) + textIf(q.TimeoutSet, " (also for a restarting server)")
		},
		Unset: "the `connect` timeout",
		Help:  "How long a request may wait before it gets 503.",
	},
}
