package keepalived

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// virtualServer makes a frontend and a backend of a service that the kernel balanced.
func (r *reader) virtualServer(n node) {
	if strings.EqualFold(n.word(1), "group") {
		r.serviceGroup(n)
		return
	}
	if strings.EqualFold(n.word(1), "fwmark") {
		r.note(n, draft.Decide, "a frontend listens on addresses and ports", "write `vip` and `tcp` of a frontend")
		return
	}
	address, port := n.word(1), n.word(2)
	number, err := strconv.Atoi(port)
	if err != nil || number == 0 {
		r.note(n, draft.Decide, "it has no port", "a frontend needs a port")
		return
	}
	udp := protocolOf(n) == "UDP"
	if protocolOf(n) == "SCTP" {
		r.note(n, draft.Decide, "skein balances TCP and UDP, and this is SCTP", "keep this service in keepalived, or on the servers")
		return
	}
	place := draft.Place{File: n.file, Line: n.no}
	name := draft.Unique("service-"+port, r.taken)
	f := &draft.Frontend{Place: place, Above: n.above, Name: name, TCP: true, UDP: udp, Backend: name, Listeners: []draft.Listener{{Place: place, Address: address, Port: number}}}
	b := &draft.Backend{Place: place, Name: name, TCP: true, Times: draft.Times{}}
	r.algorithm(n, b, udp)
	forwarding, idle := r.forwarding(n, port), draft.MostTime
	if forwarding != "" {
		f.Rest.Set("forwarding", draft.Quote(forwarding))
		idle = forwardedIdle
	}
	if f.Times = (draft.Times{"client": idle}); udp {
		f.Times = draft.Times{"idle": 5 * time.Minute} // as the kernel has it
	} else {
		b.Times["server"] = idle
	}
	r.unread(n)
	taken := map[string]bool{}
	checked := false
	for _, s := range n.inner {
		backup := strings.EqualFold(s.words[0], "sorry_server")
		if !backup && !strings.EqualFold(s.words[0], "real_server") {
			continue
		}
		sb := &draft.Block{Kind: "server", Name: draft.Unique("s"+strconv.Itoa(len(b.Servers)+1), taken), Above: s.above}
		sb.Set("address", draft.Quote(net.JoinHostPort(s.word(1), orPort(s.word(2), port))))
		if w, ok := nearest("weight", s, n); ok && w.word(1) != "1" {
			sb.Number("weight", scaledWeight(n, w.word(1)))
		}
		if most, ok := s.find("uthreshold"); ok && most.word(1) != "0" {
			sb.Number("max_connections", most.word(1))
		}
		for _, check := range s.inner {
			if at, ok := check.find("connect_ip"); ok && at.word(1) != s.word(1) {
				sb.Set("check_address", draft.Quote(at.word(1)))
				break
			}
		}
		if backup {
			sb.Set("backup", "true")
		}
		b.Servers = append(b.Servers, sb)
		if !checked && !backup {
			checked = r.check(n, s, b, udp)
		}
	}
	r.otherChecks(n)
	if len(b.Servers) == 0 {
		r.note(n, draft.Decide, "it has no server", "")
		return
	}
	r.draft.Parts = append(r.draft.Parts, f, b)
}

// serviceWords are the lines of a service, its servers and their checks that are converted.
var serviceWords = strings.Fields(`lb_algo lvs_sched lb_kind lvs_method sorry_server_lvs_method protocol delay_loop persistence_timeout virtualhost real_server sorry_server weight uthreshold
	tcp_check http_get ssl_get ping_check smtp_check dns_check misc_check bfd_check udp_check file_check
	url path status_code digest connect_port connect_ip connect_timeout name misc_path misc_timeout misc_dynamic user
	retry nb_get_retry payload require_reply min_reply_length max_reply_length`)

// unread notes the other lines of a service.
func (r *reader) unread(block node) {
	for _, n := range block.inner {
		switch word := strings.ToLower(n.words[0]); {
		case slices.Contains(serviceWords, word):
			r.unread(n)
		case slices.Contains([]string{"notify_up", "notify_down", "quorum_up", "quorum_down"}, word):
			r.note(n, draft.Changed, "skein does not run this program when servers come or go", "with `minimum_servers` in the vip, its addresses leave a node that sees too few servers; a `notify` block in node.hcl reports servers")
		case word == "quorum" && n.word(1) != "1":
			r.note(n, draft.Changed, "the servers are used as long as one is healthy", "with `minimum_healthy` in the backend, the backups take part earlier")
		case word == "regex":
			r.note(n, draft.Changed, "the check does not look at the text of the response", "`expect { body = \"...\" }` requires a text in the response")
		case word == "delay_before_retry":
			r.draft.Notes.AddCaveat(draft.Place{File: n.file, Line: n.no}, strings.Join(n.words, " "),
				draft.Caveat{Why: "after a failure, skein checks again at a quarter of the interval"})
		default:
			r.unconverted(n)
		}
	}
}

