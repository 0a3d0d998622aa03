// Package standin describes a harmless copy of another program's configuration. The copy has the
// rules of the original, with stand-ins for its servers, directories, certificates and passwords.
// It has no scripts. Each program's reader fills in a Copy, and package verify runs it.
//
// It is not meant for other programs.
package standin

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// Every list of users in a copy has this user, and Login is the header with the password.
const (
	User     = "ann"
	Password = "secret"
	Login    = "Authorization: Basic YW5uOnNlY3JldA=="
	Htpasswd = "ann:$apr1$pepper12$cUp/BgaDaXwv5xBsnQG3J.\n"
)

// Types has the part of nginx's mime.types that is compared, by the ending of a file.
var Types = map[string]string{
	"html": "text/html", "txt": "text/plain", "css": "text/css", "xml": "text/xml", "js": "application/javascript",
	"json": "application/json", "svg": "image/svg+xml", "ico": "image/x-icon", "png": "image/png",
}

// Copy is a configuration whose files lie in Dir.
type Copy struct {
	Upstreams []Upstream // of nginx

	Dir     string
	Text    string
	Files   map[string]string // These are the files that Text names, by their paths.
	Pages   []string          // These of the files are sent to clients.
	Servers []string          // They are the names of the stand-ins. See Address.
	Logs    []string          // They are the targets of the original's logs. See LogAddress.
	Roots   []string          // Files are served from these directories.
	Pools   []Pool            // These are the backends, with their checks.
	Omitted []draft.Note      // These lines affect requests, and are not in the copy.

	Timeouts   []Timeout
	BodyLimits []int64 // in bytes

	// The rules mention these values.
	Listeners                               []Listener
	Hosts, Paths, Headers, Queries, Methods []string
	Clients                                 []netip.Addr
	URIs                                    []string // A rule compares these as a whole, with the query.
}

// Listener is a port of the configuration.
type Listener struct {
	Address      netip.AddrPort
	TCP          bool // It passes on other protocols than HTTP too.
	TLS, Proxied bool // Proxied connections begin with a PROXY header.

	// OneRequest says that the first request of a connection may choose the server for all of it.
	OneRequest bool
}

// Address returns where the stand-in with that number listens.
func Address(n int) string { return fmt.Sprintf("198.19.255.1:%d", 61001+n) }

// Server returns the address of the stand-in for the servers of one backend.
func (c *Copy) Server(name string) string {
	Add(&c.Servers, name)
	return Address(slices.Index(c.Servers, name))
}

// LogAddress returns where the syslog server with that number listens.
func LogAddress(n int) string { return fmt.Sprintf("198.19.255.2:%d", 61001+n) }

// Log returns the address of the syslog server that stands in for the target of a log.
func (c *Copy) Log(target string) string {
	Add(&c.Logs, target)
	return LogAddress(slices.Index(c.Logs, target))
}

// Certificate returns the path of the file that stands in for all certificates and keys.
func (c *Copy) Certificate() string { return filepath.Join(c.Dir, "site.pem") }

// File adds a file, and returns its path.
func (c *Copy) File(name, text string) string {
	if c.Files == nil {
		c.Files = map[string]string{}
	}
	path := filepath.Join(c.Dir, "file-"+strings.ReplaceAll(name, "/", "_"))
	c.Files[path] = text
	return path
}

// Root returns the stand-in for a directory of served files. It may end in variables.
func (c *Copy) Root(dir string) string {
	root := filepath.Join(c.Dir, "files", filepath.Clean("/"+dir))
	if strings.HasSuffix(dir, "/") {
		root += "/"
	}
	if !strings.Contains(root, "$") {
		Add(&c.Roots, filepath.Clean(root))
	}
	return root
}

// Omit records a line that is left out.
func (c *Copy) Omit(at draft.Place, what string) {
	Add(&c.Omitted, draft.Note{Place: at, What: what})
}

// Listen records a listener, of which a wildcard is reached at the loopback address.
func (c *Copy) Listen(l draft.Listener, proxied bool) {
	a, err := netip.ParseAddr(l.Address)
	switch {
	case err != nil:
		return
	case a == netip.IPv4Unspecified():
		a = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case a == netip.IPv6Unspecified():
		a = netip.IPv6Loopback()
	}
	at := netip.AddrPortFrom(a, uint16(l.Port))
	i := slices.IndexFunc(c.Listeners, func(o Listener) bool { return o.Address == at })
	if i < 0 {
		i, c.Listeners = len(c.Listeners), append(c.Listeners, Listener{Address: at})
	}
	known := &c.Listeners[i]
	known.TLS, known.Proxied = known.TLS || l.TLS, known.Proxied || proxied
}

