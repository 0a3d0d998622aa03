package config

import (
	"time"
)

// backendSettings has every word of a backend.
var backendSettings = settings[Backend]{
	{word: "servers"},
	{word: "server"},
	{
		word: "files", modes: httpOnly, conflicts: true, scope: withFiles,
		text: func(b *Backend) string { return describeFiles(b.Files) },
	},
	{
		word: "fastcgi", modes: httpOnly, conflicts: true,
		text: func(b *Backend) string { return describeFastCGI(b.FastCGI) },
	},
	{word: "balance", text: describeBalance},
	{word: "hash"},
	{word: "sticky", modes: httpAndTCP, conflicts: true, text: describeSticky},
	{word: "check", text: func(b *Backend) string { return describeCheck(b.Check) }},
	{word: "agent", text: func(b *Backend) string { return agentSettings.inline(b.Agent) }},
	{word: "on_down", text: describeOnDown},
	{
		word: "http2", modes: httpOnly, conflicts: true,
		value: plainField(booleans(), func(b *Backend) *bool { return &b.HTTP2 }),
		help:  "Uses [HTTP/2 to the servers](#http2-to-servers).",
	},
	{
		word: "buffer_requests", modes: httpOnly, scope: inDefaults, levelInDefaults: 8, conflicts: true,
		value: plainField(booleans(), func(b *Backend) *bool { return &b.Buffers }),
		help:  "[Receives the whole request](#buffer_requests) before sending it to a server.",
	},
	{
		word: "buffer_responses", modes: httpOnly, level: 11, scope: inDefaults,
		value: plainField(booleans(), func(b *Backend) *bool { return &b.Spools }),
		help:  "[Takes a response as fast as the server sends it](#buffer_responses), even for a slow client.",
	},
	{
		word: "abort_on_close", modes: httpOnly, scope: inDefaults, levelInDefaults: 8, conflicts: true,
		value: plainField(booleans(), func(b *Backend) *bool { return &b.Aborts }),
		help:  "[Cancels a request](#abort_on_close) when its client disconnects.",
	},
	{
		word: "tls", modes: httpAndTCP, conflicts: true, notInKernel: whyUnread,
		text: func(b *Backend) string { return describeBackendTLS(b.TLS) },
	},
	{
		word: "proxy_protocol", modes: httpAndTCP, conflicts: true, notInKernel: whyUnread,
		value: plainField(choices[uint8]([]string{"v1", "v2"}, 1, 2), func(b *Backend) *uint8 { return &b.ProxyProtocol }),
		unset: "none",
		help: "Sends a [PROXY header](#proxy_protocol-to-servers) of version `\"v1\"` or " +
			"`\"v2\"`.",
	},
	{
		word: "timeouts", modes: httpAndTCP, scope: withFiles,
		block: nested(backendTimeoutSettings, func(b *Backend) *BackendTimeouts { return &b.Timeouts }),
	},
	{word: "haproxy", scope: notInSite, text: func(b *Backend) string { return describeHAProxyService(b.HAProxy) }},
	{
		word: "reuse_connections", modes: httpOnly, scope: inDefaults, levelInDefaults: 8, conflicts: true,
		value: plainField(negated(), func(b *Backend) *bool { return &b.NoReuse }),
		help: "With `false`, skein opens a new connection for each request and sends `Connection: " +
			"close`, which is slower. NTLM logins still keep their connection.",
	},
	{
		word: "rewrite_redirects", modes: httpOnly, scope: inDefaults, levelInDefaults: 8,
		value: plainField(negated(), func(b *Backend) *bool { return &b.KeepsLocation }),
		help: "With `false`, skein does not [correct the servers' " +
			"redirects](config-routes.md#redirects-from-the-server).",
	},
	{
		word: "retries", modes: httpAndTCP, scope: inDefaults, levelInDefaults: 8,
		block: nested(retrySettings, func(b *Backend) *Retries { return &b.Retries }),
	},
	{
		word: "queue", modes: httpAndTCP, scope: inDefaults, levelInDefaults: 10,
		block: nested(queueSettings, func(b *Backend) *Queue { return &b.Queue }),
	},
	{
		word:  "backups",
		value: plainField(choices([]string{"all", "first"}, false, true), func(b *Backend) *bool { return &b.FirstBackup }),
		help: "With `\"first\"`, only the first healthy [backup server](config-servers.md) is " +
			"used, as in HAProxy. Each node chooses it by its own health checks.",
	},
	{
		word: "max_requests", modes: httpAndTCP, notInKernel: whyNoQueue, scope: withFiles,
		value: plainField(integers(1, 10_000_000), func(b *Backend) *int { return &b.MaxRequests }),
		unset: "unlimited",
		help: "Limits the open and queued requests or TCP sessions on each node ({range}). " +
			"Further requests get 503 at once.",
	},
	{
		word:  "slow_start",
		value: plainField(durations(100*time.Millisecond, time.Hour), func(b *Backend) *time.Duration { return &b.SlowStart }),
		unset: "none",
		help: "A server that comes up starts with a tenth of its weight, and reaches its full " +
			"weight after this time ({range}).",
	},
	{
		word:  "minimum_healthy",
		value: plainField(decimals(0.01, 1), func(b *Backend) *float64 { return &b.MinHealthy }),
		unset: "none",
		help: "If less than this share of the servers is healthy ({range}), skein [uses backups " +
			"or unhealthy servers too](#minimum_healthy).",
	},
	{
		word: "outlier", notInKernel: whyNoRetry, scope: inDefaults, levelInDefaults: 8,
		text: func(b *Backend) string { return outlierSettings.inline(b.Outlier) },
	},
	{
		word: "circuit_breaker", modes: httpAndTCP, conflicts: true, notInKernel: whyNoRetry,
		text: func(b *Backend) string { return breakerSettings.inline(b.CircuitBreaker) },
	},
	{word: "reads_paths", modes: httpOnly, text: func(b *Backend) string { return join(b.ReadsPaths) }},
}