// serviceGroup makes a service for each address of a virtual_server_group.
func (r *reader) serviceGroup(n node) {
	i := slices.IndexFunc(r.serviceGroups, func(g node) bool { return g.word(1) == n.word(2) })
	if i < 0 {
		r.note(n, draft.Decide, "there is no virtual_server_group with that name", "")
		return
	}
	for _, member := range r.serviceGroups[i].inner {
		if net.ParseIP(member.words[0]) == nil {
			r.note(member, draft.Decide, "a frontend listens on single addresses and ports", "write `vip` and `tcp` of a frontend")
			continue
		}
		n.words = []string{n.words[0], member.words[0], member.word(1)}
		r.virtualServer(n)
	}
}

// scaledWeight reduces the weights of a service in proportion, if one is above skein's highest.
func scaledWeight(service node, weight string) string {
	const highest = 256
	most := highest
	for _, s := range service.inner {
		w, _ := nearest("weight", s, service)
		n, _ := strconv.Atoi(w.word(1))
		most = max(most, n)
	}
	if n, err := strconv.Atoi(weight); err == nil && n > 0 {
		return strconv.Itoa(max(n*highest/most, 1))
	}
	return weight
}

func protocolOf(service node) string {
	p, _ := service.find("protocol")
	return cmp.Or(strings.ToUpper(p.word(1)), "TCP")
}

func orPort(s, other string) string {
	if s == "" || s == "0" {
		return other
	}
	return s
}

func (r *reader) algorithm(n node, b *draft.Backend, udp bool) {
	a, ok := n.find("lb_algo")
	if !ok {
		a, _ = n.find("lvs_sched")
	}
	switch strings.ToLower(a.word(1)) {
	case "rr", "wrr":
	case "", "lc", "wlc", "sed", "nq", "lblc", "lblcr":
		b.Rest.Set("balance", `"least_conn"`)
	case "dh":
		r.note(a, draft.Changed, "clients are distributed over all servers, and keepalived sends them to one", "`balance = \"single\"` uses one server")
		fallthrough
	case "sh", "mh":
		b.Rest.Set("balance", `"source_hash"`)
	default:
		r.note(a, draft.Changed, "the requests are distributed by round robin", "")
	}
	p, stays := n.find("persistence_timeout")
	if stays = stays && p.word(1) != "0"; stays && udp {
		b.Rest.Items = slices.DeleteFunc(b.Rest.Items, func(i draft.Item) bool { return i.Word == "balance" })
		b.Rest.Set("balance", `"source_hash"`) // a client stays with its server as long as that is well
	} else if stays {
		s := &draft.Block{Kind: "sticky", Name: "table"}
		s.Set("key", "client")
		const defaultSeconds = "360" // keepalived.conf(5)
		if sec, err := strconv.Atoi(cmp.Or(p.word(1), defaultSeconds)); err == nil && sec > 0 {
			s.Set("ttl", draft.Quote(strconv.Itoa(sec)+"s"))
		}
		b.Rest.Add(s)
	}
}

