package verify

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// ofSpellings are the known differences in how addresses, ports and IDs are written.
var ofSpellings = []allowance{
	{draft.MappedAddress, func(x *pairing) { x.edit(withoutMapping) }},
	{draft.HostPort, func(x *pairing) { x.edit(withoutPort(x.line)) }},
	{draft.RequestID, func(x *pairing) { x.edit(withoutIDs) }},
}

// ofOutcomes are the known differences in what becomes of a request.
var ofOutcomes = []allowance{
	{draft.NoServer, func(x *pairing) {
		unreached := x.ours.body != "" // A route that is `undecided` has no text.
		if x.nginx && x.byProxies() && unreached && x.ours.status == "503" && slices.Contains([]string{"500", "502", "504"}, x.theirs.status) {
			x.ours.status = x.theirs.status
		}
		byTCP := !x.nginx && strings.Contains(x.line, oneRequest) && x.theirs.String() == ended
		if byTCP && unreached && x.ours.status == "503" && !x.ours.served() {
			x.ours = x.theirs
		}
	}},
	{draft.ClosedPort, alikeIf(func(x *pairing) bool {
		return x.ours.String() == refused && (x.theirs.status == "503" && !x.theirs.served() || x.theirs.String() == ended)
	})},
	{draft.UnroutedName, alikeIf(func(x *pairing) bool {
		return x.theirs.String() == ended && x.ours.String() == badTLS
	})},
	{draft.Malformed, alikeIf(func(x *pairing) bool {
		beforeSite := x.theirs.status == "400" || x.method == "TRACE" && x.theirs.status == "405"
		return beforeSite && x.byProxies() && x.ours.refuses()
	})},
	{draft.DirectorySlash, alikeIf((*pairing).redirectsDirectory)},
	{draft.HiddenFile, alikeIf(func(x *pairing) bool { // skein treats such a file as missing.
		isSource := x.theirs.isFile() && (hiddenFile().MatchString(x.line) || strings.HasSuffix(x.theirs.body, ".php"))
		isScript := strings.Contains(x.target, "/.") && strings.Contains(x.theirs.body, paramPrefix) && x.ours.status == "404"
		return x.theirs.status[0] == '2' && (isSource || isScript)
	})},
	{draft.MissingFile, alikeIf(func(x *pairing) bool {
		return x.nginx && !x.ours.served() && x.method != "GET" && x.method != "HEAD" && x.theirs.status == "404" && x.ours.status == "405"
	})},
	{draft.NoIndex, alikeIf(func(x *pairing) bool {
		return x.nginx && x.byProxies() && strings.HasSuffix(x.target, "/"+noIndex) && x.theirs.status == "403" && x.ours.status == "404"
	})},
	{draft.ErrorPage, alikeIf(func(x *pairing) bool {
		return x.nginx && x.theirs.status == x.ours.status && x.theirs.refuses() && x.theirs.body == builtIn && x.ours.isFile()
	})},
	{draft.UpgradePage, alikeIf(func(x *pairing) bool {
		isPage := x.theirs.served() && x.theirs.status[0] >= '4' && !strings.Contains(x.theirs.body, " "+x.target+" ")
		return strings.Contains(x.line, " | Upgrade: ") && isPage && x.theirs.status == x.ours.status && x.ours.body == builtIn
	})},
	{draft.IndexHeaders, alikeIf(func(x *pairing) bool {
		isMissing := func(a answer) bool { return a.status == "404" && a.body == builtIn }
		return isMissing(x.theirs) && isMissing(x.ours)
	})},
	{draft.InternalHeaders, func(x *pairing) {
		isInternal := slices.ContainsFunc(x.internal, func(path string) bool { return strings.HasPrefix(x.target, path) })
		if isInternal && x.byProxies() && x.theirs.status == "404" && x.ours.status == "404" {
			maps.DeleteFunc(x.theirs.headers, func(name, _ string) bool { return name != "Server" && x.ours.headers[name] == "" })
		}
	}},
	{draft.UncountedDenial, alikeIf(func(x *pairing) bool {
		isLimited := (x.theirs.status == "503" || x.theirs.status == "429") && !x.theirs.served()
		return isLimited && x.ours.status == "403" && !x.ours.served()
	})},
	{draft.SeveralFaults, alikeIf(func(x *pairing) bool {
		isCheck := func(a answer) bool { return a.refuses() && slices.Contains(checkStatuses, a.status) }
		return x.theirs.status != x.ours.status && isCheck(x.theirs) && isCheck(x.ours)
	})},
}

// checkStatuses are the results of the checks whose order differs between the programs.
var checkStatuses = []string{"400", "401", "403", "404", "405", "413"}

// alikeIf returns a function that removes all differences of the pairings for which known is true.
func alikeIf(known func(*pairing) bool) func(*pairing) {
	return func(x *pairing) {
		if known(x) {
			x.ours = x.theirs
		}
	}
}

// edit applies f to the parts in which the answers differ.
func (x *pairing) edit(f func(string) string) {
	for name, theirs := range x.theirs.headers {
		if ours, has := x.ours.headers[name]; has && ours != theirs {
			x.theirs.headers[name], x.ours.headers[name] = f(theirs), f(ours)
		}
	}
	if x.theirs.body != x.ours.body {
		x.theirs.body, x.ours.body = f(x.theirs.body), f(x.ours.body)
	}
}

// redirectsDirectory reports whether the original adds a final slash, and skein does what the
// manual says.
func (x *pairing) redirectsDirectory() bool {
	path, _, _ := strings.Cut(x.target, "?")
	if x.theirs.status != "301" || x.theirs.served() {
		return false
	}
	directory := regexp.MustCompile(regexp.QuoteMeta(path) + `/(\?\S*)?$`)
	addsSlash := func(a answer) bool { return a.status == "301" && directory.MatchString(a.headers["Location"]) }
	return addsSlash(x.theirs) && (x.ours.status == "405" || addsSlash(x.ours) || x.ours.refuses() && x.closed[path+"/"])
}

var (
	requestID = draft.Pattern(`\b[0-9a-fA-F][0-9a-fA-F-]{31,35}\b`)
	port      = draft.Pattern(`([a-z]):[0-9]+\b`)

	// ownPort matches the host and the port of a probe, also an address or a name in capitals.
	ownPort = draft.Pattern(`^\S+ \w+://([^/]+)(:[0-9]+)/`)

	hiddenFile = draft.Pattern(`^\S+ \S+://[^/]+\S*(\.php|/\.)`)
)

// mappedIPv4 is what the originals write before the address of an IPv4 client on an IPv6 socket.
const mappedIPv4 = "::ffff:"

func withoutMapping(text string) string { return strings.ReplaceAll(text, mappedIPv4, "") }

func withoutIDs(text string) string { return requestID().ReplaceAllString(text, "") }

// withoutPort returns a function that removes the port of a probe from the names in a text.
func withoutPort(line string) func(string) string {
	own, m := ":80", ownPort().FindStringSubmatch(line)
	if m != nil {
		own = m[2]
	} else if strings.Contains(line, " https://") {
		own = ":443"
	}
	return func(text string) string {
		if m != nil {
			text = strings.ReplaceAll(text, m[1]+m[2], m[1])
		}
		return port().ReplaceAllStringFunc(text, func(s string) string { return strings.TrimSuffix(s, own) })
	}
}

// normalize returns an answer without the spellings that differ between two requests to one program.
func normalize(p Probe, answer string) string {
	return withoutPort(p.Line)(withoutIDs(withoutMapping(answer)))
}
