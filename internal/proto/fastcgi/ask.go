package fastcgi

import (
	"bytes"
	"net/netip"
	"strconv"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Asked is what is known of a request besides its text.
type Asked struct {
	Root   []byte // of the program's files
	Script []byte // the program's path below the root, with a slash before it
	Info   []byte // what of the request's path follows the program's
	Length int64  // of the body; -1: there is none

	User     []byte // This user has logged in; nil: none has.
	Secure   bool   // the client has asked by https
	Protocol string
	Client   netip.AddrPort
	Server   netip.AddrPort // that the client has connected to; invalid: not known
	Own      []config.Param // in the place of what would be said otherwise
	Made     []Pair         // These are like Own, and made from values of the request.

	scratch []byte
}

// Pair is a parameter with its value.
type Pair struct {
	Name  string
	Value []byte
}

// pairs writes parameters, but for those that are the operator's.
type pairs struct {
	out  []byte
	own  []config.Param
	made []Pair
}

func add[N, V []byte | string](p *pairs, name N, value V) {
	for i := range p.own {
		if p.own[i].Name == string(name) {
			return
		}
	}
	for i := range p.made {
		if p.made[i].Name == string(name) {
			return
		}
	}
	p.out = AppendPair(p.out, name, value)
}

// AppendRequest writes the parameters for the request q, in the form in which it would go to a server.
func AppendRequest(dst []byte, q *h1.Request, a *Asked) []byte {
	p := pairs{dst, a.Own, a.Made}
	add(&p, "GATEWAY_INTERFACE", "CGI/1.1")
	add(&p, "SERVER_SOFTWARE", "skein")
	add(&p, "SERVER_PROTOCOL", a.Protocol)
	add(&p, "REQUEST_METHOD", q.Method)
	add(&p, "REDIRECT_STATUS", "200") // without it PHP takes itself for called by hand, where it was built so
	text := func(parts ...[]byte) []byte {
		a.scratch = a.scratch[:0]
		for _, part := range parts {
			a.scratch = append(a.scratch, part...)
		}
		return a.scratch
	}
	add(&p, "REQUEST_URI", q.Target)
	add(&p, "QUERY_STRING", q.Query)
	add(&p, "DOCUMENT_ROOT", a.Root)
	add(&p, "SCRIPT_NAME", a.Script)
	add(&p, "SCRIPT_FILENAME", text(a.Root, a.Script))
	add(&p, "DOCUMENT_URI", text(a.Script, a.Info))
	add(&p, "PATH_INFO", a.Info)
	if len(a.Info) > 0 {
		add(&p, "PATH_TRANSLATED", text(a.Root, a.Info))
	}
	add(&p, "CONTENT_TYPE", q.Header("content-type"))
	if a.Length >= 0 {
		add(&p, "CONTENT_LENGTH", strconv.AppendInt(a.scratch[:0], a.Length, 10))
		// nginx passes the header on too, and some programs read only this name.
		add(&p, "HTTP_CONTENT_LENGTH", strconv.AppendInt(a.scratch[:0], a.Length, 10))
	} else {
		add(&p, "CONTENT_LENGTH", "")
	}
	port := "80"
	if a.Secure {
		port = "443"
		add(&p, "HTTPS", "on")
		add(&p, "REQUEST_SCHEME", "https")
	} else {
		add(&p, "REQUEST_SCHEME", "http")
	}
	add(&p, "SERVER_NAME", q.Host)
	if rest := q.Authority[len(q.Host):]; len(rest) > 1 {
		add(&p, "SERVER_PORT", rest[1:])
	} else {
		add(&p, "SERVER_PORT", port)
	}
	if a.Server.IsValid() {
		add(&p, "SERVER_ADDR", a.Server.Addr().AppendTo(a.scratch[:0]))
	}
	if a.Client.IsValid() {
		add(&p, "REMOTE_ADDR", a.Client.Addr().AppendTo(a.scratch[:0]))
		add(&p, "REMOTE_PORT", strconv.AppendUint(a.scratch[:0], uint64(a.Client.Port()), 10))
	}
	if a.User != nil {
		add(&p, "AUTH_TYPE", "Basic")
		add(&p, "REMOTE_USER", a.User)
	}
	p.fields(q, a)
	for i := range a.Own {
		p.out = AppendPair(p.out, a.Own[i].Name, a.Own[i].Value)
	}
	for _, made := range a.Made {
		p.out = AppendPair(p.out, made.Name, made.Value)
	}
	return p.out
}

// fields writes the request's fields as HTTP_... Several of one name are a list. A name with anything but letters, digits and dashes is left out: programs
// could not tell "X_User" and "X.User" from "X-User", which a proxy may have written.
func (p *pairs) fields(q *h1.Request, a *Asked) {
	var space [64]byte
	for i := range q.Fields {
		f := &q.Fields[i]
		name, ok := variable(space[:0], f.Name)
		if !ok || seen(q.Fields[:i], f.Name) {
			continue
		}
		value := f.Value
		for _, g := range q.Fields[i+1:] {
			if !bytes.EqualFold(g.Name, f.Name) {
				continue
			}
			if len(value) == len(f.Value) {
				a.scratch = append(a.scratch[:0], value...)
			}
			between := ", "
			if string(name) == "HTTP_COOKIE" {
				between = "; "
			}
			a.scratch = append(append(a.scratch, between...), g.Value...)
			value = a.scratch
		}
		add(p, name, value)
	}
}

func seen(before []h1.Field, name []byte) bool {
	for i := range before {
		if bytes.EqualFold(before[i].Name, name) {
			return true
		}
	}
	return false
}

// variable is the name of the parameter for a field; ok is false for one that has none.
func variable(dst, name []byte) (_ []byte, ok bool) {
	dst = append(dst, "HTTP_"...)
	for _, c := range name {
		switch {
		case 'a' <= c && c <= 'z':
			c -= 'a' - 'A'
		case c == '-':
			c = '_'
		case 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		default:
			return dst, false
		}
		dst = append(dst, c)
	}
	switch string(dst) {
	case "HTTP_PROXY": // programs take it for the proxy that they have to use themselves (httpoxy)
		return dst, false
	case "HTTP_CONTENT_LENGTH", "HTTP_TRANSFER_ENCODING", "HTTP_CONNECTION", "HTTP_UPGRADE", "HTTP_EXPECT", "HTTP_TE":
		return dst, false // said otherwise, or about a connection that is not the program's
	}
	return dst, true
}
