package files

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/config"
)

func TestAPageIsUTF8UnlessItNamesAnotherCharset(t *testing.T) {
	d := &config.Files{Root: site(t)}
	var a Answer
	for page, want := range map[string]string{
		``:                                    htmlType,
		`<!doctype html><p>charset=latin1`:    htmlType,
		`<meta charset="UTF-8">`:              htmlType,
		`<meta charset="">`:                   htmlType,
		`<meta content="a charset table">`:    htmlType,
		`<script charset="latin1" src="a">`:   htmlType,
		`<!-- <p> <meta charset=latin1> -->`:  htmlType,
		`<!-- old --><META CHARSET = latin1>`: htmlWithOwnCharset,
		`<meta name="a"><meta http-equiv="Content-Type" content="text/html; charset=Shift_JIS">`: htmlWithOwnCharset,
		strings.Repeat(" ", charsetWithin) + `<meta charset="latin1">`:                           htmlType,
	} {
		if err := os.WriteFile(filepath.Join(d.Root, "page.html"), []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
		for _, remembered := range []bool{false, true} {
			if got := ask(t, &a, d, "HEAD /page.html HTTP/1.1", false); got != "200 "+want+" " {
				t.Errorf("%q, remembered %v: got %q, want %q", page, remembered, got, want)
			}
		}
	}
}
