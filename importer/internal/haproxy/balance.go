package haproxy

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// balanced writes who gets the next request.
func (t *site) balanced(b *draft.Backend) {
	if t.options["abortonclose"].no > 0 && !t.tcp {
		b.Rest.Set("abort_on_close", "true")
	}
	if t.options["http-buffer-request"].no > 0 && !t.tcp && t.app.no == 0 {
		b.Rest.Set("buffer_requests", "true")
	}
	word, args := t.balance.word(1), ""
	if t.balance.no == 0 {
		if since(t.r.opts.Version, 3, 3) {
			word = "random"
		}
	} else if word == "" {
		word = "roundrobin"
	}
	word, args, _ = strings.Cut(word, "(")
	args = strings.TrimSuffix(args, ")")
	key := ""
	switch word {
	case "", "roundrobin", "static-rr":
		return
	case "leastconn":
		b.Rest.Set("balance", `"least_conn"`)
		return
	case "first":
		b.Rest.Set("balance", `"first"`)
		if slices.ContainsFunc(t.servers, func(l line) bool { return slices.Contains(l.from(3), "id") }) {
			t.r.note(t.balance, draft.Changed, "servers are filled in the order of the file, not by `id`", "put the servers in that order")
		}
		return
	case "random":
		b.Rest.Set("balance", `"random"`)
		return
	case "source":
		if key = "client"; t.hashFactor.no > 0 {
			break
		}
		t.r.caveat(t.balance, draft.OwnHash)
		b.Rest.Set("balance", `"source_hash"`)
		return
	case "uri":
		key = "path"
		if strings.Contains(t.balance.raw, "whole") {
			key = "uri"
		}
		if slices.Contains(t.balance.words, "len") || slices.Contains(t.balance.words, "depth") {
			t.r.note(t.balance, draft.Changed, "the whole path is hashed, so paths with the same beginning may get different servers", "")
		}
	case "url_param":
		if slices.Contains(t.balance.words, "check_post") {
			t.r.note(t.balance, draft.Changed, "skein does not look for the parameter in the body, so such requests may get any server", "")
		}
		key = "query[" + draft.Quote(t.balance.word(2)) + "]"
	case "hdr":
		key = "header[" + draft.Quote(args) + "]"
	case "hash":
		v, err := fetched(t.balance.word(2))
		if err == nil {
			key = v
		}
	}
	if key == "" || t.tcp && key != "client" {
		t.r.note(t.balance, draft.Decide, "skein does not have this method: the requests are distributed by round robin", "similar methods are `balance = \"least_conn\"` and `\"hash\"`")
		return
	}
	t.r.caveat(t.balance, draft.OwnHash)
	if strings.EqualFold(key, `header["host"]`) {
		key = "host"
	}
	if t.balance.word(2) == "use_domain_only" {
		t.r.note(t.balance, draft.Changed, "the whole name is hashed, so the hosts of one domain may get different servers", "")
	}
	b.Rest.Set("balance", `"hash"`)
	h := &draft.Block{Kind: "hash"}
	h.Set("key", key)
	if n, _ := number(t.hashFactor.word(1)); n > 100 {
		h.Set("bound", strconv.FormatFloat(float64(min(n, 10000))/100, 'f', -1, 64))
	}
	b.Rest.Add(h)
}

// sameForAll matches a `stick` rule whose key does not depend on the client.
var sameForAll = draft.Pattern(`^stick on (dst|dst_port|be_id|be_name|always_true|(int|str|bool)\(\w+\))$`)

// oneWriter converts a sticky table with one entry for all clients, and reports whether t has one.
func (t *site) oneWriter(b *draft.Backend, servers []*server) bool {
	if !sameForAll().MatchString(strings.Join(t.stick.words, " ")) || t.cookie.no > 0 || t.chosen != nil {
		return false
	}
	b.Rest.Set("balance", `"single"`)
	why := "all nodes send all clients to one server, and choose the first healthy one"
	if slices.ContainsFunc(servers, func(s *server) bool { return !s.closes }) {
		why += ". When it fails, skein closes its connections, and haproxy does not"
	}
	t.r.note(t.stick, draft.Changed, why, "`skein server promote` chooses another server")
	return true
}

// sticky writes what keeps clients with their server.
func (t *site) sticky(b *draft.Backend, servers []*server) {
	switch {
	case t.cookie.no > 0 && !t.tcp:
		b.Rest.Add(t.stickyCookie(servers))
		if t.stick.no > 0 {
			t.r.note(t.stick, draft.Dropped, "the sticky cookie already keeps clients on their server", "")
		}
	case t.stick.no > 0:
		t.stickyTable(b)
	case t.table.no > 0 && countsBytes(t.table):
		t.r.note(t.table, draft.Dropped, "a `bandwidth` does its own counting", "")
	case t.table.no > 0:
		t.r.note(t.table, draft.Dropped, "a `limit` does its own counting", "")
	}
}

// insertsCookie reports whether the sticky cookie is the balancer's own, and not the application's.
func (t *site) insertsCookie() bool {
	return !slices.Contains(t.cookie.from(2), "prefix")
}

