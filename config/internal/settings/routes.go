package settings

import (
	"cmp"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/config"
)

// RouteSettings has the plain words of a route. A site has them too, for its routes in which the
// field is zero. The reference explains them in its text.
var RouteSettings = Table[config.Route]{
	{
		Word:  "traces",
		Value: plainField(negated(), func(r *config.Route) *bool { return &r.NoTraces }),
	},
	{
		Word: "internal", Scope: NotInSite,
		Value: plainField(booleans(), func(r *config.Route) *bool { return &r.Internal }),
	},
	{
		Word:  "max_body",
		Value: plainField(bodyLimits(), func(r *config.Route) *int64 { return &r.MaxBody }),
	},
}

var SiteSettings = Table[config.Site]{
	{
		Word: "https_redirect", always: true,
		Value: plainField(negated(), func(s *config.Site) *bool { return &s.Plain }),
		Help:  "With `false`, the site also serves plain HTTP instead of redirecting it.",
	},
	{
		Word:  "identity_headers",
		Value: plainField(choices([]string{"site", "frontend"}, "site", "frontend"), func(s *config.Site) *string { return &s.IdentityScope }),
		Unset: "`\"site\"`",
		Help:  "Decides from which requests [identity headers are removed](#site-isolation).",
	},
}

var LimitSettings = Table[config.Limit]{
	{Word: "key", text: describeLimitKey},
	{
		Word:  "connections",
		Value: plainField(integers(1, MaxCount), func(l *config.Limit) *int { return &l.Connections }),
		Unset: "none",
		Help: "The most open connections ({range}). This works only in frontends, and with " +
			"`key = client`. Trusted proxies are exempt.",
	},
	{
		Word:  "max_requests",
		Value: plainField(integers(1, MaxCount), func(l *config.Limit) *int { return &l.MaxRequests }),
		Unset: "none",
		Help: "The most open HTTP requests and WebSockets ({range}), like nginx's " +
			"`limit_conn`. Idle connections do not count.",
	},
	{Word: "rate", attributes: describeLimitRates},
	{Word: "ban", text: func(l *config.Limit) string { return after(l.Ban) }},
	{Word: "when", text: func(l *config.Limit) string { return describeWhen(l.When) }},
	{
		Word:  "dry_run",
		Value: plainField(booleans(), func(l *config.Limit) *bool { return &l.DryRun }),
		Help: "Refuses nothing, but names the limit in the log's `dry_run` field, and counts " +
			"the request in the limit's metric.",
	},
	{
		Word:  "burst",
		Value: plainField(integers(1, MaxCount), func(l *config.Limit) *int { return &l.Burst }),
		Unset: "see below",
		Help:  "How many requests a client may send at once (up to 1000000).",
	},
	{
		Word:  "status",
		Value: plainField(integers(400, 599).withDefault(429), func(l *config.Limit) *int { return &l.Status }),
		Help: "The status for refused requests ({range}), which also get `Retry-After`. TCP " +
			"connections are reset instead.",
	},
	{Word: "delay", text: func(l *config.Limit) string { return after(l.Delay) }},
	{Word: "drop", text: func(l *config.Limit) string { return l.Drop.String() }},
	{Word: "bandwidth", text: func(l *config.Limit) string { return l.Bandwidth.String() }},
	{
		Word:  "ipv6_prefix",
		Value: plainField(integers(32, 128).withDefault(64), func(l *config.Limit) *int { return &l.IPv6Prefix }),
		Help: "The length of the IPv6 prefix that counts as one client ({range}). The " +
			"default usually covers one household.",
	},
	{
		Word:  "size",
		Value: plainField(integers(100, maxClients).withDefault(100_000), func(l *config.Limit) *int { return &l.Size }),
		Help: "How many clients skein tracks, at about 40 bytes each ({range}). When the " +
			"table is full, it forgets the oldest.",
	},
}

const maxBodyLimit = 1 << 50

// bodyLimits reads 0 as AnyBody, because a route whose field is zero keeps its frontend's limit.
func bodyLimits() valueType[int64] {
	t := sizes[int64](0, maxBodyLimit)
	t.show = describeMaxBody
	t.read = func(s *syntax.Source, e hclsyntax.Expression, what string) (int64, bool) {
		n, ok := s.Size(e, what, 0, maxBodyLimit)
		return cmp.Or(n, config.AnyBody), ok
	}
	return t
}
