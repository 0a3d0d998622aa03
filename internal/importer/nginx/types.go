package nginx

import (
	"slices"

	"github.com/skeinlb/skein/internal/importer/draft"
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

// onlyType returns the Content-Type for all files of a location whose `types` keep pages from
// running, or nil. That is exact for an empty table, and the closed choice for any other.
func (s *site) onlyType(l location) []draft.Field {
	tables := s.nearest(l, "types")
	if _, _, files := s.serves(l); !files || len(tables) == 0 {
		return nil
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
		return nil
	}
	kind := "text/plain"
	if all := s.nearest(l, "default_type"); len(all) > 0 {
		kind, s.r.done[all[0].id()] = all[0].arg(1), true
	}
	for _, table := range tables {
		s.r.done[table.id()] = true
	}
	if len(own) > 0 {
		kind = "application/octet-stream"
		s.r.note(tables[0], draft.Decide, "skein has one table of types, by which browsers would run the pages of this location; until you decide, all its files are "+kind,
			"set Content-Type in the `response_headers` of a `rule` for each harmless extension")
	}
	return []draft.Field{{Name: "Content-Type", Value: draft.Plain(kind), NotOnErrors: true}}
}

// xmlTypes run scripts as well, so a table that names one of them protects nothing.
var xmlTypes = []string{"text/html", "text/xml", "application/xml", "application/xhtml+xml"}
