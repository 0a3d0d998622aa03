package haproxy

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// pooled matches the lines that decide about the health and the choice of servers.
var pooled = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(mode|balance|hash-type|http-check|tcp-check|` +
		`stick on (src|dst|dst_port|be_id|be_name|int\(\d+\))$|(no )?option (httpchk|smtpchk|ssl-hello-chk|` +
		`(tcp|mysql|pgsql|redis|ldap)-check|allbackups)|option redispatch$)( |$)`)
})

// The words of a server that a pool keeps, without a value and with one.
var (
	pooledFlags = strings.Fields(`check no-check backup no-backup disabled enabled ssl no-ssl check-ssl
		no-check-ssl check-send-proxy send-proxy send-proxy-v2 no-send-proxy no-send-proxy-v2 non-stick`)
	pooledValues = strings.Fields(`port on-marked-down on-marked-up check-sni`)
	pacedValues  = strings.Fields(`inter fastinter downinter rise fall weight addr track`)
)

// poolCopier makes the standin.Pool of a backend.
type poolCopier struct {
	standin.Pool
	backend, checker *site // They differ if the servers track those of another backend.
	servers, checked []*server
}

// pool returns the copy of a backend, or false if its servers cannot be scripted.
func (w *copier) pool(t *site, sites map[string]*site) (standin.Pool, bool) {
	p := &poolCopier{backend: t, checker: t, servers: t.serversOf()}
	p.Place, p.Name, p.HTTP = place(t.section.line), t.name, !t.tcp
	if len(p.servers) > standin.MaxMembers {
		w.Omit(place(p.servers[standin.MaxMembers].line), "this and the further servers of "+t.name)
		p.servers = p.servers[:standin.MaxMembers]
	}
	p.checked = p.servers
	if slices.ContainsFunc(p.servers, func(s *server) bool { return s.track != "" }) && !p.follow(sites) {
		return p.Pool, false
	}
	if p.checker.asks.word(1) == "external-check" || p.checker.asks.word(1) == "spop-check" || t.app.no > 0 {
		return p.Pool, false
	}
	for i, s := range p.servers {
		c := p.checked[i]
		p.Servers = append(p.Servers, standin.Member{Name: s.name, Checked: c.checked && !c.disabled, OtherAddress: c.checkAt != ""})
		p.TLS = p.TLS || s.secure || c.secure || c.secureCheck
		for _, port := range []string{portOf(s), portOf(c), c.port} {
			p.listen(port)
		}
		if s.secure && s.verify == "" {
			w.Omit(place(s.line), "the certificate of server "+s.name)
		}
		for words := t.wordsOf(s.line); len(words) > 0; words = words[serverArity(words):] {
			asInCopy := words[0] == "verify" && s.verify == "none"
			if !asInCopy && !slices.Contains(slices.Concat(pooledFlags, pooledValues, pacedValues), words[0]) {
				w.Omit(place(s.line), "`"+words[0]+"` of server "+s.name)
			}
		}
	}
	p.Sticky = pooled().MatchString(strings.Join(t.stick.words, " "))
	p.describeCheck()
	if asks := p.checker.asks; p.Check.Protocol == "mysql" && asks.word(2) != "user" {
		p.Check.OnlyConnects = true
		w.Omit(place(asks), "late and wrong greetings to "+asks.raw)
	}
	if l := p.checker.disableOn404; l.no > 0 { // The report notes that skein takes such a server down.
		w.Omit(place(l), l.raw)
	}
	p.Write = p.write
	return p.Pool, true
}

// follow finds the tracked servers. It reports whether they are all in one other backend.
func (p *poolCopier) follow(sites map[string]*site) bool {
	name, _, _ := strings.Cut(p.servers[0].track, "/")
	if p.checker, p.checked = sites[name], nil; p.checker == nil || p.checker == p.backend {
		return false
	}
	theirs := p.checker.serversOf()
	for _, s := range p.servers {
		i := slices.IndexFunc(theirs, func(o *server) bool { return s.track == name+"/"+o.name })
		if i < 0 || theirs[i].track != "" || slices.Contains(p.checked, theirs[i]) {
			return false
		}
		p.checked = append(p.checked, theirs[i])
	}
	return true
}

func (p *poolCopier) listen(port string) uint16 {
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return 0
	}
	standin.Add(&p.Ports, uint16(n))
	return uint16(n)
}

var finalPort = draft.Pattern(`:([1-9]\d*)$`)

// portOf returns the port of a server's stand-in.
func portOf(s *server) string {
	if m := finalPort().FindStringSubmatch(s.address); m != nil {
		return m[1]
	}
	return "80"
}

func (p *poolCopier) describeCheck() {
	t, c := p.checker, &p.Check
	c.Pace = standin.PaceOf(cmp.Or(p.checked[0].times["inter"], 2*time.Second), t.times["check"])
	c.Protocol = map[string]string{"httpchk": "http", "tcp-check": "text", "redis-check": "redis",
		"smtpchk": "smtp", "mysql-check": "mysql", "pgsql-check": "postgres", "ldap-check": "ldap"}[t.asks.word(1)]
	c.Status, c.Steps = 200, []standin.Step{{}}
	connections := map[string]int{}
	for _, l := range t.checkRules() {
		last, words := &c.Steps[len(c.Steps)-1], l.from(2)
		switch l.word(1) {
		case "connect":
			at := cmp.Or(valueOf(words, "port"), p.checked[0].port, portOf(p.checked[0]))
			connections[at]++
			c.Connections = max(c.Connections, connections[at])
			p.TLS = p.TLS || slices.Contains(words, "ssl")
			if port := p.listen(valueOf(words, "port")); c.Protocol != "http" {
				c.Steps = append(c.Steps, standin.Step{Port: port})
			}
		case "send", "send-lf", "send-binary":
			if c.Protocol != "http" {
				c.Steps = append(c.Steps, standin.Step{Port: last.Port, Send: sample(l.word(1), l.word(2))})
			}
			if c.Protocol == "text" && redisCommand().MatchString(l.word(2)) {
				c.Protocol = "redis"
			}
		case "expect":
			e := expectationOf(words)
			if good := statuses(e.how, e.what, e.turned); good != nil {
				if !slices.ContainsFunc(good, func(r string) bool { return r[:3] <= "200" && r[len(r)-3:] >= "200" }) {
					c.Status, _ = strconv.Atoi(good[len(good)-1][:3])
				}
			} else {
				last.Expect = append(last.Expect, standin.Expected{Text: sample(e.how, e.what), Absent: e.turned})
			}
		}
	}
	if c.Connections = max(c.Connections, 1); p.checker != p.backend {
		c.Connections *= 2 // The import checks in both backends.
	}
}

var redisCommand = draft.Pattern(`(?is)^(ping|info|role|sentinel)\b.*\n$`)

// sample returns bytes that a pattern of a check stands for.
func sample(how, pattern string) string {
	if strings.HasPrefix(how, "r") {
		pattern = append(standin.Examples(pattern), "")[0]
	}
	if strings.HasSuffix(how, "binary") {
		b, _ := hex.DecodeString(pattern) // haproxy refuses the copy if it is malformed.
		return string(b)
	}
	return pattern
}

func (p *poolCopier) write(slot int, unit time.Duration) string {
	w := &copier{}
	if p.checker != p.backend {
		p.section(w, p.checker, p.checked, fmt.Sprint("backend tracked", slot), slot, unit)
	}
	p.section(w, p.backend, p.servers, fmt.Sprintf("listen pool%d\nbind %v", slot, standin.Frontend(slot)), slot, unit)
	return w.out.String()
}

// section writes a backend with its own defaults, because some lines there are not inherited.
func (p *poolCopier) section(w *copier, t *site, servers []*server, head string, slot int, unit time.Duration) {
	ms := func(n time.Duration) int64 { return (n * unit).Milliseconds() }
	lines := func(all []line) {
		for _, l := range all {
			if words := slices.Clone(l.words); pooled().MatchString(strings.Join(words, " ")) && l.word(1) != "disable-on-404" {
				if i := slices.Index(words, "addr"); i > 0 && l.word(1) == "connect" {
					words = slices.Delete(words, i, min(i+2, len(words)))
				}
				w.write(words)
			}
		}
	}
	fmt.Fprintf(&w.out, "defaults\ntimeout client 1h\ntimeout server 1h\ntimeout connect %d\nretries 1\n", ms(3))
	w.out.WriteString("option redispatch\n") // skein always does that, as the manual says.
	if t.base != nil {
		lines(t.base.effective())
	}
	w.out.WriteString(head + "\n")
	if p.Check.Pace.Timeout > 0 {
		fmt.Fprintf(&w.out, "timeout check %d\n", ms(p.Check.Pace.Timeout))
	}
	if pooled().MatchString(strings.Join(t.stick.words, " ")) {
		w.write([]string{"stick-table", "type", cmp.Or(valueOf(t.table.words, "type"), "ip"), "size", "100"})
	}
	lines(t.lines)
	for i, s := range servers {
		words := []string{"server", fmt.Sprint("s", i), fmt.Sprint(standin.SlotAddress(slot, 2*i), ":", portOf(s))}
		for rest := t.wordsOf(s.line); len(rest) > 0; rest = rest[serverArity(rest):] {
			if slices.Contains(pooledFlags, rest[0]) || slices.Contains(pooledValues, rest[0]) {
				words = append(words, rest[:serverArity(rest)]...)
			}
		}
		if s.weight == "0" {
			words = append(words, "weight", "0")
		}
		if s.checkAt != "" {
			words = append(words, "addr", standin.SlotAddress(slot, 2*i+1).String())
		}
		if s.track != "" {
			words = append(words, "track", fmt.Sprintf("tracked%d/s%d", slot, i))
		}
		w.write(append(words, strings.Fields(fmt.Sprintf("verify none inter %d rise 1 fall %d",
			ms(p.Check.Pace.Interval), standin.Fall))...))
	}
}
