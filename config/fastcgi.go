package config

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/base/limits"
)

// FastCGI is how the servers of a backend are asked that speak it: which of their programs answers a path, and what it is told.
type FastCGI struct {
	Root  string // an absolute path on the servers' host
	Index string // the program of a directory; its ending is that of all programs
	Front string // a path below Root: the program that answers for what has none; "": nobody
	Given []Param

	GivenText []ParamText // These parameters have values of the request.

	NoScripts   bool // The server gets every path as SCRIPT_NAME. Root and Index may be empty, and Front is.
	ResolveRoot bool // The servers get Root with its links resolved, for each request.
	NoPathInfo  bool // A program runs only if the path ends with its name.
	NoFallback  bool // Front answers only for a backend with Files and Programs.
}

// Param is something that a program is told.
type Param struct{ Name, Value string }

// Ending is what the names of programs end in: ".php".
func (f *FastCGI) Ending() string { return path.Ext(f.Index) }

const maxParams = limits.FastCGIParams

// fastCGI reads the fastcgi block of a backend. It returns nil when there is none.
func (p *parser) fastCGI(parent *body) *FastCGI {
	b := parent.plain("fastcgi")
	if b == nil {
		return nil
	}
	f := fastCGISettings.defaults()
	fastCGISettings.read(b, f)
	if !f.NoScripts {
		f.Index = "index.php"
	}
	if e := b.attr("root"); e != nil {
		if v, ok := p.str(e, `"root"`); ok {
			f.Root = filepath.Clean(v)
			if !filepath.IsAbs(v) || strings.ContainsFunc(v, unicode.IsControl) || f.Root == "/" {
				p.errorf(e.Range(), `write the absolute path of the directory with the programs, as in "/srv/app/public"`, "%q is not an absolute path", v)
			}
		}
	} else if !f.NoScripts {
		p.errorf(b.header, `write root = "/srv/app/public", the directory with the programs on the servers`, "%s has no root", b.what)
	}
	if e := b.attr("index"); e != nil {
		if v, ok := p.str(e, `"index"`); ok {
			if f.Index = v; strings.Contains(v, "/") || len(path.Ext(v)) < 2 || strings.ContainsFunc(v, unicode.IsControl) {
				p.errorf(e.Range(), `write a name with an ending, as in "index.php"`, "%q is not the name of a program", v)
			}
		}
	}
	f.Front = "/" + f.Index
	if e := b.attr("front_controller"); e != nil {
		if v, ok := p.str(e, `"front_controller"`); ok {
			switch f.Front = v; {
			case v == "none":
				f.Front = ""
			case !strings.HasPrefix(v, "/") || path.Clean(v) != v || v == "/" || strings.ContainsFunc(v, unicode.IsControl):
				p.errorf(e.Range(), `write a path below root, as in "/index.php", or "none"`, "%q is not the path of a program", v)
			}
		}
	}
	if f.NoScripts {
		f.Front = ""
		for _, word := range []string{"path_info", "fallback", "resolve_root", "front_controller"} {
			if b.has(word) {
				p.errorf(b.nameRange(word), "delete it", "%q has no effect with scripts = false", word)
			}
		}
	}
	if e := b.attr("params"); e != nil {
		seen := map[string]bool{}
		p.eachOf(e, `"params"`, func(key text, value hclsyntax.Expression, what string) {
			v, t, ok := p.paramValue(value, what)
			if !ok {
				return
			}
			name := key.string
			switch {
			case name == "" || strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_") != "":
				p.errorf(key.rng, `write it as in APP_ENV = "production"`, "%q cannot be the name of a parameter", name)
			case strings.ContainsRune(strings.Join(literals(v, t), ""), 0):
				p.errorf(value.Range(), "", "the value of %s contains a zero byte", name)
			case seen[name]:
				p.errorf(key.rng, "delete one of them", "%s is there twice", name)
			}
			seen[name] = true
			if t != nil {
				f.GivenText = append(f.GivenText, ParamText{name, t})
			} else {
				f.Given = append(f.Given, Param{name, v})
			}
		})
		if n := len(f.Given) + len(f.GivenText); n > maxParams {
			p.errorf(e.Range(), "", `"params" has %d parameters, more than %d`, n, maxParams)
		}
	}
	b.done()
	for _, w := range []string{"http2", "proxy_protocol"} {
		parent.misplaced(w, fmt.Sprintf("%q is for HTTP, and %s uses FastCGI", w, parent.what), "delete it")
	}
	parent.misplaced("buffer_requests", fmt.Sprintf("%s uses FastCGI, for which requests are always buffered", parent.what), "delete it")
	return f
}

func describeFastCGI(f *FastCGI) string {
	if f == nil {
		return ""
	}
	s := f.Root + " index=" + f.Index
	if f.Front != "" {
		s += " front_controller=" + f.Front
	}
	s += spaced(fastCGISettings.inline(f))
	if len(f.Given) > 0 {
		s += " params"
		for i, g := range f.Given {
			s += map[bool]string{true: "=", false: ","}[i == 0] + g.Name + ":" + brief(g.Value)
		}
	}
	for _, g := range f.GivenText {
		s += " " + g.Name + ":" + brief(g.Text.String())
	}
	return s
}
