package discovery

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnInvalidLineInAFileOfBansCostsOnlyThatLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "bans")
		write(t, path, "scraper\n192.0.2.1\nB\xfcro\n192.0.2.2\n")
		f := following(t, t.TempDir()).setList(`deny = "l"`, "file = %q", path)
		f.awaitList("192.0.2.1/32 192.0.2.2/32", "line 1")
		write(t, path, "192.0.2.1x\n192.0.2.3\n")
		f.awaitList("192.0.2.1/32 192.0.2.2/32 192.0.2.3/32", "line 1")
		write(t, path, "192.0.2.3\n")
		f.awaitList("192.0.2.3/32", "")
	})
}

func TestAFileOfAllowedAddressesLosesThemOrSaysSo(t *testing.T) {
	const one, two = "192.0.2.1/32", "192.0.2.1/32 192.0.2.2/32"
	for _, c := range []struct{ front, before, text, want, hint string }{
		{`allow = "l"`, one, "", "", ""},
		{`allow = "l"`, one, "# 192.0.2.1 has left", "", ""},
		{`allow = "l"`, two, "[]", "", ""},
		{`allow = "l"`, two, "", two, "write the line []"},
		{`allow = "l"`, two, "192.0.2.1\ntypo", two, "correct that line"},
		{`allow = "l"`, two, `{"error": 1}`, two, "one address or network"},
		{`allow = "l"`, two, "192.0.2.0/24\ntypo", two, ""},
		{`trusted = "l"`, one, "", one, ""},
		{`trusted = "l"`, one, "[]", one, ""},
		{"allow = \"l\"\ntrusted = \"l\"", one, "", one, "trusted proxies"},
	} {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "allowed")
			write(t, path, strings.ReplaceAll(c.before, " ", "\n"))
			f := following(t, t.TempDir()).setList(c.front, "file = %q", path)
			write(t, path, c.text)
			time.Sleep(removalWait - time.Second)
			early := f.Lists().Failing()
			if c.text != "[]" && (f.networks() != c.before || early[0].NotRemoved() != nil) {
				t.Errorf("%+v: a file that may be half written has an effect", c)
			}
			hint := ""
			for _, l := range f.Lists().RereadAllowed(f.ctx) {
				hint = l.NotRemoved().Hint
			}
			if got := f.networks(); got != c.want || !strings.Contains(hint, c.hint) || (hint == "") != (c.hint == "") {
				t.Errorf("%+v: got %q with the hint %q", c, got, hint)
			}
			if c.want == "" {
				write(t, path, "# still none")
				time.Sleep(2 * removalWait)
				f.awaitList("", "")
			}
		})
	}
}
