package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// usualCharsetTypes is nginx's default of `charset_types`.
var usualCharsetTypes = []string{"text/html", "text/xml", "text/plain", "text/vnd.wap.wml", "application/javascript", "application/rss+xml"}

// charsetRule converts a `charset utf-8` that holds for a whole server. Any other one stays a
// remark: skein declares its own text files as UTF-8, and a rule has no locations.
func (s *site) charsetRule(host draft.Cond) []draft.FileRule {
	d, listed := s.said("charset"), s.said("charset_types")
	isUTF8 := func(o directive) bool { return strings.EqualFold(o.arg(1), "utf-8") }
	varies := slices.ContainsFunc(every(s.directive, "charset"), func(o directive) bool { return !isUTF8(o) }) ||
		len(every(s.directive, "charset_types")) > len(s.all("charset_types"))
	if !isUTF8(d) {
		return nil
	}
	// The rule would replace a Content-Type that the file adds.
	addsType := slices.ContainsFunc(slices.Concat(every(s.directive, "add_header"), s.all("add_header")), func(o directive) bool {
		return strings.EqualFold(o.arg(1), "Content-Type")
	})
	if varies || addsType || slices.Contains(listed.words, "*") {
		s.r.caveat(d, draft.OwnCharset)
		return nil
	}
	types := slices.Clone(usualCharsetTypes)
	if listed.name() != "" {
		types = append([]string{"text/html"}, slices.DeleteFunc(slices.Clone(listed.words[1:]), func(t string) bool { return t == "text/html" })...)
	}
	for _, t := range types {
		if other := ownTypes[t]; other != "" && s.r.servesFiles && !slices.Contains(types, other) {
			types = append(types, other)
		}
	}
	for _, o := range append(every(s.directive, "charset"), d, listed) {
		s.r.done[o.id()] = true
	}
	const header = `response_header["content-type"]`
	value := append(draft.Value(header), draft.Plain("; charset="+d.arg(1))...)
	stage := draft.Stage{When: draft.Equal(header, types...), Headers: draft.Headers{Set: []draft.Field{{Name: "Content-Type", Value: value}}}}
	return []draft.FileRule{{Place: place(d), Name: "charset", When: host, Response: draft.Headers{Then: []draft.Stage{stage}}}}
}
