package nginx

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// upstreamCopy collects the different ways in which locations use an upstream.
type upstreamCopy struct {
	standin.Upstream
	options []string // of each server
	uses    []upstreamUse
}

type upstreamUse struct {
	module, lines string
	timeout       time.Duration
}

// upstreams copies each upstream that HTTP or FastCGI leads to.
func (w *copier) upstreams() {
	for _, u := range w.http.all("upstream") {
		w.r.upstreamsOf[u.arg(1)] = u
	}
	copies := map[string]*upstreamCopy{}
	for _, server := range w.http.all("server") {
		s := &site{directive: indexed(server), r: w.r, around: w.http}
		all := s.locations()
		for _, d := range s.all("location") {
			if l := (location{directive: d, path: d.arg(1)}); l.named() {
				all = append(all, l)
			}
		}
		for _, l := range all {
			for _, pass := range slices.Concat(l.all("proxy_pass"), l.all("fastcgi_pass")) {
				m := serverURL().FindStringSubmatch(pass.arg(1))
				if m == nil {
					continue
				}
				p := s.passage(l, pass, m[2])
				if copies[m[2]] == nil {
					copies[m[2]] = newUpstreamCopy(m[2], p.upstream)
				}
				copies[m[2]].add(p)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(copies)) {
		if c := copies[name]; len(c.Backup) > 0 && !c.Backup[0] {
			w.Upstreams = append(w.Upstreams, c.Upstream)
		}
	}
}

// newUpstreamCopy keeps a few servers, which take turns. A failed one stays out for the whole drill.
func newUpstreamCopy(name string, u directive) *upstreamCopy {
	const mostOfAKind = 3
	c := &upstreamCopy{}
	c.Name, c.Write = name, c.write
	for _, backup := range []bool{false, true} {
		most := len(c.options) + mostOfAKind
		for _, s := range u.all("server") {
			if slices.Contains(s.words, "backup") != backup || slices.Contains(s.words, "down") || len(c.options) == most {
				continue
			}
			options := " fail_timeout=1h"
			if pause, ok := duration(s.option("fail_timeout")); ok && pause == 0 {
				options = " max_fails=0"
			} else if n, err := strconv.Atoi(s.option("max_fails")); err == nil {
				options += fmt.Sprint(" max_fails=", min(n, 2))
			}
			if backup {
				options += " backup"
			}
			c.options, c.Backup = append(c.options, options), append(c.Backup, backup)
		}
	}
	return c
}

func (c *upstreamCopy) add(p passage) {
	use := upstreamUse{module: p.module(), timeout: timeOf(p.setting("read_timeout"), time.Minute)}
	for _, name := range []string{"next_upstream", "next_upstream_tries"} {
		if d := p.setting(name); d.name() != "" && plainWords().MatchString(d.args()) {
			use.lines += d.name() + " " + d.args() + ";\n"
		}
	}
	if !slices.Contains(c.uses, use) {
		c.uses, c.Uses = append(c.uses, use), append(c.Uses, place(p.pass))
	}
}

var plainWords = draft.Pattern(`^[\w ]+$`)

func (c *upstreamCopy) write(slot int, unit time.Duration) string {
	var out strings.Builder
	fmt.Fprintf(&out, "upstream pool%d {\n", slot)
	for i, options := range c.options {
		fmt.Fprintf(&out, "server %v:80%s;\n", standin.SlotAddress(slot, i), options)
	}
	fmt.Fprintf(&out, "}\nserver {\nlisten %v;\n", standin.Frontend(slot))
	for i, use := range c.uses {
		timeout, pass := standin.ShortTimeout*unit, "proxy_pass http://"
		if slices.ContainsFunc(c.uses, func(o upstreamUse) bool { return o.timeout < use.timeout }) {
			timeout = standin.LongTimeout * unit
		}
		if use.module == "fastcgi" {
			pass = "fastcgi_param REQUEST_METHOD $request_method;\nfastcgi_param SERVER_PROTOCOL $server_protocol;\nfastcgi_pass "
		}
		fmt.Fprintf(&out, "location = /%d {\n%s%s_read_timeout %dms;\n%spool%d;\n}\n", i, use.lines, use.module, timeout.Milliseconds(), pass, slot)
	}
	return out.String() + "}\n"
}