// bindsNobodyTo reports whether s is a backup that the sticky cookie leaves out, which is typically
// a page for maintenance.
func (t *site) bindsNobodyTo(s *server) bool {
	return s.backup && s.cookie == "" && t.cookie.no > 0 && !t.tcp && !slices.Contains(t.cookie.from(2), "dynamic")
}

func (t *site) stickyCookie(servers []*server) *draft.Block {
	l := t.cookie
	b := &draft.Block{Kind: "sticky", Name: "cookie"}
	if t.insertsCookie() {
		b.Set("name", draft.Quote(l.word(1)))
	} else {
		t.r.note(l, draft.Changed, "skein sets a cookie of its own, and leaves haproxy's prefix in the application's: sessions end at the switch",
			"switch when few users are logged in")
	}
	t.r.noteUnknownOptions(l, l.from(2), "rewrite insert prefix indirect nocache postonly preserve httponly secure dynamic", "domain maxidle maxlife attr")
	for i, w := range l.words {
		if i < 2 { // The name may be any word.
			continue
		}
		switch w {
		case "rewrite":
			t.r.note(l, draft.Changed, "skein sets its own cookie, and does not change the application's", "if the application has a cookie with this name, write another name")
		case "preserve":
			t.r.note(l, draft.Changed, "skein sets its cookie even if the server's response has one with this name", "")
		case "postonly":
			t.r.note(l, draft.Changed, "skein sets its cookie for all methods", "")
		case "maxidle":
			t.r.note(l, draft.Changed, "the cookie does not expire when a client is idle", "write `max_age` in the `sticky` block")
		case "secure":
			b.Replace("secure", "true")
		case "domain": // HAProxy sends all of them, and browsers use the last (RFC 6265, section 5.3).
			b.Replace("domain", draft.Quote(strings.TrimPrefix(l.word(i+1), ".")))
		case "maxlife":
			life := l.word(i + 1)
			if _, seconds := number(life); seconds {
				life += "s"
			}
			if d, ok := duration(life); ok {
				b.Replace("max_age", draft.Quote(draft.Duration(max(d, time.Second))))
			}
		case "attr":
			if v, is := strings.CutPrefix(strings.ToLower(l.word(i+1)), "samesite="); is {
				b.Replace("same_site", draft.Quote(v))
			} else if v != "httponly" {
				t.r.note(l, draft.Changed, "the attribute "+l.word(i+1)+" is not converted", "")
			}
		}
	}
	if slices.ContainsFunc(servers, func(s *server) bool { return s.cookie == "" && !t.bindsNobodyTo(s) || s.size > 0 }) {
		t.r.note(l, draft.Changed, "skein makes its own values for templates and for servers without `cookie`. Their clients may get another server once, and then stay there", "")
	}
	return b
}

// stickyTable reads `stick on` and the table behind it.
func (t *site) stickyTable(b *draft.Backend) {
	l := t.stick
	what := l.word(2)
	if !slices.Contains([]string{"on", "match", "store-request"}, l.word(1)) {
		t.r.note(l, draft.Decide, "a sticky table learns from requests, and from the server's cookies", "`sticky \"table\" { key = cookie[\"NAME\"] }`")
		return
	}
	key, err := fetched(what)
	if err != nil || key != "client" && !strings.HasPrefix(key, "header[") && !strings.HasPrefix(key, "cookie[") && !strings.HasPrefix(key, "query[") || t.tcp && key != "client" {
		t.r.note(l, draft.Decide, "the key can be the client's address, a header, a cookie or a parameter", "")
		return
	}
	s := &draft.Block{Kind: "sticky", Name: "table"}
	s.Set("key", key)
	name := valueOf(l.words, "table")
	table := t.r.tableOf(name, t)
	if name != "" && table.no == 0 {
		t.r.note(l, draft.Changed, "the backend has its own sticky table, with the default `ttl` and `size`", "write those of "+name)
	} else if name != "" && name != t.name {
		t.r.note(l, draft.Changed, "the backend has its own sticky table, and does not share "+name, "")
	}
	if table.no > 0 && !slices.Contains(table.words, "expire") {
		s.Set("ttl", `"720h"`) // HAProxy keeps the entries for ever.
	}
	for i, w := range table.words {
		if slices.Contains(table.from(i+1), w) { // The last one counts.
			continue
		}
		switch w {
		case "expire":
			if d, ok := duration(table.word(i + 1)); ok && d != 30*time.Minute {
				s.Set("ttl", draft.Quote(draft.Duration(min(max(d, time.Second), 720*time.Hour))))
			}
		case "size":
			const usual, most = 100_000, 10_000_000
			n := entries(table.word(i + 1))
			if n > 0 && n != usual {
				s.Set("size", strconv.Itoa(min(n, most)))
			}
			if n <= 0 {
				t.r.note(table, draft.Changed, table.word(i+1)+" is not a size, so the table has 100000 entries", "write `size` in the `sticky` block")
			} else if n > most {
				t.r.note(table, draft.Changed, "a sticky table has at most 10000000 entries", "")
			}
		}
	}
	b.Rest.Add(s)
}

// entries reads a number, which may end in k, m or g. It returns 0 for any other text.
func entries(s string) int {
	digits := strings.TrimRight(s, "kKmMgG")
	n, _ := number(digits)
	return min(n, 1<<32) * map[string]int{"": 1, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30}[strings.ToLower(s[len(digits):])]
}
