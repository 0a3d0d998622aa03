package settings

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// The bounds of checks: more often than ten times a second measures the check, not the server.
const (
	minInterval = 100 * time.Millisecond
	MaxInterval = time.Hour
	maxRiseFall = 100
)

// SetDefaultTimeouts gives a response the interval, as HAProxy does, so that a slow site stays up.
// Only a connection tells a slow program from a dead host, so checks without one get no more time.
func SetDefaultTimeouts(k *config.Check) {
	const forConnection, forResponse = time.Second, 5 * time.Second
	k.Timeout = min(forConnection, k.Interval)
	connects := !slices.Contains([]config.CheckKind{config.CheckICMP, config.CheckUDP, config.CheckDNS, config.CheckFiles}, k.Kind)
	if connects && k.Interval > forConnection {
		k.ConnectTimeout, k.Timeout = forConnection, min(forResponse, k.Interval)
	}
}

// ServerSettings is the table of server and servers blocks.
var ServerSettings = Table[config.Server]{
	{Word: "address", text: (*config.Server).Where},
	{Word: "size", text: describePoolSize},
	{
		Word: "weight", always: true, Scope: InDefaults,
		Value: plainField(integers(0, 256).withDefault(1), func(s *config.Server) *int { return &s.Weight }),
		Help: "The server's share of the requests ({range}). At 0, it gets only its sticky " +
			"clients. `skein server weight` overrides this.",
	},
	{
		Word: "backup", always: true, Scope: InDefaults,
		Value: plainField(booleans(), func(s *config.Server) *bool { return &s.Backup }),
		Help: "Uses the server only while no other is healthy, or fewer than " +
			"`minimum_healthy`. See [backup servers](../guides/backup-servers.md).",
	},
	{
		Word: "max_connections", Scope: InDefaults,
		Value: plainField(integers(0, 1_000_000), func(s *config.Server) *int { return &s.MaxConnections }),
		Unset: "unlimited",
		Help: "The most connections from all nodes together (up to 1000000). Further " +
			"requests [queue](config-backend.md#queue). A network split can exceed it, and " +
			"sessions from before an upgrade do not count.",
	},
	{Word: "check_address", text: describeCheckAddress},
	{Word: "cookie", text: func(s *config.Server) string { return s.Cookie }},
	{Word: "consul", shownAs: "source", text: func(s *config.Server) string { return describeSource(s.Source) }},
	// The row above also shows the other kinds of sources, and the words for a url.
	{Word: "kubernetes"}, {Word: "file"}, {Word: "url"}, {Word: "interval"},
	{Word: "ca"}, {Word: "ca_file"}, {Word: "certificate"}, {Word: "token"}, {Word: "token_file"},
}

func describePoolSize(s *config.Server) string {
	if s.Source != nil {
		return ""
	}
	return config.Nonzero(s.Size)
}

func describeCheckAddress(s *config.Server) string {
	if !s.CheckAddress.IsValid() {
		return ""
	}
	return s.CheckAddress.String()
}

