package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// harmless is the one list of keywords that are dropped: without them, clients and servers get the
// same. Each key has the place of its keywords, and then their whole names.
var harmless = byKeyword(map[string]string{
	"global daemon user group uid gid chroot pidfile master-worker ulimit-n debug quiet insecure-fork-wanted zero-warning " +
		"set-dumpable expose-experimental-directives expose-deprecated-directives strict-limits fd-hard-limit setcap mworker-max-reloads": "this is set in the unit file of the service",
	"global nbproc nbthread cpu-map thread-groups thread-group cpu-policy cpu-set numa-cpu-mapping": whyThreads,
	"global ssl-default-bind-ciphers ssl-default-bind-ciphersuites ssl-default-bind-options ssl-default-bind-curves ssl-default-server-ciphers " +
		"ssl-default-server-ciphersuites ssl-default-server-curves ssl-dh-param-file tune.ssl.default-dh-param": whyTLS,
	"global limited-quic busy-polling noepoll nopoll nokqueue noevports nosplice nogetaddrinfo noreuseport no-memory-trimming ssl-mode-async " +
		"maxpipes maxzlibmem maxcompcpuusage maxcomprate tune.maxaccept tune.maxpollevents tune.maxrewrite tune.pipesize tune.idletimer " +
		"tune.rcvbuf.client tune.rcvbuf.server tune.sndbuf.client tune.sndbuf.server tune.recv_enough tune.runqueue-depth tune.chksize " +
		"tune.buffers.limit tune.buffers.reserve tune.comp.maxlevel tune.zlib.memlevel tune.zlib.windowsize tune.pattern.cache-size " +
		"tune.idle-pool.shared tune.pool-high-fd-ratio tune.pool-low-fd-ratio tune.listener.multi-queue tune.sched.low-latency tune.fd.edge-triggered " +
		"tune.ssl.cachesize tune.ssl.lifetime tune.ssl.maxrecord tune.ssl.force-private-cache tune.ssl.ssl-ctx-cache-size " +
		"tune.h2.header-table-size tune.h2.initial-window-size tune.h2.max-frame-size": whyTuned,
	"global lua-prepend-path tune.lua.maxmem tune.lua.bool-sample-conversion httpclient.resolvers.prefer": "it has no effect without a script",
	"global spread-checks max-spread-checks":            "skein spreads its checks itself",
	"global node description":                           "a node has the name in its node.hcl",
	"global server-state-file server-state-base":        whyStored,
	"global close-spread-time":                          "`skein node drain` and a stop have their own time limit",
	"global external-check":                             "node.hcl names the programs that may check servers",
	"global localpeer":                                  whyShared,
	"section peers":                                     whyShared,
	"stats timeout maxconn bind-process":                "a socket serves 32 clients at once, each until it has been idle for 2 minutes",
	"stats refresh hide-version show-version show-node": "the page always names its node, has no version, and refreshes every 10 s",

	"proxy description guid enabled declare": "it has no effect on traffic",
	"proxy server-state-file-name":           whyStored,
	"proxy bind-process":                     whyThreads,
	"proxy max-keep-alive-queue backlog":     whyTuned,
	"proxy redispatch redisp":                "if a server cannot be reached, the request goes to another one",
	"proxy hash-type hash-preserve-affinity": "the hash is consistent",
	"proxy dynamic-cookie-key":               whyOwnCookie,
	"proxy fullconn":                         "it has no effect without `minconn`",

	"option http-keep-alive http-pretend-keepalive idle-close-on-response": whyKeep,
	"option tcpka clitcpka srvtcpka tcp-smart-accept tcp-smart-connect splice-auto splice-request splice-response contstats " +
		"http-no-delay http-use-htx http-ignore-probes": whyItself,

	"bind ciphers ciphersuites curves ecdhe": whyTLS,

	"server guid": "a server is known by its name",
	"server init-addr resolvers resolve-opts": "each node resolves the name, and follows its changes",
	"server init-state":                       "the first check decides whether a server is up",
	"server max-reuse pool-low-conn pool-max-conn pool-purge-delay check-reuse-pool no-check-reuse-pool check-pool-conn-name":                    whyKeep,
	"server ciphers ciphersuites curves sigalgs client-sigalgs npn allow-0rtt no-sslv3 no-tlsv10 no-tlsv11 no-tls-tickets tls-tickets ssl-reuse": whyTLS,
	"server tfo no-tfo":                 whyTuned,
	"server stick strict-maxconn shard": whyItself,
})

// These reasons apply to keywords of several places.
const (
	whyThreads   = "skein always runs one event loop for each processor"
	whyTuned     = "skein needs no settings for speed and memory"
	whyTLS       = "skein uses TLS 1.2 and 1.3 with forward secrecy and authenticated ciphers; `tls_options { profile = \"old\" }` permits older clients"
	whyItself    = "skein always does this"
	whyKeep      = "skein keeps or closes connections as each side requests"
	whyStored    = "the cluster stores the states of servers"
	whyShared    = "nodes always share sticky tables"
	whyOwnCookie = "skein makes its own cookie value for a server that has none"
)

func byKeyword(lists map[string]string) map[string]string {
	all := map[string]string{}
	for list, why := range lists {
		words := strings.Fields(list)
		for _, word := range words[1:] {
			all[words[0]+" "+word] = why
		}
	}
	return all
}

// unconverted notes a keyword that has no counterpart. at is its place, as in harmless.
func (r *reader) unconverted(l line, at, word, value string) {
	for _, e := range exceptions {
		if e.keyword == at+" "+word && e.line().MatchString(strings.Join(l.words, " ")) {
			r.note(l, e.kind, e.why, e.way)
			return
		}
	}
	why := harmless[at+" "+word]
	if d := differences[at+" "+word]; slices.Contains(d.same, value) {
		why = whyItself
	}
	switch {
	case why != "" && at == "server":
		r.note(l, draft.Dropped, "`"+word+"`: "+why, "")
	case why != "":
		r.note(l, draft.Dropped, why, "")
	case r.differs(l, at, word, value):
	case at == "server":
		r.note(l, draft.Changed, "skein has no `"+word+"` of a server", "")
	case at == "global" || at == "section": // They act on traffic through the rules of a proxy.
		r.note(l, draft.Changed, "skein has no `"+word+"`", "")
	default:
		r.note(l, draft.Decide, "skein has no such option", "")
	}
}

// noteUnknownOptions reports the words of l that are neither one of the flags, nor one of the
// options with its value.
func (r *reader) noteUnknownOptions(l line, words []string, flags, options string) {
	for i := 0; i < len(words); i++ {
		switch word := strings.ToLower(words[i]); {
		case slices.Contains(strings.Fields(options), word):
			i++
		case !slices.Contains(strings.Fields(flags), word):
			r.note(l, draft.Changed, "`"+words[i]+"` was not used", "")
		}
	}
}
