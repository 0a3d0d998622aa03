package settings

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/skeinlb/skein/internal/config"
)

// reorderedServers returns the changes in the order of servers, by the object of their backend. The
// order counts only where the first server is preferred, and only among the servers that stay.
func reorderedServers(old, new *config.Config) map[string][]config.Change {
	if old == nil || new == nil {
		return nil
	}
	changes, backends := map[string][]config.Change{}, config.BackendsByName(old)
	for _, b := range new.Backends {
		was, object := backends[b.Name], "backend "+config.Quote(b.Name)
		for _, backups := range []bool{false, true} {
			if ordered := b.Balance == config.First || b.Balance == config.Single || backups && b.FirstBackup; was == nil || !ordered {
				continue
			}
			if before, after := commonServers(was, b, backups), commonServers(b, was, backups); !slices.Equal(before, after) {
				detail := "order of " + textIf(backups, "backup ") + "servers " + Join(before) + " -> " + Join(after)
				changes[object] = append(changes[object], config.Change{Kind: config.Changed, Object: object, Detail: detail})
			}
		}
	}
	return changes
}

// commonServers returns the names of the backups, or of the other servers, that both backends have.
// They are in the order of b.
func commonServers(b, other *config.Backend, backups bool) (names []string) {
	inOther := map[string]bool{}
	for _, s := range other.Servers {
		inOther[s.Name] = s.Backup == backups
	}
	for _, s := range b.Servers {
		if s.Backup == backups && inOther[s.Name] {
			names = append(names, s.Name)
		}
	}
	return names
}

// describeCheckOf omits a host that the check would send to every server anyway.
func describeCheckOf(b *config.Backend) string {
	k := b.Check
	if k == nil || k.Host == "" || k.Port != 0 || len(k.Steps) > 0 || b.TLS != nil && b.TLS.ByHost {
		return DescribeCheck(k) // With the last three, the host also affects other things.
	}
	secure := k.TLS == nil && b.TLS != nil || k.TLS != nil && *k.TLS
	differs := func(s *config.Server) bool {
		usual := cmp.Or(config.CheckHostOf(s, secure), s.Address.String())
		return usual != k.Host || s.Source != nil || s.CheckAddress.IsValid()
	}
	if len(b.Servers) == 0 || slices.ContainsFunc(b.Servers, differs) {
		return DescribeCheck(k)
	}
	without := *k
	without.Host = ""
	return DescribeCheck(&without)
}

// showKeptCheckHosts describes a check with its host on both sides if that host has not changed.
// Whether describeCheckOf omits it depends on the servers, which would then seem to change the
// check. before and after are the objects of old and new.
func showKeptCheckHosts(old, new *config.Config, before, after []object) {
	if old == nil || new == nil {
		return
	}
	olds, news, backends := map[string]*config.Check{}, map[string]*config.Check{}, config.BackendsByName(old)
	for _, b := range new.Backends {
		was := backends[b.Name]
		if was == nil || was.Check == nil || b.Check == nil {
			continue
		}
		if b.Check.Host != "" && b.Check.Host == was.Check.Host {
			name := "backend " + config.Quote(b.Name)
			olds[name], news[name] = was.Check, b.Check
		}
	}
	show := func(objects []object, checks map[string]*config.Check) {
		for _, o := range objects {
			k := checks[o.Name]
			if k == nil {
				continue
			}
			if i := slices.IndexFunc(o.Attrs, func(a attribute) bool { return a.Name == "check" }); i >= 0 {
				o.Attrs[i].Value = DescribeCheck(k)
			}
		}
	}
	show(before, olds)
	show(after, news)
}

func describeAgentText(a *config.Agent) string {
	if a.Send == "" {
		return ""
	}
	return brief(a.Send)
}

// PatternWords are the attributes of an expect block that make a Pattern.
var PatternWords = []struct {
	Word string
	config.Pattern
}{
	{"regex", config.Pattern{Regex: true}},
	{"not_body", config.Pattern{Not: true}},
	{"not_regex", config.Pattern{Regex: true, Not: true}},
}

func describePatterns(all []config.Pattern) (s string) {
	for _, one := range all {
		for _, w := range PatternWords {
			if w.Regex == one.Regex && w.Not == one.Not {
				s += " " + w.Word + "=" + briefDatagram(one.Text)
			}
		}
		if one.Hex {
			s += " hex"
		}
	}
	return s
}

func describeSteps(k *config.Check) string {
	var all strings.Builder
	for _, s := range k.Steps {
		all.WriteString(" step {")
		if s.Connect && k.Kind == config.CheckTCP {
			all.WriteString(" connect")
		}
		if s.Port != 0 {
			fmt.Fprintf(&all, " port=%d", s.Port)
		}
		if s.TLS != nil {
			fmt.Fprintf(&all, " tls=%t", *s.TLS)
		}
		if s.SNI != "" {
			all.WriteString(" sni=" + s.SNI)
		}
		if s.ProxyHeader != nil {
			fmt.Fprintf(&all, " proxy_header=%t", *s.ProxyHeader)
		}
		all.WriteString(describeExchange(&config.Check{Kind: k.Kind, Method: s.Method, Path: s.Path, Host: s.Host,
			Headers: s.Headers, Send: s.Send, Expect: s.Expect}) + " }")
	}
	return all.String()
}

// describeSource returns what String leaves out.
func describeSource(s *config.Source) string {
	if s == nil {
		return ""
	}
	address, query := s.Address, ""
	if s.Kind == config.FromURL {
		address, query, _ = strings.Cut(address, "?")
	}
	words := []string{address}
	for _, a := range []attribute{
		{"query", describeSecret(query)}, {"family", s.Family}, {"select", strings.Join(s.Selection(), ",")},
		{"token", describeSecret(s.Access.Token)}, {"token_file", s.Access.TokenFile},
		{"ca", describeSecret(s.Access.CA)}, {"ca_file", s.Access.CAFile}, {"certificate", s.Access.Certificate}, {"interval", after(s.Access.Interval)},
	} {
		if a.Value != "" {
			words = append(words, a.Name+"="+a.Value)
		}
	}
	return strings.Join(words, " ")
}

// briefDatagram is brief for bytes that may be no text.
func briefDatagram(v string) string {
	if utf8.ValidString(v) {
		return brief(v)
	}
	return "hex " + brief(hex.EncodeToString([]byte(v)))
}

func describeSentinels(s *config.Sentinels) string {
	if s == nil {
		return ""
	}
	text := " sentinels=" + strings.Join(s.Addresses, ",") + " name=" + s.Name
	if s.User != "" {
		text += " user=" + s.User
	}
	if s.Password != "" {
		text += fmt.Sprintf(" password=(%08x)", crc32.ChecksumIEEE([]byte(s.Password)))
	}
	if s.TLS != nil {
		text += " tls=" + strconv.FormatBool(*s.TLS)
	}
	return text
}

// describeServerCookies writes them for Diff.
func describeServerCookies(cs []config.ServerCookies) string {
	var all []string
	for _, c := range cs {
		said := strings.Join(c.Names, ",")
		if said == "" {
			said = "all"
		}
		for _, a := range []struct {
			word string
			is   config.Attribute
		}{{"secure", c.Secure}, {"http_only", c.HTTPOnly}} {
			if a.is != config.AttributeStays {
				said += fmt.Sprintf(" %s=%t", a.word, a.is == config.AttributeAdded)
			}
		}
		if c.SameSite != "" {
			said += " same_site=" + strings.ToLower(c.SameSite)
		}
		all = append(all, said)
	}
	return strings.Join(all, "; ")
}
