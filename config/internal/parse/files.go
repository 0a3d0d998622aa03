package parse

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

// filesServer is the name of the one server that a backend with files has: the directory counts as one in statistics, checks and commands.
const filesServer = "files"

// Bounds of what is tried for one request: each name is a call to the kernel.
const maxTried = limits.IndexNames

// filesBackend reads a backend that answers from a directory.
func (p *Parser) filesBackend(b, f *syntax.Body, be *config.Backend) {
	be.Files = p.files(f)
	d := p.defaults.probe
	be.Check = &config.Check{Kind: config.CheckFiles, Interval: d.Interval, Timeout: min(d.Timeout, d.Interval), Rise: d.Rise, Fall: d.Fall}
	if !p.defaults.probeTimeoutSet {
		settings.SetDefaultTimeouts(be.Check)
	}
	be.Servers = []*config.Server{{Name: filesServer, Weight: 1, Root: be.Files.Root, Pos: p.Pos(f.Header)}}
	if t := b.Plain("timeouts"); t != nil {
		t.Kind = "files timeouts"
		settings.BackendTimeoutSettings.With(settings.WithFiles).Read(t, &be.Timeouts)
		for _, word := range settings.BackendTimeoutSettings.Without(settings.WithFiles).Words() {
			t.Misplaced(word, fmt.Sprintf("%q is for connections to servers, and %s has files", word, b.What), "delete it")
		}
		t.Done()
	}
	settings.BackendSettings.With(settings.WithFiles).Read(b, be)
	for _, word := range settings.BackendSettings.Without(settings.WithFiles).Words() {
		if word == "server" || word == "servers" {
			b.Misplaced(word, fmt.Sprintf("%s has both files and a server", b.What), "write two backends, and routes to both")
		} else {
			b.Misplaced(word, fmt.Sprintf("%q is for servers, and %s has files", word, b.What), "delete it")
		}
	}
}

func (p *Parser) files(b *syntax.Body) *config.Files {
	f := settings.FilesSettings.Defaults()
	f.Index = []string{"index.html"}
	b.Kind = "files"
	if e := b.Attr("root"); e != nil {
		if v, ok := p.Str(e, `"root"`); ok {
			switch f.Root = filepath.Clean(v); {
			case !filepath.IsAbs(v) || strings.ContainsFunc(v, unicode.IsControl):
				p.Errorf(e.Range(), `write the absolute path, as in "/srv/www"; it is the same on every node`, "%q is not an absolute path", v)
			case f.Root == "/":
				p.Errorf(e.Range(), `write the directory with the public files, as in "/srv/www"`, "%q would publish all files of the host", v)
			}
		}
	} else {
		p.Errorf(b.Header, `write root = "/srv/www"`, "%s has no root", b.What)
	}
	if e := b.Attr("index"); e != nil {
		var names []syntax.Text
		if list, is := syntax.Unwrap(e).(*hclsyntax.TupleConsExpr); !is || len(list.Exprs) > 0 {
			names = p.Strs(e, `"index"`)
		}
		f.Index = nil
		for _, t := range names {
			if t.Value == "" || strings.Contains(t.Value, "/") || strings.ContainsFunc(t.Value, unicode.IsControl) {
				p.Errorf(t.Range, `write a name as in "index.html"`, "%q is not the name of a file", t.Value)
			}
			f.Index = append(f.Index, t.Value)
		}
		if len(f.Index) > maxTried {
			p.Errorf(e.Range(), "", `"index" has %d names, more than %d`, len(f.Index), maxTried)
		}
	}
	if e := b.Attr("try_files"); e != nil {
		f.Try = p.tryFiles(e)
	}
	settings.FilesSettings.Read(b, f)
	if e := b.Attr("links"); e != nil {
		for _, t := range p.Strs(e, `"links"`) {
			dir := filepath.Clean(t.Value)
			if !filepath.IsAbs(dir) || dir == "/" || strings.ContainsFunc(dir, unicode.IsControl) {
				p.Errorf(t.Range, `write the directory that the links lead into, as in "/srv/app/storage/app/public"`, "%q is not an absolute path below /", t.Value)
			}
			f.Links = append(f.Links, dir)
		}
	}
	if e := b.Attr("otherwise"); e != nil {
		if v, ok := p.Str(e, `"otherwise"`); ok {
			f.Otherwise = v
			p.refer(toBackend, syntax.Text{Value: v, Range: e.Range()}, b.What)
		}
	}
	if e := b.Attr("stop_at"); e != nil {
		for _, t := range p.Strs(e, `"stop_at"`) {
			switch t.Value {
			case "files":
				f.StopAtFiles = true
			case "directories":
				f.StopAtDirectories = true
			default:
				p.Errorf(t.Range, `write "files", "directories", or a list of both`, "the search cannot stop at %q", t.Value)
			}
		}
	}
	if only := b.Plain("programs"); only != nil {
		f.Programs = &config.Programs{Front: true}
		if e := only.Attr("front_controller"); e != nil {
			f.Programs.Front, _ = p.Boolean(e, `"front_controller"`)
		}
		if e := only.Attr("indexes"); e != nil {
			if v, ok := p.Str(e, `"indexes"`); ok {
				f.Programs.Indexes, _ = p.regex(syntax.Text{Value: v, Range: e.Range()})
			}
		}
		only.Done()
	}
	b.Done()
	return f
}

