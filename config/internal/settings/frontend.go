package settings

import (
	"time"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// Refusal is a word of a block, and whether it has an effect that the kernel cannot give.
type Refusal struct {
	Used      bool
	Word, Why string
}

const (
	WhyUnread  = "the kernel forwards packets without reading or changing their content"
	WhyNoQueue = "the kernel has no queue for connections"
	WhyNoRetry = "the kernel does not see whether a connection has failed"
)

// Bounds of the caps. A head is read into a buffer of 64 KiB, which holds more than the head alone.
const (
	minHead    = 1 << 10
	maxHead    = limits.HeadBytes
	maxHeaders = limits.Headers
	maxCap     = 100_000_000
)

// Bounds of limits.
const (
	maxClients = 10_000_000
	MaxCount   = 1_000_000
)

// FrontendSettings has every word of a frontend.
var FrontendSettings = Table[config.Frontend]{
	{Word: "vip", text: func(f *config.Frontend) string { return Join(f.VIPs) }},
	{Word: "bind", text: func(f *config.Frontend) string { return Join(f.Bind) }},
	{Word: "http", shownAs: "ports", text: describePorts},
	{Word: "https"},
	{Word: "tcp"},
	{Word: "tls"},
	{Word: "udp"},
	{
		Word: "keep_port", Modes: tcpAndUDP, modeHint: "write tcp instead of http, or delete it",
		text: func(f *config.Frontend) string { return yesOrNothing(f.KeepsPort) },
	},
	{
		Word: "forwarding", Modes: tcpAndUDP,
		modeHint: "the kernel cannot read requests: write tcp = 80 instead of http = 80, or delete it",
		text:     describeForwarding,
	},
	{Word: "backend", text: func(f *config.Frontend) string { return f.Backend }},
	{Word: "route", Modes: httpAndTCP, shownAs: "routes", text: describeRouteNames},
	{Word: "rule", Modes: httpOnly},
	{Word: "timeouts", attributes: describeFrontendTimeouts},
	{Word: "min_rate", Modes: httpOnly, text: func(f *config.Frontend) string { return MinRateSettings.inline(&f.MinRate) }},
	{Word: "allow", text: func(f *config.Frontend) string { return Join(f.Allow) }},
	{Word: "deny", text: func(f *config.Frontend) string { return Join(f.Deny) }},
	{Word: "drop", Modes: httpAndTCP, text: func(f *config.Frontend) string { return f.Drop.String() }},
	{Word: "trusted", Modes: httpOnly, text: func(f *config.Frontend) string { return Join(f.Trusted) }},
	{Word: "client_header", Modes: httpOnly, text: func(f *config.Frontend) string { return f.ClientHeader }},
	{
		Word: "strict_paths", Modes: httpOnly, Scope: InDefaults,
		Value: plainField(booleans().shownAsWritten(), func(f *config.Frontend) *bool { return &f.StrictPaths }),
		Help: "Responds with 400 to a path that climbs above the root, such as `/../a`, or " +
			"that contains `%00` or an invalid escape.",
	},
	{
		Word: "proxy_protocol", Modes: httpAndTCP, notInKernel: WhyUnread,
		text: func(f *config.Frontend) string { return Join(f.ProxyProtocol) },
	},
	{
		Word: "log", always: true,
		Value: plainField(negated(), func(f *config.Frontend) *bool { return &f.NoLog }),
		Help:  "With `false`, the frontend is left out of the [access log](logging.md#log).",
	},
	{
		Word: "traces", Modes: httpOnly,
		Value: plainField(negated(), func(f *config.Frontend) *bool { return &f.NoTraces }),
		Help:  "With `false`, the frontend is left out of [traces](logging.md#traces).",
	},
	{Word: "auth", Modes: httpOnly, text: func(f *config.Frontend) string { return f.Auth }},
	{Word: "page", Modes: httpOnly, shownAs: "pages", text: func(f *config.Frontend) string { return describePages(f.Pages) }},
	{Word: "compression", Modes: httpOnly, text: func(f *config.Frontend) string { return describeCompression(f.Compression) }},
	{Word: "compression_minimum", Modes: httpOnly},
	{Word: "compression_types", Modes: httpOnly},
	{Word: "cache", Modes: httpOnly, text: func(f *config.Frontend) string { return describeCache(f.Cache) }},
	{Word: "priority", Modes: httpAndTCP, text: func(f *config.Frontend) string { return config.Nonzero(f.Priority) }},
	{Word: "bandwidth", Modes: httpAndTCP, text: func(f *config.Frontend) string { return f.Bandwidth.String() }},
	{Word: "certificates", Modes: httpAndTCP, attributes: describeTLS},
	{Word: "tls_options", Modes: httpAndTCP},
	{Word: "client_certificates", Modes: httpAndTCP},
	{Word: "redirect", Modes: httpOnly},
	{Word: "redirect_port", Modes: httpOnly},
	{Word: "redirect_status", Modes: httpOnly},
	{
		Word: "limit", Modes: httpAndTCP, notInKernel: "the kernel does not count for each client",
		text: func(f *config.Frontend) string { return Join(f.Limits) },
	},
	{
		Word: "max_connections", Scope: InDefaults, notInKernel: WhyNoQueue,
		Value: plainField(integers(0, maxCap), func(f *config.Frontend) *int { return &f.Caps.Connections }),
		Unset: "0: the descriptor limit",
		Help: "The most open connections on each node, including idle ones (up to " +
			"100000000). At the limit, skein closes the connections that have been idle " +
			"longest. If there are none, new clients wait.",
	},
	{
		Word: "keepalive_requests", Modes: httpOnly, Scope: InDefaults,
		Value: plainField(integers(0, maxCap), func(f *config.Frontend) *int { return &f.Caps.Requests }),
		Unset: "0: unlimited",
		Help:  "The most requests on one connection (up to 100000000).",
	},
	{
		Word: "max_streams", Modes: httpOnly, Scope: InDefaults,
		Value: plainField(integers(1, limits.Streams), func(f *config.Frontend) *int { return &f.Caps.Streams }),
		Unset: "100",
		Help: "The most open requests on one HTTP/2 or HTTP/3 connection ({range}). Further " +
			"gRPC calls wait.",
	},
	{
		Word: "http2", Modes: httpOnly, always: true,
		Value: plainField(negated(), func(f *config.Frontend) *bool { return &f.NoHTTP2 }),
		Help:  "Offers [HTTP/2](http2.md) to clients.",
	},
	{
		Word: "http3", Modes: httpOnly,
		Value: plainField(booleans(), func(f *config.Frontend) *bool { return &f.HTTP3 }),
		Help:  "Offers [HTTP/3](http2.md#http3) on the `https` ports.",
	},
	{
		Word: "max_head", Modes: httpOnly, Scope: InDefaults,
		Value: plainField(sizes(minHead, maxHead).withDefault(32<<10), func(f *config.Frontend) *int { return &f.Caps.Head }),
		Help: "The maximum size of the URL and headers, from {range} (HAProxy: " +
			"`tune.bufsize`). A larger request gets 431, or 414 if its URL is too long.",
	},
	{
		Word: "max_headers", Modes: httpOnly, Scope: InDefaults,
		Value: plainField(integers(8, maxHeaders).withDefault(128), func(f *config.Frontend) *int { return &f.Caps.Headers }),
		Help: "The most header fields in a request ({range}). All cookies count as one. A " +
			"request with more gets 431.",
	},
	{
		Word: "max_body", Modes: httpOnly, Scope: InDefaults,
		Value: plainField(sizes[int64](0, maxBodyLimit), func(f *config.Frontend) *int64 { return &f.Caps.Body }),
		Unset: "0: unlimited",
		Help: "The maximum size of a request body, up to `\"1024TiB\"`. A larger request " +
			"gets 413, and reaches no server if its `Content-Length` reveals the size.",
	},
	{
		Word: "responses", Modes: []config.Mode{config.UDP}, modeHint: "delete it",
		Value: plainField(integers(0, 1000), func(f *config.Frontend) *int { return &f.Responses }),
		Unset: "0: unlimited",
		Help: "Ends a [UDP flow](config-tcp.md#udp) after this many responses for each " +
			"datagram.",
	},
	{
		Word: "request_headers", Modes: httpOnly,
		attributes: func(f *config.Frontend) []attribute { return describeEdits(f.RequestHeaders, f.ResponseHeaders) },
	},
	{Word: "response_headers", Modes: httpOnly},
	{
		Word: "server_cookies", Modes: httpOnly,
		text: func(f *config.Frontend) string { return describeServerCookies(f.ServerCookies) },
	},
}

var FrontendTimeoutSettings = Table[config.FrontendTimeouts]{
	{
		// The default is enough for a phone on a bad link, and bounds what a slow client occupies.
		Word: "headers", Modes: httpAndTCP,
		Value: plainField(timeLimits().withDefault(10*time.Second), func(t *config.FrontendTimeouts) *time.Duration { return &t.Headers }),
		Help: "How long a client may take to send its request headers, from the first byte " +
			"to the last, or a PROXY header.",
	},
	{
		// As in nginx: a stream without progress for a minute is more often dead than slow.
		Word: "client", Modes: httpAndTCP,
		Value: plainField(timeLimits().withDefault(60*time.Second), func(t *config.FrontendTimeouts) *time.Duration { return &t.Client }),
		Help: "How long a client may be inactive during a body or stream. For TCP, the " +
			"backend's `tunnel` timeout overrides it.",
	},
	{
		Word: "idle", Modes: []config.Mode{config.HTTP, config.UDP},
		Value: plainField(timeLimits().withDefault(75*time.Second), func(t *config.FrontendTimeouts) *time.Duration { return &t.Idle }),
		Help: "How long a connection may be idle between requests. Keep it above the timeout " +
			"of any load balancer in front (60 s in AWS), which could otherwise use a " +
			"connection that is closing.",
	},
	{
		// The default allows two round trips, and a lost packet or two.
		Word: "handshake", Modes: httpAndTCP,
		Value: plainField(timeLimits().withDefault(10*time.Second), func(t *config.FrontendTimeouts) *time.Duration { return &t.Handshake }),
		Help: "How long the TLS handshake may take. It also limits the wait for the first " +
			"bytes with passthrough and [protocol " +
			"detection](config-tcp.md#several-protocols-on-one-port).",
	},
}

// MinRateSettings asks by default for a tenth of what a bad phone link carries.
var MinRateSettings = Table[config.MinRate]{
	{
		Word: "request", always: true,
		Value: plainField(minimumRates().withDefault(500), func(r *config.MinRate) *int { return &r.Request }),
		Help: "The minimum rate of a request body, in bytes per second. Slower requests get " +
			"408. 0 turns the test off.",
	},
	{
		Word: "response", always: true,
		Value: plainField(minimumRates().withDefault(500), func(r *config.MinRate) *int { return &r.Response }),
		Help: "The minimum rate at which a client must acknowledge a response, in bytes per " +
			"second. Slower connections are closed. 0 turns the test off.",
	},
	{
		Word:  "grace",
		Value: plainField(durations(100*time.Millisecond, time.Hour).withDefault(5*time.Second), func(r *config.MinRate) *time.Duration { return &r.Grace }),
		Help: "The time before the first measurement, and the length of each measurement " +
			"({range}). A slow connection ends after twice this time.",
	},
}

func minimumRates() valueType[int] {
	t := integers(0, syntax.MaxRate)
	t.read = (*syntax.Source).BytesPerSecond
	return t
}
