package verify

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// field matches a header or parameter in what a server has received.
var field = draft.Pattern(` ([A-Z][\w-]*)=(\S*)`)

// forwarding matches the headers that only trusted proxies may send.
var forwarding = draft.Pattern(`^(X-Real-Ip|Forwarded|X-Forwarded-(For|Proto|Host|Port))$`)

// Align removes from two answers to a probe the headers and parameters that differ only as
// docs/reference/importing.md lists it for every import.
func Align(line, theirs, ours string) (_, _ string) {
	q, err := parse(line)
	if err != nil || !fromServer(theirs) || !fromServer(ours) {
		return theirs, ours
	}
	a, b := fieldsOf(theirs), fieldsOf(ours)
	without := func(text string) string {
		name := field().FindStringSubmatch(text)[1]
		_, sent := a[name]
		isParam := strings.HasPrefix(name, paramPrefix)
		if isParam && (!sent || a[name] == b[name]) || a[name] != b[name] && q.excuses(name, a[name], b[name]) {
			return ""
		}
		return text
	}
	return field().ReplaceAllStringFunc(theirs, without), field().ReplaceAllStringFunc(ours, without)
}

func fieldsOf(answer string) map[string]string {
	all := map[string]string{}
	for _, m := range field().FindAllStringSubmatch(answer, -1) {
		all[m[1]] = m[2]
	}
	return all
}

// excuses reports whether two values of a header differ in a way that every import has.
func (q request) excuses(name, theirs, ours string) bool {
	switch path, query, _ := strings.Cut(q.target, "?"); name {
	case paramPrefix + "SCRIPT_NAME":
		return theirs == path // A fixed SCRIPT_FILENAME runs, and skein names that script.
	case paramPrefix + "QUERY_STRING":
		return theirs == "" && ours == query // nginx drops it for `try_files $uri /index.php`.
	case paramPrefix + "REMOTE_USER":
		return ours == "" // nginx also passes on a name that it has not verified.
	}
	elements := func(value string) []string {
		return strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(", +", r) })
	}
	a, b := elements(theirs), elements(ours)
	if !forwarding().MatchString(name) {
		return len(a) > 1 && slices.Equal(slices.Compact(a), b) // The import writes a repeated value once.
	}
	for _, f := range q.fields { // Only a trusted proxy's own values arrive.
		if header, value, _ := strings.Cut(f, ":"); strings.EqualFold(header, name) {
			claimed := func(v string) bool { return slices.Contains(elements(value), v) }
			a, b = slices.DeleteFunc(a, claimed), slices.DeleteFunc(b, claimed)
		}
	}
	usual := map[string]string{"X-Forwarded-For": q.source().String(), "X-Forwarded-Proto": q.url.Scheme}[name]
	return slices.Equal(a, b) || slices.Equal(slices.Compact(a), b) || len(a) == 0 && slices.Equal(b, []string{usual})
}
