package parse_test

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

// What is no configuration, or has the marks of another program in it, is one mistake that says so.
func TestTextsOfOtherPrograms(t *testing.T) {
	for src, want := range map[string]string{
		"{\\rtf1\\ansi\nfrontend \"shop\" \\{\n\\}}":                   "edge.hcl:1:1: error: this is rich text (RTF) (save it as plain text)",
		"\n<!DOCTYPE html>\n<html><body>Sign in</body></html>\n":       "edge.hcl:1:1: error: this is a web page, not a configuration (save the file itself, not the page that shows it)",
		"<<<<<<< HEAD\n" + small + "=======\n" + small + ">>>>>>> b\n": "edge.hcl:1:1: error: this is an unresolved merge conflict (keep one of the two texts, and delete the marks)",
		small + "```\n": "edge.hcl:15:1: error: this line is not part of a configuration (delete the line: it belongs to the page from which the text was copied)",
	} {
		if _, diags := config.ParseFile("edge.hcl", []byte(src)); len(diags) != 1 || diags[0].String() != want {
			t.Errorf("%q: %v, want %s", src, diags, want)
		}
	}
	src := strings.Replace(small, "fine", "<<<<<<< is fine here\n```", 1)
	if c, diags := config.ParseFile("edge.hcl", []byte(src)); c == nil || len(diags) > 0 {
		t.Errorf("%q: %v", src, diags)
	}
}
