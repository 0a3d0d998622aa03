package verify

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// field matches a header or parameter in what a server has received.
var field = draft.Pattern(` ([A-Z][\w-]*)=(\S*)`)

// forwarding matches the headers that only trusted proxies may send.
var forwarding = draft.Pattern(`^(X-Real-Ip|Forwarded|X-Forwarded-(For|Proto|Host|Port))$`)

const forwardedFor = "X-Forwarded-For"

// ofRequests are the known differences in the headers and parameters that servers get.
var ofRequests = []allowance{
	{draft.Framing, ignoreFields(func(_ *pairing, f receivedField) bool { return f.name == "Content-Length" })},
	{draft.FastCGIParameters, ignoreFields((*pairing).isOwnParameter)},
	{draft.ScriptPath, ignoreFields(func(_ *pairing, f receivedField) bool {
		return f.name == paramPrefix+"SCRIPT_NAME" || f.name == paramPrefix+"PATH_INFO"
	})},
	{draft.RealIP, ignoreFields(func(x *pairing, f receivedField) bool {
		isClaimed := func(v string) bool {
			return v != "" && strings.Contains(strings.Join(x.fields, "\n")+"\n", ": "+v+"\n")
		}
		source := x.source().String()
		return f.theirs == source && isClaimed(f.ours) || f.ours == source && isClaimed(f.theirs)
	})},
	{draft.RepeatedValue, ignoreFields(func(_ *pairing, f receivedField) bool {
		theirs := elements(f.theirs)
		return len(theirs) > 1 && slices.Equal(slices.Compact(theirs), elements(f.ours))
	})},
	{draft.ForwardingHeaders, ignoreFields(func(x *pairing, f receivedField) bool { return f.theirs == "" && x.isUsual(f.name, elements(f.ours)) })},
	{draft.ClientsForwarding, ignoreFields(func(x *pairing, f receivedField) bool { return f.name != forwardedFor && x.lacksOnlyClaims(f) })},
	{draft.ClientsChain, ignoreFields(func(x *pairing, f receivedField) bool { return f.name == forwardedFor && x.lacksOnlyClaims(f) })},
}

// receivedField is a header or parameter in which the requests to the servers differ.
type receivedField struct {
	name, theirs, ours string
	sent               bool // The original has sent it.
}

// ignoreFields returns a function that removes the fields for which known is true.
func ignoreFields(known func(*pairing, receivedField) bool) func(*pairing) {
	return func(x *pairing) {
		if !x.theirs.served() || !x.ours.served() || x.theirs.body == x.ours.body {
			return
		}
		a, b := fieldsOf(x.theirs.body), fieldsOf(x.ours.body)
		without := func(text string) string {
			name, _, _ := strings.Cut(text[1:], "=")
			theirs, sent := a[name]
			ours, has := b[name]
			if (theirs != ours || sent != has) && known(x, receivedField{name, theirs, ours, sent}) {
				return ""
			}
			return text
		}
		x.theirs.body, x.ours.body = field().ReplaceAllStringFunc(x.theirs.body, without), field().ReplaceAllStringFunc(x.ours.body, without)
	}
}

func fieldsOf(body string) map[string]string {
	all := map[string]string{}
	for _, m := range field().FindAllStringSubmatch(body, -1) {
		all[m[1]] = m[2]
	}
	return all
}

func elements(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(", +", r) })
}

// isOwnParameter reports whether skein derives a FastCGI parameter as the manual says.
func (x *pairing) isOwnParameter(f receivedField) bool {
	name, isParam := strings.CutPrefix(f.name, paramPrefix)
	if !isParam {
		return false
	}
	if !f.sent || f.theirs == f.ours {
		return true
	}
	switch path, query, _ := strings.Cut(x.target, "?"); name {
	case "SCRIPT_NAME":
		return f.theirs == path // A fixed SCRIPT_FILENAME runs, and skein names that script.
	case "QUERY_STRING":
		return f.theirs == "" && f.ours == query // nginx drops it for `try_files $uri /index.php`.
	case "REMOTE_USER", "HTTP_UPGRADE":
		return f.ours == "" // nginx also passes on a name that it has not verified.
	case "CONTENT_LENGTH":
		return f.theirs+f.ours == "0" // Both say that there is no body.
	case "DOCUMENT_URI", "PATH_TRANSLATED", "SERVER_SOFTWARE":
		return true
	}
	return false
}

// isUsual reports whether the values are what skein sends in that header without a setting.
func (x *pairing) isUsual(name string, values []string) bool {
	usual := map[string]string{forwardedFor: x.source().String(), "X-Forwarded-Proto": x.url.Scheme}[name]
	return usual != "" && slices.Equal(values, []string{usual})
}

// lacksOnlyClaims reports whether a forwarding header differs only in what the client has sent.
func (x *pairing) lacksOnlyClaims(f receivedField) bool {
	if !forwarding().MatchString(f.name) {
		return false
	}
	a, b := elements(f.theirs), elements(f.ours)
	for _, line := range x.fields {
		if header, value, _ := strings.Cut(line, ":"); strings.EqualFold(header, f.name) {
			claimed := func(v string) bool { return slices.Contains(elements(value), v) }
			a, b = slices.DeleteFunc(a, claimed), slices.DeleteFunc(b, claimed)
		}
	}
	return slices.Equal(a, b) || slices.Equal(slices.Compact(a), b) || len(a) == 0 && x.isUsual(f.name, b)
}
