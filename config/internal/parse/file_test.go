package parse_test

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/skeinlb/skein/config"
)

const small = "# one frontend\nfrontend \"f\" {\n  bind = \"127.0.0.1\"\n  http = 80\n  route \"r\" {\n    respond {\n      status = 200\n      body   = <<EOT\nOK\nfine\nEOT\n    }\n  }\n}\n"

// A file means the same in whatever encoding and with whatever line ends an editor has saved it, and a cluster that stores its text reads the
// same again.
func TestFileMeansTheSameHoweverItIsSaved(t *testing.T) {
	wide := func(s string, order binary.AppendByteOrder) string {
		var b []byte
		for _, u := range utf16.Encode([]rune("\uFEFF" + s)) {
			b = order.AppendUint16(b, u)
		}
		return string(b)
	}
	texts := []string{small}
	for _, path := range glob(t, "testdata/good/*.hcl", 5) {
		texts = append(texts, readCase(t, path))
	}
	for _, text := range texts {
		want := mustParse(t, text)
		_, warnings := config.ParseFile("edge.hcl", []byte(text))
		canonical, _ := config.Format("edge.hcl", []byte(text))
		for how, src := range map[string]string{
			"with a byte-order mark":  "\uFEFF" + text,
			"by Windows":              strings.ReplaceAll(text, "\n", "\r\n"),
			"by Windows, with a mark": "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n"),
			"with blanks at the end":  blanksBehind(text),
			"as UTF-16":               wide(strings.ReplaceAll(text, "\n", "\r\n"), binary.LittleEndian),
			"as UTF-16, big-endian":   wide(text, binary.BigEndian),
		} {
			got, diags := config.ParseFile("edge.hcl", []byte(src))
			if got == nil || len(diags) != len(warnings) {
				t.Errorf("%s: %v", how, diags)
				continue
			}
			if changes := config.Diff(want, got); len(changes) > 0 || len(got.Frontends) != len(want.Frontends) {
				t.Errorf("%s: %v", how, changes)
			}
			if changes := config.Diff(got, mustParse(t, string(got.Text))); len(changes) > 0 {
				t.Errorf("%s, then stored: %v", how, changes)
			}
			if form, _ := config.Format("edge.hcl", []byte(src)); string(form) != string(canonical) {
				t.Errorf("%s, then formatted: %q", how, form)
			}
		}
	}
}

// blanksBehind leaves blanks behind each line that does not stand in a text of its own, as people do who paste, and behind what opens and closes one.
func blanksBehind(text string) string {
	var b strings.Builder
	end := ""
	for line := range strings.Lines(text) {
		line, _ = strings.CutSuffix(line, "\n")
		within := end != "" && strings.TrimSpace(line) != end
		if _, word, ok := strings.Cut(line, "<<"); ok && end == "" {
			end = strings.TrimPrefix(word, "-")
		} else if !within {
			end = ""
		}
		b.WriteString(line)
		if !within {
			b.WriteString(" \t")
		}
		b.WriteString("\n")
	}
	return b.String()
}

// After a bare carriage return, an editor shows a new line, but a comment would go on.
func TestABareCarriageReturnIsAnErrorWithItsLine(t *testing.T) {
	const cause = ": error: there is a carriage return without a line feed (save the file with LF or CRLF line ends)"
	for src, place := range map[string]string{
		strings.ReplaceAll(small, "\n", "\r"):     "edge.hcl:1:15",
		strings.ReplaceAll(small, "\n", "\r\r\n"): "edge.hcl:1:15",
		small + "# one\rfrontend\n":               "edge.hcl:15:6",
	} {
		if got, diags := config.ParseFile("edge.hcl", []byte(src)); got != nil || len(diags) != 1 || diags[0].String() != place+cause {
			t.Errorf("%q: got %v, want an error at %s", src, diags, place)
		}
	}
	if got, diags := config.Parse("edge.hcl", []byte(small+"# one\rfrontend\n")); got == nil {
		t.Errorf("a stored text does not open: %v", diags)
	}
}

