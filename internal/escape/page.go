package escape

import (
	"strings"

	xhtml "golang.org/x/net/html"
)

var inCSS = Place{mode: cssEscape, keeps: allBut(0x80, 0xff, ""), doubt: &doubtMarkup}

// inScript returns the place of a value in JSON or JavaScript. In a script, the characters that
// make code are escaped too, in case a regular expression hides a quote from inString.
func inScript(s Syntax, before string) Place {
	special := "\"\\'<>&`"
	if s == script {
		special += "$(){}[]=;/"
	}
	p := Place{mode: unicode, keeps: allBut(' ', '~', special)}
	if !inString(s, before) {
		p.bare, p.doubt = true, &doubtCode
	}
	return p
}

// inString reports whether code ends within a string.
func inString(s Syntax, code string) bool {
	quote := byte(0)
	for i := 0; i < len(code); i++ {
		switch c := code[i]; {
		case quote != 0 && c == '\\':
			i++
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
		case c == '"', s == script && (c == '\'' || c == '`'):
			quote = c
		case s == script && strings.HasPrefix(code[i:], "//"):
			i += strings.IndexByte(code[i:]+"\n", '\n')
		case s == script && strings.HasPrefix(code[i:], "/*"):
			i += strings.Index(code[i+2:]+"*/", "*/") + len("/*/")
		}
	}
	return quote != 0
}

// probe stands for the value while the page is read, and closer ends any tag that it stands in.
const (
	probe  = "skeinvalue"
	closer = ` "'> "'>`
)

// inHTML returns the place of a value in a page, as a browser's tokenizer finds it.
func inHTML(before, after string, k Kind) Place {
	z := xhtml.NewTokenizer(strings.NewReader(strings.ReplaceAll(before, probe, "x") + probe + closer))
	for element := ""; z.Next() != xhtml.ErrorToken; {
		raw, _, found := strings.Cut(string(z.Raw()), probe)
		t := z.Token()
		switch {
		case !found:
			if element = ""; t.Type == xhtml.StartTagToken {
				element = t.Data
			}
		case t.Type == xhtml.TextToken && element == "script":
			return inScript(script, raw)
		case t.Type == xhtml.TextToken && element == "style":
			return inCSS
		case t.Type == xhtml.TextToken, t.Type == xhtml.CommentToken:
			return Place{markup: true}
		default:
			for _, a := range t.Attr {
				if value, _, ok := strings.Cut(a.Val, probe); ok {
					p := inAttribute(a.Key, value, after[:strings.IndexAny(after+">", `"' >`)], k)
					p.markup, p.unquoted = true, !inQuotes(raw)
					return p
				}
			}
			return Place{mode: percent, doubt: &doubtMarkup}
		}
	}
	return Place{mode: percent, doubt: &doubtMarkup}
}

// inQuotes reports whether the beginning of a tag ends between the quotes of an attribute.
func inQuotes(tag string) bool {
	quote := byte(0)
	for i := range len(tag) {
		switch c := tag[i]; {
		case c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\'') && strings.HasSuffix(strings.TrimSpace(tag[:i]), "="):
			quote = c
		}
	}
	return quote != 0
}

func inAttribute(name, before, after string, k Kind) (p Place) {
	switch name {
	case "href", "src", "action", "formaction", "poster", "data", "cite", "xlink:href":
		if code, ok := strings.CutPrefix(strings.ToLower(before), "javascript:"); ok {
			p = inScript(script, code)
			p.keeps['%'>>6] &^= 1 << ('%' & 63) // Browsers decode the URL before they run it.
			return p
		}
		p = inURL(URL, before, after, k)
	case "content":
		if strings.Contains(strings.ToLower(before), "url=") {
			p = inRefresh(before, after, k)
		}
	case "style":
		return inCSS
	case "srcdoc":
		return Place{mode: percent, doubt: &doubtMarkup}
	default:
		if strings.HasPrefix(name, "on") {
			return inScript(script, before)
		}
	}
	p.webScheme = p.opensPath && !p.afterHost
	return p
}