// check writes the check of the first server that has one for all of them.
func (r *reader) check(service, s node, b *draft.Backend, udp bool) bool {
	c := &draft.Block{Kind: "check"}
	for _, n := range s.inner {
		switch strings.ToUpper(n.words[0]) {
		case "TCP_CHECK":
			c.Name = "tcp"
		case "HTTP_GET", "SSL_GET":
			c.Name = "http"
			if strings.EqualFold(n.words[0], "SSL_GET") {
				c.Set("tls", "true")
			}
			u, asks := r.question(n)
			if host, ok := nearest("virtualhost", u, n, s, service); ok {
				c.Set("host", draft.Quote(host.word(1)))
			}
			if asks {
				if p, ok := u.find("path"); ok {
					c.Set("path", draft.Quote("/"+strings.TrimPrefix(p.word(1), "/")))
				}
				if code, ok := u.find("status_code"); ok {
					e := &draft.Block{Kind: "expect"}
					if len(code.words) > 2 || strings.Contains(code.word(1), "-") {
						e.Set("status", draft.OneOrList(code.words[1:]))
					} else {
						e.Number("status", code.word(1))
					}
					c.Add(e)
				} else if _, digest := u.find("digest"); !digest {
					c.Add(&draft.Block{Kind: "expect", Items: []draft.Item{{Word: "status", Value: `"2xx"`}}})
				}
			}
		case "PING_CHECK":
			c.Name = "icmp"
		case "SMTP_CHECK":
			c.Name = "smtp"
		case "DNS_CHECK":
			c.Name = "dns"
			if name, ok := n.find("name"); ok {
				c.Set("name", draft.Quote(name.word(1)))
			}
		case "UDP_CHECK":
			r.udpCheck(n, c)
		case "MISC_CHECK", "BFD_CHECK", "FILE_CHECK":
			if strings.EqualFold(n.words[0], "MISC_CHECK") && r.miscCheck(service, n, b.Name, c) {
				break
			}
			if c.Name = "tcp"; udp {
				c.Name = "icmp"
				r.note(n, draft.Decide, "the check only finds out whether the host answers", "write a `check` that asks the program")
				break
			}
			r.note(n, draft.Decide, "the check only finds out whether the port is open", "write a `check` that asks the program")
		default:
			continue
		}
		if p, ok := n.find("connect_port"); ok && c.Name != "icmp" && p.word(1) != orPort(s.word(2), service.word(2)) {
			c.Number("port", p.word(1))
		}
		interval, loop := 2, 60 // These are the defaults of skein and of keepalived.
		if d, ok := nearest("delay_loop", n, s, service); ok {
			if sec, err := strconv.ParseFloat(d.word(1), 64); err == nil && sec >= 1 {
				interval, loop = int(sec), int(sec)
			}
		}
		if interval != 2 {
			c.Set("interval", draft.Quote(strconv.Itoa(interval)+"s"))
		}
		// keepalived waits 5 s for a connection, and for a script until the next run is due.
		timeout, _ := nearest("connect_timeout", n, s, service)
		usual := "5s"
		if c.Name == "script" {
			timeout, _ = n.find("misc_timeout")
			usual = strconv.Itoa(loop) + "s"
		}
		if t := seconds(timeout.word(1), usual); t != "1s" || interval != 1 {
			c.Set("timeout", draft.Quote(t))
		}
		for _, in := range []node{n, s, service} {
			retry, ok := in.find("retry")
			if !ok {
				retry, ok = in.find("nb_get_retry")
			}
			if tries, err := strconv.Atoi(retry.word(1)); ok && err == nil {
				if tries != 2 {
					c.Set("fall", strconv.Itoa(min(max(tries, 0)+1, 100)))
				}
				break
			}
		}
		if sorry, has := service.find("sorry_server"); has && c.Name != "icmp" && (c.Name != "tcp" || c.Has("port")) {
			r.note(sorry, draft.Changed, "keepalived does not check it; in skein no client gets there unless it passes the check of the real servers", "let it answer that check")
		}
		b.Rest.Add(c)
		return true
	}
	return false
}

// nearest finds a word in the first of the blocks that has it.
func nearest(word string, blocks ...node) (node, bool) {
	for _, in := range blocks {
		if n, ok := in.find(word); ok {
			return n, true
		}
	}
	return node{}, false
}

// otherChecks notes the checks that differ from the one that all servers get.
func (r *reader) otherChecks(service node) {
	first := ""
	for _, s := range service.inner {
		if !strings.EqualFold(s.words[0], "real_server") {
			continue
		}
		checks := slices.DeleteFunc(slices.Clone(s.inner), func(n node) bool {
			word := strings.ToUpper(n.words[0])
			return !strings.HasSuffix(word, "_CHECK") && !strings.HasSuffix(word, "_GET")
		})
		own := "none"
		if len(checks) > 0 {
			own = checkText(checks[0], s)
		}
		if first = cmp.Or(first, own); own != first {
			r.note(s, draft.Changed, "its check differs from that of the first server; all servers get the first check of the service", "")
		}
		for _, n := range checks[min(1, len(checks)):] {
			r.note(n, draft.Decide, "a backend has one check, which is the first one", "write a `check` with a `step` for each")
		}
	}
}

// checkText returns the words of a check without those that belong to its server.
func checkText(n, server node) string {
	word := strings.ToLower(n.words[0])
	if word == "connect_ip" || word == "misc_path" || word == "connect_port" && n.word(1) == server.word(2) {
		return ""
	}
	text := strings.Join(n.words, " ") + ";"
	for _, inner := range n.inner {
		text += checkText(inner, server)
	}
	return text
}

// question is the first URL that a check asks for. Of several, and of sums over what comes, a check of skein's knows nothing.
func (r *reader) question(check node) (url node, ok bool) {
	several := false
	for _, n := range check.inner {
		if strings.EqualFold(n.words[0], "url") {
			if several = ok; !ok {
				url, ok = n, true
			}
		}
	}
	_, digest := url.find("digest")
	if several || digest {
		r.note(check, draft.Changed, "the check uses only the first path, and compares no digest", "`expect { body = \"...\" }` requires a text in the response")
	}
	return url, ok
}