var backendTimeoutSettings = settings[BackendTimeouts]{
	{
		// The default survives two lost SYNs, which take 1 s and 2 s.
		word: "connect", always: true,
		value: plainField(timeLimits().withDefault(5*time.Second), func(t *BackendTimeouts) *time.Duration { return &t.Connect }),
		help:  "How long it may take to connect to a server.",
	},
	{
		// The default is the longest that a person waits for a page.
		word: "response", always: true, modes: httpOnly, scope: withFiles,
		value: plainField(timeLimits().withDefault(60*time.Second), func(t *BackendTimeouts) *time.Duration { return &t.Response }),
		help: "How long a server may take to send its response headers after the request is " +
			"complete. Raise it for long polling and slow reports.",
	},
	{
		word: "server", always: true, scope: withFiles,
		value: plainField(timeLimits().withDefault(60*time.Second), func(t *BackendTimeouts) *time.Duration { return &t.Server }),
		help:  "How long a server may pause within a body. Unless you set it, server-sent events may pause until `tunnel`.",
	},
	{
		// The default is below that of most servers (nginx: 75 s), so they rarely close first.
		word: "idle", always: true, modes: httpOnly,
		value: plainField(timeLimits().withDefault(30*time.Second), func(t *BackendTimeouts) *time.Duration { return &t.Idle }),
		help: "How long skein keeps an unused HTTP connection. Set it below the server's " +
			"keep-alive timeout, which is 5 s in Apache and Node.js.",
	},
	{
		word:  "tunnel",
		value: plainField(timeLimits(), func(t *BackendTimeouts) *time.Duration { return &t.Tunnel }),
		unset: "the shorter of `server` and the frontend's `client`; [1h in a site](sites.md#routes-of-a-site)",
		help: "The idle timeout of WebSockets and TCP connections. Chats, databases, MQTT and " +
			"IMAP need hours. `skein check` warns if a TCP frontend is left with the short " +
			"default.",
	},
}

var queueSettings = settings[Queue]{
	{
		word: "length", always: true,
		value: plainField(integers(0, 1_000_000).withDefault(1024), func(q *Queue) *int { return &q.Length }),
		help:  "How many requests may wait on each node ({range}). Further requests get 503.",
	},
	{
		word: "timeout", always: true,
		value: plainField(timeLimits(), func(q *Queue) *time.Duration { return &q.Timeout }),
		text: func(q *Queue) string {
			return shortDuration(q.Timeout) + textIf(q.TimeoutSet, " (also for a restarting server)")
		},
		unset: "the `connect` timeout",
		help:  "How long a request may wait before it gets 503.",
	},
}
