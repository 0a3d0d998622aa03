package replay

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/sample"
)

// request is a derived request, or a connection if its listener is not for HTTP.
type request struct {
	listener             *listener
	client               netip.Addr
	method, host, target string
	headers              []string
	certificate          bool
	given                map[config.Operand]string
}

func newRequest(l *listener, host, target string) *request {
	return &request{listener: l, method: "GET", host: host, target: target, given: map[config.Operand]string{}}
}

func (q *request) set(o config.Operand, value string) {
	if value == absent {
		return
	}
	switch o.Field {
	case config.FieldClient:
		q.client = netip.MustParseAddr(value) // An address has made it.
	case config.FieldMethod:
		q.method = value
	case config.FieldHeader:
		q.headers = append(q.headers, o.Name+": "+value)
	case config.FieldCookie:
		q.headers = append(q.headers, "cookie: "+o.Name+"="+value)
	case config.FieldQuery:
		mark := "?"
		if strings.Contains(q.target, mark) {
			mark = "&"
		}
		q.target += mark + url.QueryEscape(o.Name) + "=" + url.QueryEscape(value)
	case config.FieldCertificate:
		if q.listener.TLS {
			q.given[o], q.certificate = value, true
		}
	default:
		q.given[o] = value
	}
}

func (q *request) authority() string {
	port := q.listener.Addr.Port()
	if port == 443 && q.listener.TLS || port == 80 && !q.listener.TLS {
		return q.host
	}
	return q.host + ":" + strconv.Itoa(int(port))
}

// entry returns q as the sample would have it.
func (q *request) entry() *sample.Entry {
	l := q.listener
	e := &sample.Entry{Record: sample.Record{Peer: q.client, Port: l.Addr.Port(), TLS: l.TLS, Certificate: q.certificate, Request: l.Mode == config.HTTP}}
	if l.TLS || l.Mode == config.TCP {
		e.SNI = q.host
	}
	e.Head = fmt.Appendf(nil, "%s %s HTTP/1.1\r\nHost: %s\r\n", q.method, q.target, q.authority())
	for _, h := range q.headers {
		e.Head = append(append(e.Head, h...), "\r\n"...)
	}
	e.Head = append(e.Head, "\r\n"...)
	return e
}

// example describes q with all that was assumed for it.
func (q *request) example(assumed []assumption, lists []*config.List) *document.EffectExample {
	l := q.listener
	x := &document.EffectExample{Method: q.method, URL: "http://" + q.authority() + q.target, Headers: q.headers}
	if l.Mode != config.HTTP {
		x.Method, x.URL = "", l.Mode.String()+"://"+l.Addr.String()
	} else if l.TLS {
		x.URL = "https://" + q.authority() + q.target
	}
	if q.client.IsValid() {
		x.Client = q.client.String()
	}
	for o, value := range q.given {
		x.If = append(x.If, fmt.Sprintf("%s == %q", o, value))
	}
	for _, a := range assumed {
		x.If = append(x.If, map[bool]string{false: "!"}[a.holds]+a.text)
	}
	for _, list := range lists {
		if list.Source != nil && slices.ContainsFunc(standIns(list.Source), func(p netip.Prefix) bool { return p.Contains(q.client) }) {
			x.Client, x.If = "", append(x.If, fmt.Sprintf("in_list(client, %q)", list.Name))
		}
	}
	slices.Sort(x.If)
	x.If = slices.Compact(x.If)
	return x
}
