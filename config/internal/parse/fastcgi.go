package parse

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

const maxParams = limits.FastCGIParams

// fastCGI reads the fastcgi block of a backend. It returns nil when there is none.
func (p *Parser) fastCGI(parent *syntax.Body) *config.FastCGI {
	b := parent.Plain("fastcgi")
	if b == nil {
		return nil
	}
	f := settings.FastCGISettings.Defaults()
	settings.FastCGISettings.Read(b, f)
	if !f.NoScripts {
		f.Index = "index.php"
	}
	if e := b.Attr("root"); e != nil {
		if v, ok := p.Str(e, `"root"`); ok {
			f.Root = filepath.Clean(v)
			if !filepath.IsAbs(v) || strings.ContainsFunc(v, unicode.IsControl) || f.Root == "/" {
				p.Errorf(e.Range(), `write the absolute path of the directory with the programs, as in "/srv/app/public"`, "%q is not an absolute path", v)
			}
		}
	} else if !f.NoScripts {
		p.Errorf(b.Header, `write root = "/srv/app/public", the directory with the programs on the servers`, "%s has no root", b.What)
	}
	if e := b.Attr("index"); e != nil {
		if v, ok := p.Str(e, `"index"`); ok {
			if f.Index = v; strings.Contains(v, "/") || len(path.Ext(v)) < 2 || strings.ContainsFunc(v, unicode.IsControl) {
				p.Errorf(e.Range(), `write a name with an ending, as in "index.php"`, "%q is not the name of a program", v)
			}
		}
	}
	f.Front = "/" + f.Index
	if e := b.Attr("front_controller"); e != nil {
		if v, ok := p.Str(e, `"front_controller"`); ok {
			switch f.Front = v; {
			case v == "none":
				f.Front = ""
			case !strings.HasPrefix(v, "/") || path.Clean(v) != v || v == "/" || strings.ContainsFunc(v, unicode.IsControl):
				p.Errorf(e.Range(), `write a path below root, as in "/index.php", or "none"`, "%q is not the path of a program", v)
			}
		}
	}
	if f.NoScripts {
		f.Front = ""
		for _, word := range []string{"path_info", "fallback", "resolve_root", "front_controller"} {
			if b.Has(word) {
				p.Errorf(b.NameRange(word), "delete it", "%q has no effect with scripts = false", word)
			}
		}
	}
	if e := b.Attr("params"); e != nil {
		seen := map[string]bool{}
		p.EachOf(e, `"params"`, func(key syntax.Text, value hclsyntax.Expression, what string) {
			v, t, ok := p.paramValue(value, what)
			if !ok {
				return
			}
			name := key.Value
			switch {
			case name == "" || strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_") != "":
				p.Errorf(key.Range, `write it as in APP_ENV = "production"`, "%q cannot be the name of a parameter", name)
			case strings.ContainsRune(strings.Join(literals(v, t), ""), 0):
				p.Errorf(value.Range(), "", "the value of %s contains a zero byte", name)
			case seen[name]:
				p.Errorf(key.Range, "delete one of them", "%s is listed twice", name)
			}
			seen[name] = true
			if t != nil {
				f.GivenText = append(f.GivenText, config.ParamText{Name: name, Text: t})
			} else {
				f.Given = append(f.Given, config.Param{Name: name, Value: v})
			}
		})
		if n := len(f.Given) + len(f.GivenText); n > maxParams {
			p.Errorf(e.Range(), "", `"params" has %d parameters, more than %d`, n, maxParams)
		}
	}
	b.Done()
	for _, w := range []string{"http2", "proxy_protocol"} {
		parent.Misplaced(w, fmt.Sprintf("%q is for HTTP, and %s uses FastCGI", w, parent.What), "delete it")
	}
	parent.Misplaced("buffer_requests", fmt.Sprintf("%s uses FastCGI, for which requests are always buffered", parent.What), "delete it")
	return f
}