// A host compares its file with the stored text, which an earlier release may have converted.
func TestLatin1InACommentGivesTheTextOfTheCleanFile(t *testing.T) {
	got, diags := config.ParseFile("edge.hcl", []byte("# B\xfcro\n"+small+"/* \xe4 */ // \xdf\n"))
	if want := "# B\u00fcro\n" + small + "/* \u00e4 */ // \u00df\n"; got == nil || len(diags) > 0 || string(got.Text) != want {
		t.Errorf("got %v, want the text %q", diags, want)
	}
}

// What has been stored by a cluster is not read anew.
func TestStoredTextKeepsItsMeaning(t *testing.T) {
	src := strings.ReplaceAll(small, "\n", "\r\n")
	if body := mustParse(t, src).Frontends[0].Routes[0].Respond.Body; body != "OK\r\nfine\r\n" {
		t.Errorf("the body is %q", body)
	}
	if c, _ := config.ParseFile("edge.hcl", []byte("vip \"a\" { address = \"192.0.2.1/24\" }\r\n")); !strings.HasSuffix(string(c.Text), "\r\n") {
		t.Errorf("the text is not what was brought: %q", c.Text)
	}
}

// Blanks of other widths are blanks. What stands within a word or a value is named, at its place.
func TestCharactersThatNobodySees(t *testing.T) {
	want := mustParse(t, small)
	for _, src := range []string{
		strings.Replace(small, "http =", "http\u00a0=", 1),
		strings.Replace(small, "  http", "\u00a0\u00a0http", 1),
		strings.Replace(small, "http = 80", "\u200bhttp\u202f=\u30008\u200b", 1) + "#",
		strings.Replace(small, "frontend", "\uFEFFfrontend", 1),
		strings.Replace(small, "one frontend", "one\u00a0frontend\u200b", 1),
	} {
		src = strings.Replace(src, "=\u30008\u200b", "=\u300080\u200b", 1)
		got, diags := config.ParseFile("edge.hcl", []byte(src))
		if got == nil || len(diags) > 0 || len(config.Diff(want, got)) > 0 {
			t.Errorf("%q: %v", src, diags)
		}
		if string(got.Text) != src {
			t.Errorf("the text is %q", got.Text)
		}
	}
	for src, found := range map[string]string{
		strings.Replace(small, "http", "ht\u200btp", 1):                                            "edge.hcl:4:5: error: there is a zero-width space (U+200B) here",
		strings.Replace(small, "  http", "\u00a0 \u200bht\u00adtp", 1):                             "edge.hcl:4:6: error: there is a soft hyphen (U+00AD) here",
		strings.Replace(small, "80\n", "80\u2028", 1):                                              "edge.hcl:4:12: error: there is a line separator (U+2028) here",
		strings.Replace(small, "\"f\"", "\"f\u200b\"", 1):                                          "edge.hcl:2:10: error: \"f\\u200b\" cannot be the name of a frontend (there is a zero-width space (U+200B) at column 12",
		strings.Replace(small, "  http = 80", "\u00a0\u00a0http = 80\n  backend = \"b\u00a0\"", 1): "edge.hcl:5:13: error: frontend \"f\" uses backend \"b\\u00a0\", which does not exist (there is a no-break space (U+00A0) at column 15",
	} {
		_, diags := config.ParseFile("edge.hcl", []byte(src))
		if len(diags) == 0 || !strings.HasPrefix(diags[0].String(), found) {
			t.Errorf("%q: %v, want %s", src, diags, found)
		}
	}
	// In what is compared with requests it is pointed out.
	for _, line := range []string{`header = { x-a = "1\u200b" }`, `path = "/a\u200b"`, `when = cookie["a"] == "\u200b"`} {
		line = strings.ReplaceAll(line, `\u200b`, "\u200b")
		src := strings.Replace(small, "    respond", "    "+line+"\n    respond", 1)
		if _, diags := config.ParseFile("edge.hcl", []byte(src)); len(diags) != 1 || diags[0].Severity != config.Warning || !strings.Contains(diags[0].Summary, "U+200B") {
			t.Errorf("%s: %v", line, diags)
		}
	}
}
