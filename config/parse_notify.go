package config

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/base/limits"
)

// Notify is where the node that leads tells what happens in the cluster.
type Notify struct {
	Name    string
	Pos     Pos
	On      []string          // kinds of events; none: all but incident
	URL     string            // "": by mail
	Headers map[string]string // of the requests
	Body    *NotifyBody       // of the requests; nil: the event as JSON
	Mail    []string          // addresses
	From    string            // the sender's
	SMTP    string            // host:port of the mail server
	Repeat  time.Duration     // how often the start of an open incident is sent again; 0: never

	SkipVerify bool // smtp_verify = false: STARTTLS accepts any certificate
}

// EventKinds are the kinds of events that can be told elsewhere, as the API names them.
var EventKinds = []string{"vip", "node", "server", "configuration", "certificate", "list", "map", "secret", "user", "cluster", "alarm", "incident"}

const maxNotify = limits.Notifications

// notices reads the notify blocks of a node.hcl.
func (p *parser) notices(b *body, n *Node) {
	all := b.all("notify")
	for _, c := range all {
		if one := p.notify(c, n); one.Name != "" && p.firstOf(all, c) {
			n.Notify = append(n.Notify, one)
		}
	}
	if len(all) > maxNotify {
		p.errorf(all[maxNotify].DefRange(), "", "node.hcl has more than %d blocks of %q", maxNotify, "notify")
	}
}

func (p *parser) notify(c *hclsyntax.Block, node *Node) *Notify {
	n := &Notify{Name: p.name(c, "ops"), Pos: p.pos(c.DefRange())}
	b := p.read(c, fmt.Sprintf("notify %q", n.Name))
	if e := b.attr("on"); e != nil {
		for _, t := range p.strs(e, `"on"`) {
			if !slices.Contains(EventKinds, t.string) {
				p.errorf(t.rng, didYouMean(t.string, EventKinds, `"on" takes`), "unknown kind of event: %q", t.string)
			}
			n.On = append(n.On, t.string)
		}
	}
	if e := b.attr("repeat"); e != nil {
		n.Repeat, _ = b.duration(e, `"repeat"`, 10*time.Second, 24*time.Hour)
		if !slices.Contains(n.On, "incident") {
			p.errorf(b.nameRange("repeat"), `add on = "incident"`, "repeat applies only to incidents")
		}
	}
	web, mail := b.attr("url"), b.attr("mail")
	if (web == nil) == (mail == nil) {
		p.errorf(b.header, `write url = "https://..." or mail = "ops@example.com"`, "%s needs either url or mail", b.what)
	}
	if web != nil {
		if v, ok := p.str(web, `"url"`); ok {
			u, err := url.Parse(v)
			if n.URL = v; err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" {
				p.errorf(b.nameRange("url"), `write the whole URL, as in "https://hooks.example.com/skein"`, "this is not a URL")
			}
		}
	}
	if e := b.attr("headers"); e != nil {
		n.Headers = map[string]string{}
		for _, h := range p.strMap(e, `"headers"`) {
			if !isToken(h.key.string) || strings.ContainsAny(h.value.string, "\r\n\x00") {
				p.errorf(h.key.rng, "", "%q cannot be a header, or has a value that cannot", h.key.string)
			}
			n.Headers[h.key.string] = h.value.string
		}
		if web == nil {
			p.errorf(b.nameRange("headers"), "", "headers are only for url")
		}
	}
	if e := b.attr("body"); e != nil {
		if n.Body = notifyBody(p, e, n.Headers); web == nil {
			p.errorf(b.nameRange("body"), "delete it", "body is only for url")
		}
	}
	if mail != nil {
		for _, t := range p.strs(mail, `"mail"`) {
			p.mailbox(t)
			n.Mail = append(n.Mail, t.string)
		}
		n.SMTP = "127.0.0.1:25"
		if node.Name != "" { // Otherwise only the running node has its name.
			n.From = "skein@" + node.Name
		}
	}
	for _, word := range []string{"from", "smtp"} {
		e := b.attr(word)
		if e == nil {
			continue
		}
		v, ok := p.str(e, fmt.Sprintf("%q", word))
		switch {
		case !ok:
		case mail == nil:
			p.errorf(b.nameRange(word), `write mail = "ops@example.com", too`, "%q is for mail", word)
		case word == "from":
			p.mailbox(text{v, e.Range()})
			n.From = v
		default:
			host, port, found := strings.Cut(v, ":")
			if n.SMTP = v; strings.HasPrefix(v, "[") {
				host, port, found = strings.Cut(v, "]:")
			}
			if !found || host == "" || port == "" || strings.ContainsFunc(port, func(r rune) bool { return r < '0' || r > '9' }) {
				p.errorf(e.Range(), `write the port, too: "mail.example.com:25"`, "%q is not a mail server with its port", v)
			}
		}
	}
	if e := b.attr("smtp_verify"); e != nil {
		verify, ok := p.boolean(e, `"smtp_verify"`)
		n.SkipVerify = ok && !verify
		if mail == nil {
			p.errorf(b.nameRange("smtp_verify"), "delete it", `"smtp_verify" is for mail`)
		}
	}
	b.done()
	return n
}

// mailbox reports what cannot be the address of a mail.
func (p *parser) mailbox(t text) {
	name, host, _ := strings.Cut(t.string, "@")
	if name == "" || host == "" || len(t.string) > 254 || strings.ContainsFunc(t.string, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune("<>(),;:\"\\[]", r) }) {
		p.errorf(t.rng, `write it as in "ops@example.com"`, "%q is not a mail address", t.string)
	}
}
