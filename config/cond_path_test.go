package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestAPathThatNormalizationChangesGetsAWarning(t *testing.T) {
	for cond, warns := range map[string]bool{
		`starts_with(path, "//")`: true, `path == "/a/../"`: true, `starts_with(path, "/.")`: false,
		`starts_with(raw_path, "//")`: false, `uri == "/a?to=http://b"`: false,
	} {
		c, found := Parse("edge.hcl", []byte("frontend \"f\" {\nbind = \"127.0.0.1\"\nhttp = 80\nroute \"r\" {\nwhen = "+cond+"\nrespond { status = 403 }\n}\n}\n"))
		if c == nil || slices.ContainsFunc(found, func(d Diagnostic) bool { return strings.Contains(d.Summary, "normalized") }) != warns {
			t.Errorf("%s: %v", cond, found)
		}
	}
}

func TestAMapInAConditionIsNoUnknownFunction(t *testing.T) {
	for _, cond := range []string{`map("bots")`, `map("bots") == "1"`} {
		if _, found := Parse("edge.hcl", []byte("frontend \"f\" {\nhttp = 80\nroute \"r\" {\nwhen = "+cond+"\n}\n}\n")); !strings.Contains(fmt.Sprint(found), "cannot use a map") {
			t.Errorf("%s: %v", cond, found)
		}
	}
}
