// Package limits has the bounds that a configuration or a command can exceed. The part that has a
// bound and the validation that protects it use the same constant, and docs/reference/limits.md is
// written from Table. test/limits runs each row at its limit, and one above it.
package limits

// Successors bounds the order of successors of a VIP, so that the largest setup fits a packet to the
// guard. The leader chooses them, so no configuration can exceed it.
const Successors = 8

// The rows of Table describe these.
const (
	Nodes              = 33
	HeartbeatAddresses = 2
	TiebreakAddresses  = 4

	VIPs          = 256
	Addresses     = 1024
	VRRPAddresses = 255
	VRRPKeys      = 4
	IPRoutes      = 256

	BGPPeers       = 256
	BGPCommunities = 32

	FileBytes   = 4 << 20
	StoredBytes = 6 << 20
	NameBytes   = 63

	Nesting      = 64
	Operators    = 512
	RegexpGrowth = 250_000
	MapVariants  = 200_000
	MapBytes     = 32 << 20

	Listeners         = 4096
	HashServers       = 65535
	PoolServers       = 1000
	DiscoveredServers = 50_000
	SocketPathBytes   = 107
	StickyEntries     = 10_000_000
	CheckSendBytes    = 1024
	PrefixBytes       = 64
	CheckSteps        = 32
	Sentinels         = 15
	HeadBytes         = 60 << 10
	Headers           = 1000
	Streams           = 1000
	Comparisons       = 256
	RegexpBytes       = 1024
	PatternBytes      = 16 << 10
	SplitBackends     = 16
	SplitWeight       = 1_000_000
	BodyBytes         = 64 << 10
	Pages             = 32
	TemplateValues    = 16
	ServerCookies     = 32
	KeyParts          = 4
	MapKeyBytes       = 1024
	UserlistUsers     = 10_000
	CopiedHeaders     = 32
	FastCGIParams     = 100
	IndexNames        = 8
	IgnoredParameters = 64
	LogHeaders        = 8
	LogValues         = 128
	Logs              = 16
	LogFields         = 8
	ForwardedLists    = 8
	ForwardedSticky   = 250_000

	Certificates        = 4096
	OrderedCertificates = Certificates
	OrderedNames        = 100
	ChainBytes          = 64 << 10
	Secrets             = 1000
	SecretsBytes        = 32 << 20
	ListEntries         = 10_000
	MapEntries          = 10_000
	Users               = 1000
	UserTokens          = 100

	SecretBytes  = 2 << 20
	RequestBytes = 9 << 20
	BackupBytes  = 64 << 20

	Hooks             = 32
	CommandWords      = 64
	WordBytes         = 4096
	WatchedInterfaces = 16
	Notifications     = 8
	NotifyBodyBytes   = 16 << 10
)

// RevisionMessageBytes is where the message of a revision is cut. A longer one is not refused.
const RevisionMessageBytes = 4 << 10

// Limit is the largest number of something.
type Limit struct {
	Part string // the section of the manual
	What string
	Max  int
}

// Table returns all limits, in the order of the manual.
func Table() []Limit {
	const (
		cluster       = "Cluster"
		addresses     = "Virtual addresses"
		configuration = "Configuration"
		traffic       = "Traffic"
		store         = "What a cluster stores"
		api           = "Admin API"
		host          = "node.hcl"
	)
	return []Limit{
		{cluster, "nodes of a cluster", Nodes},
		{cluster, "additional heartbeat addresses per node", HeartbeatAddresses},
		{cluster, "tie-break addresses", TiebreakAddresses},
		{addresses, "vips", VIPs},
		{addresses, "addresses of all vips together", Addresses},
		{addresses, "addresses of a vip with vrrp", VRRPAddresses},
		{addresses, "keys of auth_hmac", VRRPKeys},
		{addresses, "ip_route blocks of a vip", IPRoutes},
		{addresses, "peers of the bgp block", BGPPeers},
		{addresses, "communities of a BGP peer", BGPCommunities},
		{configuration, "bytes of a configuration file", FileBytes},
		{configuration, "bytes of a configuration when stored", StoredBytes},
		{configuration, "bytes of a block's name", NameBytes},
		{configuration, "nested brackets and quotes", Nesting},
		{configuration, "operators `!` and `-` in one expression", Operators},
		{configuration, "size that repetitions such as `{64}` add to all regular expressions, in instructions", RegexpGrowth},
		{configuration, "distinct texts that all uses of string maps produce", MapVariants},
		{configuration, "bytes of those texts", MapBytes},
		{traffic, "listeners (addresses times ports)", Listeners},
		{traffic, "servers of a backend that balances by a hash", HashServers},
		{traffic, "servers of one servers block", PoolServers},
		{traffic, "bytes of the path of a unix socket", SocketPathBytes},
		{traffic, "entries of a sticky table", StickyEntries},
		{traffic, "bytes that a health check sends", CheckSendBytes},
		{traffic, "steps of a health check", CheckSteps},
		{traffic, "Sentinels of a health check", Sentinels},
		{traffic, "bytes of the prefix of a route", PrefixBytes},
		{traffic, "bytes of max_head", HeadBytes},
		{traffic, "headers of max_headers", Headers},
		{traffic, "streams of max_streams", Streams},
		{traffic, "comparisons in a condition", Comparisons},
		{traffic, "bytes of a regular expression in `matches` or `patterns`", PatternBytes},
		{traffic, "bytes of any other regular expression", RegexpBytes},
		{traffic, "backends of a split", SplitBackends},
		{traffic, "bytes of the body of respond or of a page", BodyBytes},
		{traffic, "page blocks of a frontend or route", Pages},
		{traffic, "values in one template", TemplateValues},
		{traffic, "server_cookies blocks of a frontend or route", ServerCookies},
		{traffic, "parts of the key of a limit", KeyParts},
		{traffic, "bytes of a key of a map", MapKeyBytes},
		{traffic, "users of a userlist", UserlistUsers},
		{traffic, "copy_headers of a forward_auth", CopiedHeaders},
		{traffic, "params of a fastcgi block", FastCGIParams},
		{traffic, "names in index or try_files", IndexNames},
		{traffic, "names in ignore_query", IgnoredParameters},
		{traffic, "headers in the access log", LogHeaders},
		{traffic, "fields in the access log", LogFields},
		{traffic, "values in the format of a log", LogValues},
		{traffic, "log blocks at the top level, or per site", Logs},
		{traffic, "allow and deny lists per frontend with kernel forwarding", ForwardedLists},
		{traffic, "entries of a sticky table in the kernel", ForwardedSticky},
		{store, "imported certificates", Certificates},
		{store, "certificates ordered by ACME", OrderedCertificates},
		{store, "names in a certificate ordered by ACME", OrderedNames},
		{store, "bytes of a certificate chain", ChainBytes},
		{store, "secrets", Secrets},
		{store, "bytes of all secrets, if one has more than 64 KiB", SecretsBytes},
		{store, "entries per list that were set by commands", ListEntries},
		{store, "entries per map that were set by commands", MapEntries},
		{store, "users of the API", Users},
		{store, "tokens of a user", UserTokens},
		{api, "bytes of a secret", SecretBytes},
		{api, "bytes of a request", RequestBytes},
		{api, "bytes of a backup to restore", BackupBytes},
		{host, "hooks per node, and checks per node", Hooks},
		{host, "arguments per command", CommandWords},
		{host, "bytes of a command's argument", WordBytes},
		{host, "interfaces in watch", WatchedInterfaces},
		{host, "notify blocks of a node", Notifications},
		{host, "bytes of the body of a notify block", NotifyBodyBytes},
	}
}
