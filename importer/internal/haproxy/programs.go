package haproxy

import (
	"path"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// programs reads the `fcgi-app` that a backend uses; nil: it speaks HTTP.
func (t *site) programs() *draft.Block {
	if t.app.no == 0 {
		return nil
	}
	app := t.r.apps[t.app.word(1)]
	if app == nil {
		t.r.note(t.app, draft.Decide, "there is no `fcgi-app "+t.app.word(1)+"`", "give the file that has it too")
		return nil
	}
	b := &draft.Block{Kind: "fastcgi", Above: app.above}
	var params []string
	index := ""
	for _, l := range app.lines {
		switch l.words[0] {
		case "docroot":
			b.Set("root", draft.Quote(path.Clean(l.word(1))), l.above...)
		case "index":
			index = l.word(1)
		case "path-info":
			t.r.note(l, draft.Changed, "the name of a script ends with the extension of `index`, whatever this expression is", "")
		case "log-stderr", "option", "no", "pass-header":
			t.r.note(l, draft.Dropped, whyItself, "")
		case "set-param":
			name, value := l.word(1), l.word(2)
			if len(l.words) > 3 || strings.Contains(value, "%") {
				t.r.note(l, draft.Decide, "programs get only fixed parameters, and the request's headers as HTTP_...", "set a header with the value in `request_headers` of the route")
				continue
			}
			params = append(params, draft.Key(name)+" = "+draft.Quote(value))
		default:
			t.r.note(l, draft.Decide, "skein has no such option", "")
		}
	}
	if index != "" && index != "index.php" {
		b.Set("index", draft.Quote(index))
	}
	b.Set("front_controller", `"none"`)
	if len(params) > 0 {
		b.Set("params", "{ "+strings.Join(params, ", ")+" }")
	}
	return b
}

// socket is the path of a unix socket, as an address names it.
func socket(address string) (at string, is bool) {
	for _, prefix := range []string{"unix@", "unix:"} {
		if rest, found := strings.CutPrefix(address, prefix); found {
			return "unix:" + rest, strings.HasPrefix(rest, "/")
		}
	}
	if name, found := strings.CutPrefix(address, "abnsz@"); found { // abns@ fills the name up with zeros, which nobody else does
		return "unix:@" + name, true
	}
	return "unix:" + address, strings.HasPrefix(address, "/")
}
