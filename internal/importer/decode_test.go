package importer

import (
	"strings"
	"testing"
)

func TestOnlyACommentMayHaveAnotherEncoding(t *testing.T) {
	const notUTF8 = "a.cfg: line 2 is not UTF-8"
	for _, c := range []struct{ file, text, err string }{
		{file: "\uFEFFa\r\nb\r\n", text: "a\nb\n"},
		{file: "# \xfc\n! \xfc\na \"#\"; # it's \xfc\n", text: "# ü\n! ü\na \"#\"; # it's ü\n"},
		{file: "name: \xfc\r-----BEGIN X\rAAAA\r", text: "name: ü\n-----BEGIN X\nAAAA\n"},
		{file: "a\nb \xfc # c\n", err: notUTF8},
		{file: "a\nreturn 200 \"no #\xfc\";\n", err: notUTF8},
		{file: "a\n#\x00 \x00", err: notUTF8},
		{file: "# a\rb\r", err: "a.cfg: line 1 has a carriage return"},
	} {
		text, err := decode("a.cfg", []byte(c.file))
		if string(text) != c.text || (err == nil) != (c.err == "") || err != nil && !strings.HasPrefix(err.Error(), c.err) {
			t.Errorf("%q: got %q, %v; want %q, %q", c.file, text, err, c.text, c.err)
		}
	}
}
