package escape

import (
	"regexp"
	"strings"
)

// neverInURL are the printable characters that are escaped at every place of a URL.
const neverInURL = `"<>\`

// openHost matches a URL that ends within its host. Browsers need no slashes after "https:".
var openHost = regexp.MustCompile(`(?i)^(?:(?:https?|wss?):/*|[a-z][a-z0-9+.-]*://|//)([^/?#]*)$`)

// rootPath matches a URL that ends with the first slash of its path.
var rootPath = regexp.MustCompile(`(?i)^(?:[a-z][a-z0-9+.-]*://[^/?#]+)?/$`)

func inURL(s Syntax, before, after string, k Kind) Place {
	if strings.ContainsAny(before, "?#&") {
		return inQuery(before, k)
	}
	if m := openHost.FindStringSubmatch(before); m != nil && s == URL {
		return inHost(m[1], after, k)
	}
	p := Place{mode: percent, inURL: true, escapes: true, slashNext: strings.HasPrefix(after, "/")}
	whole := (before == "" || rootPath.MatchString(before)) && (after == "" || after[0] == '?' || after[0] == '#')
	switch {
	case k == Path, k == URI, k == pathPiece, k == queryPiece:
		p.keeps = allBut('!', '~', neverInURL+"#")
	case k == Query:
		p.keeps = allBut('!', '~', neverInURL+"#?")
	case before == "" && s == URL && strings.HasPrefix(after, "://"):
		return Place{mode: percent} // It is the scheme.
	case before == "" && s == URL:
		p.keeps, p.opensPath, p.doubt = allBut('!', '~', neverInURL+"%"), true, &doubtSite
		return p
	case whole && s == Target:
		p.keeps = allBut('!', '~', neverInURL+"%#?")
	case whole:
		p.keeps = allBut('!', '~', neverInURL+"%")
	default:
		p.keeps, p.escapes, p.segment = setOf("-_.~!$'()*,:"), k == Parameter, s == URL
	}
	if s == URL && !strings.Contains(before, "/") && k != Path && k != URI {
		p.keeps[':'>>6] &^= 1 << (':' & 63) // It would end a scheme.
	}
	switch {
	case s == URL && before == "":
		p.atRoot = beforeRoot
	case s == URL && before == "/":
		p.atRoot = afterRoot
	}
	return p
}

// inHost returns the place of a value that follows the beginning of a host.
func inHost(host, after string, k Kind) Place {
	end := strings.IndexAny(after+"/", "/?#:")
	rest := strings.ReplaceAll(after[:end], marker, "") // This is the literal rest of the host.
	p := Place{mode: percent, inURL: true, keeps: setOf("-_.")}
	switch {
	case k == Host:
		p.keeps = setOf("-_.:[]")
	case rest == "" && host != "" && isAlphanumeric(host[len(host)-1]), rest == "" && strings.HasSuffix(host, "]"):
		p = inURL(URL, "x://x/", "", k)
		p.opensPath, p.afterHost, p.valueIsNext = true, true, strings.HasPrefix(after, marker)
	case strings.HasSuffix(host, ":"):
		p.keeps = set{}
	case rest == "":
		p.keeps, p.doubt = setOf("-_.:[]"), &doubtSite
	case rest[0] != '.' && rest[0] != '@' && strings.Count(rest, ".") < 2:
		p.doubt = &doubtSite
	}
	return p
}

// inQuery returns the place of a value in the query or the fragment.
func inQuery(before string, k Kind) Place {
	p := Place{mode: percent, inQuery: true, keeps: setOf("-_.~!$'()*,:@/?")}
	starts := strings.HasSuffix(before, "?") || strings.HasSuffix(before, "&") || strings.HasSuffix(before, "&amp;")
	switch {
	case starts && (k == Query || k == URI || k == queryPiece): // These are the client's own parameters.
		p.keeps, p.inURL = allBut('!', '~', neverInURL+"#"), true
	case k == queryPiece, k == Parameter:
		p.keeps, p.escapes = setOf("-_.~!$'()*,:@/?+"), true
	case k == Path, k == pathPiece:
		p.escapes = true
	}
	return p
}
