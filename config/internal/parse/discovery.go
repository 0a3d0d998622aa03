package parse

import (
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/config/internal/syntax"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/config"
)

const (
	consulAddress = "http://127.0.0.1:8500" // the host's own agent
	urlInterval   = time.Second
)

// kubernetesName matches the names of namespaces, services and ports (RFC 1123).
var kubernetesName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// sourceParser reads where a `servers` block gets its members from.
type sourceParser struct{ *Parser }

// source reads the Source of s, and reports whether the block has one.
func (p sourceParser) source(b *syntax.Body, s *config.Server) bool {
	var all []*config.Source
	if c := b.Plain("consul"); c != nil {
		all = append(all, p.consul(c))
	}
	if c := b.Plain("kubernetes"); c != nil {
		all = append(all, p.kubernetes(c))
	}
	if b.Attr("file") != nil {
		all = append(all, &config.Source{Kind: config.FromFile, Address: p.path(b, "file")})
	}
	if b.Attr("url") != nil {
		from := &config.Source{Kind: config.FromURL, Address: p.url(b, "url", "https://cmdb.example.com/shop.json"), Access: config.SourceAccess{Interval: urlInterval}}
		if e := b.Attr("interval"); e != nil {
			from.Access.Interval, _ = p.Duration(e, `"interval"`, 200*time.Millisecond, time.Hour)
		}
		p.access(b, from)
		all = append(all, from)
	}
	if len(all) == 0 {
		return false
	}
	if b.Attr("address") != nil || len(all) > 1 {
		p.Errorf(b.Header, "keep one of address, consul, kubernetes, file and url; write a servers block for each", "%s has more than one source", b.What)
	}
	b.Misplaced("size", `"size" is for servers with a DNS name`, "delete it: skein takes all servers that the source lists")
	s.Source, s.Size = all[0], limits.DiscoveredServers
	return true
}

func (p sourceParser) consul(b *syntax.Body) *config.Source {
	s := &config.Source{Kind: config.FromConsul, Address: consulAddress}
	if b.Attr("address") != nil {
		s.Address = strings.TrimSuffix(p.url(b, "address", consulAddress), "/")
	}
	plain := func(v string) bool { return v != "" && v != "." && v != ".." && config.Visible(v) }
	s.Service, s.Tag, s.Datacenter = p.word(b, "service", plain), p.word(b, "tag", plain), p.word(b, "datacenter", plain)
	p.require(b, "service", `"shop"`)
	p.access(b, s)
	b.Done()
	return s
}

func (p sourceParser) kubernetes(b *syntax.Body) *config.Source {
	const example = "https://198.51.100.10:6443"
	s := &config.Source{Kind: config.FromKubernetes, Namespace: "default"}
	if b.Attr("address") != nil {
		s.Address = strings.TrimSuffix(p.url(b, "address", example), "/")
	}
	if name := p.word(b, "namespace", kubernetesName.MatchString); name != "" {
		s.Namespace = name
	}
	s.Service, s.Port = p.word(b, "service", kubernetesName.MatchString), p.word(b, "port", kubernetesName.MatchString)
	if _, err := strconv.Atoi(s.Port); err == nil {
		p.Errorf(b.ValueRange("port"), `write the name of the service's port, as in port = "http"; leave it out if there is only one`, "%q is not the name of a port", s.Port)
	}
	if e := b.Attr("family"); e != nil {
		s.Family, _ = p.OneOf(e, `"family"`, "ipv4", "ipv6")
	}
	if e := b.Attr("node_port"); e != nil {
		s.NodePort, _ = p.Boolean(e, `"node_port"`)
	}
	p.require(b, "address", strconv.Quote(example))
	p.require(b, "service", `"shop"`)
	b.Misplaced("kubeconfig", "skein reads no kubeconfig", "write its server as address, its CA as ca, and a token or a certificate")
	p.access(b, s)
	b.Done()
	return s
}

func (p sourceParser) access(b *syntax.Body, s *config.Source) {
	a := &s.Access
	if e := b.Attr("token"); e != nil {
		var known, ok bool
		if a.Token, known, ok = p.confidential(e, `"token"`, fieldSecret); ok && known && !fieldSecret.fits(a.Token) {
			p.Errorf(e.Range(), "", "a token is %s", fieldSecret.is)
		}
	}
	if b.Attr("token_file") != nil {
		if a.TokenFile = p.path(b, "token_file"); b.Has("token") {
			p.Errorf(b.NameRange("token_file"), "delete one of them", "%s has both token and token_file", b.What)
		}
	}
	if e := b.Attr("ca"); e != nil {
		a.CA = p.authorities(e)
	}
	if b.Attr("ca_file") != nil {
		if a.CAFile = p.path(b, "ca_file"); b.Has("ca") {
			p.Errorf(b.NameRange("ca_file"), "delete one of them", "%s has both ca and ca_file", b.What)
		}
	}
	a.Certificate = p.word(b, "certificate", config.IsGoodName)
	for _, word := range []string{"ca", "ca_file", "certificate"} {
		if b.Has(word) && strings.HasPrefix(s.Address, "http://") {
			p.Errorf(b.NameRange(word), "write an address that begins with https://", "%q has no effect without TLS", word)
		}
	}
}

func (p sourceParser) require(b *syntax.Body, word, example string) {
	if !b.Has(word) {
		b.Lacks([]string{word}, fmt.Sprintf("write %s = %s", word, example), "%s has no %s", b.What, word)
	}
}

// word reads a name, if the block has it.
func (p sourceParser) word(b *syntax.Body, word string, valid func(string) bool) string {
	e := b.Attr(word)
	if e == nil {
		return ""
	}
	v, ok := p.Str(e, strconv.Quote(word))
	if ok && !valid(v) {
		p.Errorf(e.Range(), "", "%q cannot be the name of a %s", v, word)
	}
	return v
}

func (p sourceParser) path(b *syntax.Body, word string) string {
	v, ok := p.Str(b.Attr(word), strconv.Quote(word))
	if ok && (!strings.HasPrefix(v, "/") || strings.ContainsRune(v, 0)) {
		p.Errorf(b.ValueRange(word), "write the whole path, from / on; each node reads its own file", "%q is not an absolute path", v)
	}
	return v
}

func (p sourceParser) url(b *syntax.Body, word, example string) string {
	v, ok := p.Str(b.Attr(word), strconv.Quote(word))
	u, err := url.Parse(v)
	switch {
	case !ok:
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || word == "address" && strings.ContainsAny(v, "?#"):
		p.Errorf(b.ValueRange(word), fmt.Sprintf("for example: %q", example), "%q is not a URL", v)
	case u.User != nil:
		p.Errorf(b.ValueRange(word), `write token = secret("NAME")`, "the URL has a user or a password")
	}
	return v
}
