package verify

import (
	"bytes"
	"compress/gzip"
	"io"
	"maps"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/standin"
)

// This file compares the compression and the charset of each common type. It uses large bodies,
// because the programs have different minimum sizes, which the import's report names.

const (
	// largeName begins the names of the files and responses that are padded with zeros to
	// largeSize.
	largeName = "large."
	largeSize = 16 << 10
)

func typeQuestions() (all []*question) {
	for _, ending := range slices.Sorted(maps.Keys(standin.Types)) {
		all = append(all, &question{method: "GET", below: largeName + ending, fields: " | Accept-Encoding: gzip"})
	}
	return all
}

// largeType returns the type of a path that names a large body, and otherwise "".
func largeType(name string) string {
	if ending, is := strings.CutPrefix(path.Base(name), largeName); is {
		return standin.Types[ending]
	}
	return ""
}

// padFile lengthens a file that has to be large. The zeros take no room on the disk.
func padFile(name string) {
	if largeType(name) != "" {
		_ = os.Truncate(name, largeSize) // After a failure, both programs find the same.
	}
}

// plainBody returns a body without its compression and padding. It removes the Content-Encoding of
// a small body, which is subject to the minimum sizes.
func plainBody(h http.Header, body []byte) []byte {
	if h.Get("Content-Encoding") == "gzip" {
		if r, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
			body, _ = io.ReadAll(r) // A damaged body shows as a difference.
		}
		if len(body) < largeSize {
			h.Del("Content-Encoding")
		}
	}
	return bytes.TrimRight(body, "\x00")
}

func compressionRules(x *pairing) {
	if x.theirs.headers["Vary"] != x.ours.headers["Vary"] {
		for _, a := range []answer{x.theirs, x.ours} {
			a.removeElements("Vary", func(name string) bool { return strings.EqualFold(name, "Accept-Encoding") })
		}
	}
	if !x.theirs.has("Content-Encoding") {
		return
	}
	kind, _ := x.theirs.contentType()
	incompressible := kind == "image/png" && !x.ours.has("Content-Encoding")
	if x.bothHave("Etag") && (incompressible || x.ours.has("Content-Encoding")) {
		x.ignore("Etag")
	}
	if incompressible {
		x.ignore("Content-Encoding")
	}
}
