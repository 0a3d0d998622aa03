package config

import (
	"time"

	"github.com/skeinlb/skein/internal/base/limits"
)

// serverSettings is the table of server and servers blocks.
var serverSettings = settings[Server]{
	{word: "address", text: (*Server).Where},
	{word: "size", text: describePoolSize},
	{
		word: "weight", always: true, scope: inDefaults,
		value: plainField(integers(0, 256).withDefault(1), func(s *Server) *int { return &s.Weight }),
		help:  "the share of requests; {range}. With 0, only sticky clients come. `skein server weight` overrides it",
	},
	{
		word: "backup", always: true, scope: inDefaults,
		value: plainField(booleans(), func(s *Server) *bool { return &s.Backup }),
		help: "use it only while no other server is healthy, or fewer than `minimum_healthy`. A connection that all " +
			"others refuse is [retried](config-backend.md#retries) on it at once",
	},
	{
		word: "max_connections", scope: inDefaults,
		value: plainField(integers(0, 1_000_000), func(s *Server) *int { return &s.MaxConnections }),
		unset: "0: unlimited",
		help: "open connections from all nodes together, up to 1000000. Further requests " +
			"[queue](config-backend.md#queue)",
	},
	{word: "check_address", text: describeCheckAddress},
	{word: "cookie", level: 10, fullName: "cookie of a server", text: func(s *Server) string { return s.Cookie }},
	{word: "consul", shownAs: "source", text: func(s *Server) string { return describeSource(s.Source) }},
	// The row above also shows the other kinds of sources, and the words for a url.
	{word: "kubernetes"}, {word: "file"}, {word: "url"}, {word: "interval"},
	{word: "ca"}, {word: "ca_file"}, {word: "certificate"}, {word: "token"}, {word: "token_file"},
}

func describePoolSize(s *Server) string {
	if s.Source != nil {
		return ""
	}
	return nonzero(s.Size)
}

func describeCheckAddress(s *Server) string {
	if !s.CheckAddress.IsValid() {
		return ""
	}
	return s.CheckAddress.String()
}

var checkSettings = settings[Check]{
	{
		word: "interval", scope: inDefaults,
		value: plainField(durations(minInterval, maxInterval).withDefault(2*time.Second), func(k *Check) *time.Duration { return &k.Interval }),
		help:  "the time between checks; {range}",
	},
	{
		word: "timeout", scope: inDefaults,
		value: plainField(durations(10*time.Millisecond, maxInterval), func(k *Check) *time.Duration { return &k.Timeout }),
		unset: "the interval, at most 5s",
		help:  "from 10ms. Unless it is set, connecting gets at most 1s, and so do `icmp`, `udp` and `dns`. The next probe waits for this one",
	},
	{
		word: "rise", scope: inDefaults,
		value: plainField(integers(1, maxRiseFall).withDefault(2), func(k *Check) *int { return &k.Rise }),
		help:  "consecutive successes until up; {range}",
	},
	{
		word: "fall", scope: inDefaults,
		value: plainField(integers(1, maxRiseFall).withDefault(3), func(k *Check) *int { return &k.Fall }),
		help:  "consecutive failures until down; {range}",
	},
	{
		word:  "port",
		value: plainField(portNumbers(), func(k *Check) *uint16 { return &k.Port }),
	},
	{word: "service", text: func(k *Check) string { return k.Service }},
	{word: "name", text: func(k *Check) string { return k.Name }},
	{word: "role", text: func(k *Check) string { return k.Role }},
	{word: "standby_path", text: func(k *Check) string { return k.StandbyPath }},
	{word: "user", text: func(k *Check) string { return k.User }},
	{word: "database", text: func(k *Check) string { return k.Database }},
	{word: "password", text: describePassword},
	{
		word: "grace", scope: inDefaults,
		value: plainField(durations(0, maxInterval), func(k *Check) *time.Duration { return &k.Grace }),
		help: "failed checks count only after they have lasted so long; up to 1h. Failed connections of clients " +
			"count at once. A database is down at once when it reports another role, or when another server " +
			"becomes the primary",
	},
	{
		word: "interval_down", scope: inDefaults,
		value: plainField(durations(minInterval, maxInterval), func(k *Check) *time.Duration { return &k.IntervalDown }),
		unset: "`interval`",
		help:  "the same while the server is down",
	},
	{
		word:  "proxy_header",
		value: plainField(booleans(), func(k *Check) *bool { return &k.ProxyHeader }),
	},
}

var agentSettings = settings[Agent]{
	{
		word:  "port",
		value: plainField(portNumbers(), func(a *Agent) *uint16 { return &a.Port }),
		unset: "required",
		help:  "the port of the program, in plain TCP",
	},
	{
		word:  "interval",
		value: plainField(durations(minInterval, maxInterval).withDefault(2*time.Second), func(a *Agent) *time.Duration { return &a.Interval }),
		help:  "the time between two reports; {range}",
	},
	{
		word:  "timeout",
		value: plainField(durations(10*time.Millisecond, maxInterval).withDefault(time.Second), func(a *Agent) *time.Duration { return &a.Timeout }),
		help:  "from 10ms, and at most the interval",
	},
	{word: "send", text: describeAgentText},
}

var stickyCookieSettings = settings[StickyCookie]{
	{
		word:  "secure",
		value: plainField(booleans(), func(c *StickyCookie) *bool { return &c.Secure }),
		help:  "`Secure`",
	},
	{
		word:  "http_only",
		value: plainField(booleans().withDefault(true), func(c *StickyCookie) *bool { return &c.HTTPOnly }),
		help:  "`HttpOnly`",
	},
	{word: "same_site", text: func(c *StickyCookie) string { return c.SameSite }},
	{word: "domain", text: func(c *StickyCookie) string { return c.Domain }},
	{word: "path", text: func(c *StickyCookie) string { return c.Path }},
	{
		word:  "max_age",
		value: plainField(durations(time.Second, 400*24*time.Hour), func(c *StickyCookie) *time.Duration { return &c.MaxAge }),
		unset: "the browser session",
		help:  "`Max-Age`; {range}",
	},
}

var stickyTableSettings = settings[StickyTable]{
	{
		// The default is as long as a typical session of a web application.
		word:  "ttl",
		value: plainField(durations(time.Second, 30*24*time.Hour).withDefault(30*time.Minute), func(t *StickyTable) *time.Duration { return &t.TTL }),
		help:  "How long an entry is kept after its last use ({range}).",
	},
	{
		word:  "size",
		value: plainField(integers(1, limits.StickyEntries).withDefault(100_000), func(t *StickyTable) *int { return &t.Size }),
		help:  "The maximum number of entries ({range}). A full table drops the oldest.",
	},
}
