package nginx

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// Sites replace nginx's table of types where clients upload files, so that browsers run no uploaded
// page. skein's own table would run it.

// activeTypes are the extensions of the files in which a browser runs scripts, with skein's types.
var activeTypes = map[string]string{
	"html": "text/html", "htm": "text/html", "xhtml": "application/xhtml+xml", "svg": "image/svg+xml",
}

// withUsualTypes marks the `types` of a block that also includes mime.types, and so only adds to it.
// Below http, that include undoes the table of the block around it, so an empty mark stands for it.
func withUsualTypes(block directive) []directive {
	if block.name() != "http" && len(block.all("types")) == 0 {
		block.inner = append(block.inner, directive{no: block.no, file: block.file, words: []string{"types"}, inner: []directive{}})
	}
	for i, d := range block.inner {
		block.inner[i].addsTypes = d.name() == "types"
	}
	return block.inner
}

// maxOwnTypes bounds the extensions of a table that is converted. Each type costs a block.
const maxOwnTypes = 16

// setTypes adds the Content-Type to h if the `types` of a location keep pages from running. All
// files get a harmless type first, so that it stays where a later stage does not apply.
func (s *site) setTypes(l location, h *draft.Headers) {
	tables := s.nearest(l, "types")
	if _, _, files := s.serves(l); !files || len(tables) == 0 {
		return
	}
	own := map[string]string{}
	for _, table := range tables {
		for _, entry := range table.inner {
			for _, extension := range entry.words[1:] {
				own[extension] = entry.name()
			}
		}
	}
	defuses := own["html"] == "" && !tables[0].addsTypes
	for extension, usual := range activeTypes {
		defuses = defuses || own[extension] != "" && own[extension] != usual && !slices.Contains(xmlTypes, own[extension])
	}
	if !defuses {
		return
	}
	kind := "text/plain"
	if all := s.nearest(l, "default_type"); len(all) > 0 {
		kind, s.r.done[all[0].id()] = all[0].arg(1), true
	}
	for _, table := range tables {
		s.r.done[table.id()] = true
	}
	hasPages := tables[0].addsTypes
	for extension := range activeTypes {
		hasPages = hasPages || own[extension] != ""
	}
	if len(own) == 0 || !hasPages && len(own) <= maxOwnTypes && s.pathNamesFile(l) {
		h.Then = append(h.Then, typesByExtension(own)...)
	} else {
		kind = "application/octet-stream"
		s.r.note(tables[0], draft.Decide, "skein has one table of types, by which browsers would run the pages of this location; until you decide, all its files are "+kind,
			"set Content-Type in the `response_headers` of a `rule` for each harmless extension")
	}
	h.Set = append(h.Set, contentType(kind).Set...)

	// The list of a directory is a page. It lacks the ETag that an uploaded index has.
	hidesTags := slices.ContainsFunc(h.Remove, func(name string) bool { return strings.EqualFold(name, "ETag") })
	if d, lists := s.active(l, "autoindex"); lists && d.arg(1) == "on" && !hidesTags {
		isList := draft.And(draft.Matches("path", "/$"), draft.Not(draft.Present(`response_header["etag"]`)))
		h.Then = append(h.Then, draft.Stage{When: isList, Headers: contentType("text/html; charset=utf-8")})
	}
}

func contentType(kind string) draft.Headers {
	return draft.Headers{Set: []draft.Field{{Name: "Content-Type", Value: draft.Plain(kind), NotOnErrors: true}}}
}

// pathNamesFile reports whether the files of l have the extensions of the paths that clients send.
func (s *site) pathNamesFile(l location) bool {
	_, alias, _ := s.serves(l)
	renames := alias && (l.how == "=" || l.byExpression())
	return !renames && s.tryFiles(l).name() == "" && s.nearest(l, "rewrite") == nil
}

// typesByExtension returns a stage for each type of a table, which has the types by extension.
func typesByExtension(table map[string]string) (stages []draft.Stage) {
	extensions := map[string][]string{}
	for _, extension := range slices.Sorted(maps.Keys(table)) {
		extensions[table[extension]] = append(extensions[table[extension]], regexp.QuoteMeta(extension))
	}
	for _, kind := range slices.Sorted(maps.Keys(extensions)) {
		ending := `(?i)\.(` + strings.Join(extensions[kind], "|") + `)$`
		stages = append(stages, draft.Stage{When: draft.Matches("path", ending), Headers: contentType(kind)})
	}
	return stages
}

// xmlTypes run scripts as well, so a table that names one of them protects nothing.
var xmlTypes = []string{"text/html", "text/xml", "application/xml", "application/xhtml+xml"}

// textTypes has the entries of nginx's mime.types for the texts that a `return` may have.
var textTypes = map[string]string{
	".html": "text/html", ".css": "text/css", ".js": "application/javascript", ".json": "application/json",
	".xml": "text/xml", ".svg": "image/svg+xml", ".txt": "text/plain; charset=utf-8",
}