var CheckSettings = Table[config.Check]{
	{
		Word: "interval", Scope: InDefaults,
		Value: plainField(durations(minInterval, MaxInterval).withDefault(2*time.Second), func(k *config.Check) *time.Duration { return &k.Interval }),
		Help: "The time between checks ({range}). Unless there are many servers, checks run at " +
			"most every 200 ms.",
	},
	{
		Word: "timeout", Scope: InDefaults,
		Value: plainField(durations(10*time.Millisecond, MaxInterval), func(k *config.Check) *time.Duration { return &k.Timeout }),
		Unset: "`interval`, at most 5s",
		Help: "How long a check may take (from 10ms). If unset, connecting and the checks " +
			"`icmp`, `udp` and `dns` get at most 1s. Raise it for distant servers: HTTPS needs " +
			"up to four round trips.",
	},
	{
		Word: "rise", Scope: InDefaults,
		Value: plainField(integers(1, maxRiseFall).withDefault(2), func(k *config.Check) *int { return &k.Rise }),
		Help:  "Successes in a row that mark the server up ({range}).",
	},
	{
		Word: "fall", Scope: InDefaults,
		Value: plainField(integers(1, maxRiseFall).withDefault(3), func(k *config.Check) *int { return &k.Fall }),
		Help:  "Failures in a row that mark it down ({range}).",
	},
	{
		Word:  "port",
		Value: plainField(portNumbers(), func(k *config.Check) *uint16 { return &k.Port }),
	},
	{Word: "service", text: func(k *config.Check) string { return k.Service }},
	{Word: "name", text: func(k *config.Check) string { return k.Name }},
	{Word: "role", text: func(k *config.Check) string { return k.Role }},
	{Word: "standby_path", text: func(k *config.Check) string { return k.StandbyPath }},
	{Word: "user", text: func(k *config.Check) string { return k.User }},
	{Word: "database", text: func(k *config.Check) string { return k.Database }},
	{Word: "password", text: describePassword},
	{
		Word: "grace", Scope: InDefaults,
		Value: plainField(durations(0, MaxInterval), func(k *config.Check) *time.Duration { return &k.Grace }),
		Help: "Ignores failed checks until they have lasted this long (up to 1h). It does " +
			"not delay a database's change of role, or failed client connections.",
	},
	{
		Word: "interval_down", Scope: InDefaults,
		Value: plainField(durations(minInterval, MaxInterval), func(k *config.Check) *time.Duration { return &k.IntervalDown }),
		Unset: "`interval`",
		Help:  "The time between checks while the server is down.",
	},
	{
		Word:  "proxy_header",
		Value: plainField(booleans(), func(k *config.Check) *bool { return &k.ProxyHeader }),
	},
}

var AgentSettings = Table[config.Agent]{
	{
		Word:  "port",
		Value: plainField(portNumbers(), func(a *config.Agent) *uint16 { return &a.Port }),
		Unset: "required",
		Help:  "The program's TCP port, without TLS.",
	},
	{
		Word:  "interval",
		Value: plainField(durations(minInterval, MaxInterval).withDefault(2*time.Second), func(a *config.Agent) *time.Duration { return &a.Interval }),
		Help:  "The time between reports ({range}).",
	},
	{
		Word:  "timeout",
		Value: plainField(durations(10*time.Millisecond, MaxInterval).withDefault(time.Second), func(a *config.Agent) *time.Duration { return &a.Timeout }),
		Help:  "From 10ms to `interval`.",
	},
	{Word: "send", text: describeAgentText},
}

var StickyCookieSettings = Table[config.StickyCookie]{
	{
		Word:  "secure",
		Value: plainField(booleans(), func(c *config.StickyCookie) *bool { return &c.Secure }),
		Help:  "Sets the attribute `Secure`.",
	},
	{
		Word:  "http_only",
		Value: plainField(booleans().withDefault(true), func(c *config.StickyCookie) *bool { return &c.HTTPOnly }),
		Help:  "Sets the attribute `HttpOnly`.",
	},
	{Word: "same_site", text: func(c *config.StickyCookie) string { return c.SameSite }},
	{Word: "domain", text: func(c *config.StickyCookie) string { return c.Domain }},
	{Word: "path", text: func(c *config.StickyCookie) string { return c.Path }},
	{
		Word:  "max_age",
		Value: plainField(durations(time.Second, 400*24*time.Hour), func(c *config.StickyCookie) *time.Duration { return &c.MaxAge }),
		Unset: "the browser session",
		Help:  "Sets the attribute `Max-Age` ({range}).",
	},
}

var StickyTableSettings = Table[config.StickyTable]{
	{
		// The default is as long as a typical session of a web application.
		Word:  "ttl",
		Value: plainField(durations(time.Second, 30*24*time.Hour).withDefault(30*time.Minute), func(t *config.StickyTable) *time.Duration { return &t.TTL }),
		Help: "How long an entry is kept ({range}). Set it to twice the longest idle time " +
			"that you expect. To save disk writes, skein refreshes an entry only after half " +
			"its lifetime.",
	},
	{
		Word:  "size",
		Value: plainField(integers(1, limits.StickyEntries).withDefault(100_000), func(t *config.StickyTable) *int { return &t.Size }),
		Help:  "The maximum number of entries ({range}). A full table drops the oldest.",
	},
}
