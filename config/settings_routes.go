package config

import (
	"cmp"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// routeSettings has the plain words of a route. A site has them too, for its routes in which the
// field is zero. The reference explains them in its text.
var routeSettings = settings[Route]{
	{
		word:  "traces",
		value: plainField(negated(), func(r *Route) *bool { return &r.NoTraces }),
	},
	{
		word: "internal", scope: notInSite,
		value: plainField(booleans(), func(r *Route) *bool { return &r.Internal }),
	},
	{
		word:  "max_body",
		value: plainField(bodyLimits(), func(r *Route) *int64 { return &r.MaxBody }),
	},
}

var siteSettings = settings[Site]{
	{
		word: "https_redirect", always: true,
		value: plainField(negated(), func(s *Site) *bool { return &s.Plain }),
		help:  "With `false`, the site also serves plain HTTP instead of redirecting it.",
	},
	{
		word:  "identity_headers",
		value: plainField(choices([]string{"site", "frontend"}, "site", "frontend"), func(s *Site) *string { return &s.IdentityScope }),
		unset: "`\"site\"`",
		help:  "Decides from which requests [identity headers are removed](#site-isolation).",
	},
}

var limitSettings = settings[Limit]{
	{word: "key", text: describeLimitKey},
	{
		word:  "connections",
		value: plainField(integers(1, maxCount), func(l *Limit) *int { return &l.Connections }),
		unset: "none",
		help:  "open connections; {range}. Only for frontends, with `key = client`. Trusted proxies are exempt",
	},
	{
		word:  "max_requests",
		value: plainField(integers(1, maxCount), func(l *Limit) *int { return &l.MaxRequests }),
		unset: "none",
		help:  "open HTTP requests and WebSockets; {range} (nginx: `limit_conn`). Idle connections do not count",
	},
	{word: "rate", attributes: describeLimitRates},
	{word: "ban", text: func(l *Limit) string { return after(l.Ban) }},
	{word: "when", text: func(l *Limit) string { return describeWhen(l.When) }},
	{
		word: "dry_run", level: variablesLevel,
		value: plainField(booleans(), func(l *Limit) *bool { return &l.DryRun }),
		help:  "refuses nothing, but names the limit in the log's `dry_run`, and counts in its metric",
	},
	{
		word:  "burst",
		value: plainField(integers(1, maxCount), func(l *Limit) *int { return &l.Burst }),
		unset: "the whole count. For `/m` and `/h` without a ban, the rate of 10 s, and at least 1",
		help:  "requests at once, up to 1000000",
	},
	{
		word:  "status",
		value: plainField(integers(400, 599).withDefault(429), func(l *Limit) *int { return &l.Status }),
		help:  "the status for refused requests, with `Retry-After`; {range}. TCP connections are reset",
	},
	{word: "delay", text: func(l *Limit) string { return after(l.Delay) }},
	{word: "drop", text: func(l *Limit) string { return l.Drop.String() }},
	{word: "bandwidth", text: func(l *Limit) string { return l.Bandwidth.String() }},
	{
		word:  "ipv6_prefix",
		value: plainField(integers(32, 128).withDefault(64), func(l *Limit) *int { return &l.IPv6Prefix }),
		help:  "the prefix that counts as one client, usually a household; {range}",
	},
	{
		word:  "size",
		value: plainField(integers(100, maxClients).withDefault(100_000), func(l *Limit) *int { return &l.Size }),
		help:  "tracked clients, about 40 bytes each; {range}. The oldest are evicted",
	},
}

const maxBodyLimit = 1 << 50

// bodyLimits reads 0 as AnyBody, because a route whose field is zero keeps its frontend's limit.
func bodyLimits() valueType[int64] {
	t := sizes[int64](0, maxBodyLimit)
	t.show = describeMaxBody
	t.read = func(s *source, e hclsyntax.Expression, what string) (int64, bool) {
		n, ok := s.size(e, what, 0, maxBodyLimit)
		return cmp.Or(n, AnyBody), ok
	}
	return t
}