// Client records an address within a network. It ignores any other word.
func (c *Copy) Client(network string) {
	a, err := netip.ParseAddr(network)
	if p, notPrefix := netip.ParsePrefix(network); notPrefix == nil {
		if a, err = p.Masked().Addr(), nil; !p.IsSingleIP() {
			a = a.Next()
		}
	}
	if err == nil && (a.IsGlobalUnicast() || a.IsLoopback()) {
		Add(&c.Clients, a.Unmap())
	}
}

// Path records a path, or makes one of a part such as ".php".
func (c *Copy) Path(part string) {
	switch {
	case strings.HasPrefix(part, ".") && part != "..":
		part = "/a" + part
	case !strings.HasPrefix(part, "/"):
		part = "/" + part
	}
	if fitsRequestLine(part) {
		Add(&c.Paths, part)
	}
}

// URI records a path that is compared together with its query.
func (c *Copy) URI(uri string) {
	if strings.HasPrefix(uri, "/") && fitsRequestLine(uri) {
		Add(&c.URIs, uri)
	}
}

func fitsRequestLine(target string) bool {
	return !strings.ContainsFunc(target, func(r rune) bool { return r <= ' ' || r > '~' || r == '#' })
}

var hostName = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$`)

// Host records a name, or makes one of a part such as "*.example.com".
func (c *Copy) Host(part string) {
	part, _, _ = strings.Cut(strings.ReplaceAll(part, "*", "a"), ":")
	if strings.HasPrefix(part, ".") {
		part = "a" + part
	}
	if strings.HasSuffix(part, ".") {
		part += "a"
	}
	if hostName.MatchString(part) && part != "_" {
		Add(&c.Hosts, strings.ToLower(part))
	}
}

// Value records a value of a header, cookie or query parameter.
func (c *Copy) Value(kind, name, value string) {
	switch {
	case strings.ContainsFunc(name+value, func(r rune) bool { return r < ' ' || r > '~' || r == '|' }):
	case kind == "query":
		Add(&c.Queries, strings.ReplaceAll(strings.TrimPrefix(name+"="+value, "="), " ", "+"))
	case kind == "cookie":
		Add(&c.Headers, "Cookie: "+name+"="+value)
	case strings.EqualFold(name, "host"):
		c.Host(value)
	case !slices.Contains(framing, strings.ToLower(name)):
		Add(&c.Headers, name+": "+value)
	}
}

// framing are the headers that would change how a probe is read.
var framing = []string{"content-length", "transfer-encoding", "connection", "upgrade", "expect"}

// Add appends v to a list that does not have it yet.
func Add[T comparable](list *[]T, v T) {
	if !slices.Contains(*list, v) {
		*list = append(*list, v)
	}
}

// Examples returns texts that a regular expression matches, for each of its first alternatives.
func Examples(expr string) (all []string) {
	expr, _ = draft.Wider(expr)
	re, err := syntax.Parse(expr, syntax.Perl)
	for choice := 0; err == nil && choice < 4; choice++ {
		Add(&all, example(re, choice))
	}
	return all
}

func example(re *syntax.Regexp, choice int) (text string) {
	switch re.Op {
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase != 0 {
			return strings.ToLower(string(re.Rune))
		}
		return string(re.Rune)
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return "a"
	case syntax.OpCharClass:
		for _, r := range "a0A/.-_" {
			for pair := range slices.Chunk(re.Rune, 2) {
				if pair[0] <= r && r <= pair[1] {
					return string(r)
				}
			}
		}
		return string(re.Rune[:min(1, len(re.Rune))])
	case syntax.OpAlternate:
		return example(re.Sub[choice%len(re.Sub)], choice)
	case syntax.OpRepeat:
		return strings.Repeat(example(re.Sub[0], choice), re.Min)
	case syntax.OpQuest, syntax.OpStar:
		if choice%2 == 0 {
			return ""
		}
	}
	for _, sub := range re.Sub {
		text += example(sub, choice)
	}
	return text
}