// tryFiles reads the names that are tried for a path, in order.
func (p *Parser) tryFiles(e hclsyntax.Expression) []config.TryFile {
	exprs := []hclsyntax.Expression{e}
	if list, ok := syntax.Unwrap(e).(*hclsyntax.TupleConsExpr); ok {
		exprs = list.Exprs
	}
	var all []config.TryFile
	for _, x := range exprs {
		v, t, ok := p.mappedText(x, `"try_files"`)
		if !ok {
			continue
		}
		if f, good := p.tryFile(x, v, t); good {
			p.warnPlaceholders(v, t, x.Range(), groupsAreMistakes)
			all = append(all, f)
		}
	}
	if len(exprs) > maxTried || len(exprs) == 0 {
		p.Errorf(e.Range(), `for example: ["${path}", "/index.html"]`, `"try_files" has %d names; there can be 1 to %d`, len(exprs), maxTried)
	}
	return all
}

func (p *Parser) tryFile(e hclsyntax.Expression, v string, t *config.Text) (f config.TryFile, ok bool) {
	const example = `for example: ["${path}", "${path}.html", "/index.html"]`
	switch {
	case strings.HasPrefix(v, "$uri"):
		p.Errorf(e.Range(), fmt.Sprintf("write %q", "${path}"+strings.TrimSuffix(strings.TrimPrefix(v, "$uri"), "/")), "%q is not replaced by a value here", v)
		return f, false
	case strings.HasPrefix(v, "="):
		p.Errorf(e.Range(), "delete it: if none of the files exists, the response is 404", "%q is not the name of a file", v)
		return f, false
	case strings.HasPrefix(v, "@"):
		p.Errorf(e.Range(), fmt.Sprintf("delete it, and write otherwise = %q after try_files, with the name of a backend", strings.TrimPrefix(v, "@")), "%q is not the name of a file", v)
		return f, false
	case t == nil:
		f.Before = v
	case !hasOnlyPath(t):
		return config.TryFile{Text: t}, p.tryText(e.Range(), t)
	default:
		i := slices.IndexFunc(t.Parts, func(part config.TextPart) bool { return part.Value.Field != 0 })
		f.Path = true
		for k, part := range t.Parts {
			if k < i {
				f.Before += part.Literal
			} else {
				f.After += part.Literal
			}
		}
	}
	if !f.Path && !strings.HasPrefix(f.Before, "/") || f.Path && f.Before != "" && !strings.HasPrefix(f.Before, "/") || strings.ContainsFunc(v, unicode.IsControl) ||
		strings.Contains(f.Before+f.After, "..") || f.Path && strings.HasSuffix(f.Before, "/") {
		p.Errorf(e.Range(), example+": below the root, with a slash before it", "%q is not the name of a file", v)
		return f, false
	}
	return f, true
}
